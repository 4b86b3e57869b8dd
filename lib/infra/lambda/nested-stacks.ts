// CloudFormation deletes and recreates a resource that moves to another stack. So only functions, their roles and their
// mappings ever go to nested stacks. Queues, subscriptions and log groups stay, however many jobs there are.

import { NestedStack } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { sha256 } from '../../core/ids.ts';

/** Each has up to 10 resources, and the rest of a `Lanekeeper` about 70. CloudFormation allows 500. */
const maxFunctionsInOneStack = 40;

/** A function needs about 6 of a stack's 200 parameters. Changing this number would move most functions. */
const nestedStackCount = 8;

/** Stands for a `LambdaQueue` in the nested stack that holds its function. */
export class NestedFunctionScope extends Construct {
  readonly owner: Construct;

  constructor(stack: Construct, owner: Construct) {
    super(stack, owner.node.id);
    this.owner = owner;
  }
}

/** Returns the scope for the function of a queue. Its nested stack depends only on its name, not on the other jobs. */
export function chooseFunctionScope(
  parent: Construct,
  owner: Construct,
  functionCount = 1,
): Construct {
  if (functionCount <= maxFunctionsInOneStack) return owner;
  const hash = Number.parseInt(sha256(owner.node.id).slice(0, 8), 16);
  const id = `Functions${hash % nestedStackCount}`;
  return new NestedFunctionScope(
    parent.node.tryFindChild(id) ?? new NestedStack(parent, id),
    owner,
  );
}
