import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type App, type Stack, aws_sqs as sqs } from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import { callersStack, existingStack } from '../../infra/company-stacks.ts';
import {
  createStack,
  customStack,
  defaultStack,
  queueStack,
  temporaryStack,
} from '../../infra/stacks.ts';
import type { Statement } from './iam.ts';
import { readOperatorPolicies } from './operator.ts';
import { runTool } from './run-tool.ts';

const stacks = [
  ['the default stack', defaultStack],
  ['a stack that deletes its data', temporaryStack],
  ['a stack with an encryption key, tracing and other options', customStack],
  ['a stack without jobs', queueStack],
  ['a stack with existing resources in a VPC', existingStack],
  ['callers in another app', callersStack],
] as const;

describe("CDK's own validation", () => {
  it.each(stacks)('has no error and no warning for %s', (_, getStack) => {
    expect(validate(getStack().stack)).toEqual([]);
  });

  it('does find a visibility timeout that SQS refuses', () => {
    const stack = createStack();
    new sqs.CfnQueue(stack, 'Queue', { visibilityTimeout: 100_000 });

    expect(validate(stack)).toContainEqual(expect.stringContaining('43200'));
  });
});

describe("AWS's service authorization reference", () => {
  const lookUp = (statements: readonly Statement[]) => runTool<string[]>('look-up.mjs', statements);

  it("has every action and condition key of the stacks and of the operator's policies", async () => {
    const ofStacks = stacks.flatMap(([, getStack]) => listStatements(getStack().template.toJSON()));

    expect(ofStacks).not.toEqual([]);
    expect(
      await lookUp([...ofStacks, ...Object.values(readOperatorPolicies({ stack: 'shop' })).flat()]),
    ).toEqual([]);
  });

  it('does lack a wrong action, a wrong key and a wrong resource', async () => {
    const Action = ['sqs:SendMessageBatch', 'dynamodb:ListStreams'];
    const Condition = { StringLike: { 'dynamodb:LeadingKeys': 'a' } };

    expect(
      await lookUp([{ Effect: 'Allow', Action, Resource: 'arn:aws:s3:::a', Condition }]),
    ).toEqual([
      'sqs:SendMessageBatch does not exist',
      'dynamodb:ListStreams has no condition key dynamodb:LeadingKeys',
      'dynamodb:ListStreams takes only the resource *',
    ]);
  });
});

/** The shared stacks were synthesized without the validation, which takes too long for every test. */
function validate(stack: Stack): readonly string[] {
  const { directory } = (stack.node.root as App).synth({ force: true });
  const { pluginReports } = JSON.parse(
    readFileSync(join(directory, 'validation-report.json'), 'utf8'),
  );
  return pluginReports
    .flatMap((report: object) => Object(report).violations)
    .map(({ ruleName, description }: Record<string, string>) => `${ruleName}: ${description}`);
}

/** Finds the statements of all policies, whether they belong to a role or to a resource. */
function listStatements(value: unknown): readonly Statement[] {
  if (typeof value !== 'object' || value === null) return [];
  return 'Effect' in value ? [value as Statement] : Object.values(value).flatMap(listStatements);
}
