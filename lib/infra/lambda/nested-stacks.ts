/*
 * Spreads a large project over nested stacks, because CloudFormation limits the number of resources in a stack.
 *
 * CloudFormation deletes and recreates a resource that moves to another stack. So we move only functions, with their
 * roles, event source mappings and alarms. Queues, subscriptions and log groups always stay in the main stack.
 */

import { NestedStack } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { sha256 } from '../../core/ids.ts';
import { tenantJobName } from '../../core/stored/names.ts';
import type { Plan } from '../../plan/plan.ts';

/**
 * A job, queue or consumer has up to 14 resources, and the rest of a `Lanekeeper` about 60. CloudFormation allows 500.
 */
const maxNamesInOneStack = 30;

/** A function needs about 7 of a stack's 200 parameters. Changing this number would move most functions. */
const nestedStackCount = 8;

/**
 * Whether the project is too large for one stack. Jobs that share a queue each count, because each has its own alarms.
 */
export function needsNestedStacks({ jobs, workers }: Plan): boolean {
  const handlers = workers.filter(({ kind }) => kind === 'queue' || kind === 'consumer');
  // The built-in job for tenants still fits. If it counted, adding the setting `tenant` could replace every function.
  const ownJobs = jobs.filter(({ name }) => name !== tenantJobName);
  return ownJobs.length + handlers.length > maxNamesInOneStack;
}

/** Returns the nested stack for the function and the alarms of a queue. It depends only on the queue's name. */
export function chooseNestedStack(parent: Construct, owner: Construct): Construct {
  const hash = Number.parseInt(sha256(owner.node.id).slice(0, 8), 16);
  const id = `Functions${hash % nestedStackCount}`;
  return parent.node.tryFindChild(id) ?? new NestedStack(parent, id);
}

/** Stands for a `LambdaQueue` in the nested stack that holds its function. */
export class NestedFunctionScope extends Construct {
  readonly owner: Construct;

  constructor(parent: Construct, owner: Construct) {
    super(chooseNestedStack(parent, owner), owner.node.id);
    this.owner = owner;
  }
}
