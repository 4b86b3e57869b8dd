import { aws_lambda as lambda, Stack } from 'aws-cdk-lib';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, type Job } from '../../lib/index.ts';
import type { Lanekeeper } from '../../lib/infra/index.ts';
import { readEnvironment } from '../../lib/infra/template-values.ts';
import { formatValue } from './permissions.ts';
import {
  createLanekeeper as createWithConfig,
  defineEmptyJob,
  memoize,
  type TestProps,
} from './stacks.ts';

const settings = { input: v.null(), run: async () => {} };
const quick = defineJob({ ...settings, name: 'quick' });
const ordered = defineJob({ ...settings, name: 'ordered', group: () => 'all' });

function createLanekeeper(jobs: readonly Job[], props: TestProps = {}): Lanekeeper {
  return createWithConfig({ jobs, consumers: [], monitoring: false, ...props });
}

function addCaller(
  lanekeeper: Lanekeeper,
  stack = Stack.of(lanekeeper),
  environment = {},
  jobs?: readonly string[],
) {
  const code = lambda.Code.fromInline('//');
  const props = {
    code,
    handler: 'index.handler',
    runtime: lambda.Runtime.NODEJS_22_X,
    environment,
  };
  const caller = new lambda.Function(stack, 'Api', props);
  lanekeeper.grantSubmit(caller, jobs);
  return caller;
}

function listTargets(caller: lambda.Function): readonly unknown[] {
  const json = JSON.stringify(readEnvironment(caller)['LANEKEEPER_TARGETS'] ?? '');
  return [...json.matchAll(/([\w*-]+)\\":/g)].map(([, name]) => name);
}

function listResources(caller: lambda.Function, action: string): readonly unknown[] {
  const { document } = Object(caller.role?.node.findChild('DefaultPolicy'));
  const statements: { Action: unknown; Resource: unknown }[] =
    caller.stack.resolve(document).Statement;
  return statements.flatMap(({ Action, Resource }) =>
    [Action].flat().includes(action) ? Resource : [],
  );
}

describe('a worker', () => {
  const limit = { name: 'bank', concurrency: 5 };
  const group = { name: 'seller', key: () => 'all' };
  const refund = defineEmptyJob('refund', { group });
  const jobs = {
    quick,
    start: defineEmptyJob('start', { uses: [refund] }),
    refund,
    payout: defineJob({ ...settings, name: 'payout', group, limit }),
    balance: defineJob({ ...settings, name: 'balance', limit }),
  };
  const getLanekeeper = memoize(() => createLanekeeper(Object.values(jobs)));

  it.each([
    ['quick', 'to its own queue', ['quick'], false],
    ['start', 'to the queues of the jobs that it uses', ['start', 'refund'], false],
    ['balance', 'to the jobs that share its limit', ['balance', 'payout'], false],
    ['refund', 'events, and to the jobs that share its group', ['refund', 'payout'], true],
  ] as const)('of %s can send %s', (name, _, kinds, publishes) => {
    const lanekeeper = getLanekeeper();
    const worker = lanekeeper.function(name);

    expect(listTargets(worker)).toEqual([
      ...(publishes ? ['events'] : []),
      ...kinds.map((kind) => `job-${kind}`),
      'dead-letters',
    ]);
    expect(listResources(worker, 'sqs:SendMessage').map(formatValue)).toEqual([
      `Job${name}MessagesDeadLetters`,
      ...kinds.map((kind) => `Job${kind}MessagesQueue`),
    ]);
    expect(listResources(worker, 'sns:Publish')).toHaveLength(publishes ? 1 : 0);
  });

  it('reads the addresses of many jobs from the bucket', () => {
    const sharers = [...'abcdefghij'].map((name) => defineJob({ ...settings, name, group }));

    const worker = createLanekeeper([jobs.refund, ...sharers]).function('refund');

    expect(listTargets(worker)).toEqual(['events', '*', 'dead-letters']);
    expect(JSON.stringify(listResources(worker, 's3:GetObject'))).toContain('/settings/*');
  });
});

describe('a caller of grantSubmit', () => {
  it('can send early to the queues of all jobs', () => {
    const caller = addCaller(createLanekeeper([quick, ordered]));

    expect(listTargets(caller)).toEqual(['job-quick', 'job-ordered']);
    expect(listResources(caller, 'sqs:SendMessage').map(formatValue)).toEqual([
      'JobquickMessagesQueue',
      'JoborderedMessagesQueue',
    ]);
  });

  it('may send job messages only for the jobs that it names', () => {
    const caller = addCaller(createLanekeeper([quick, ordered]), undefined, {}, ['ordered']);

    expect(listResources(caller, 'sqs:SendMessage').map(formatValue)).toEqual([
      'JoborderedMessagesQueue',
    ]);
  });

  it('keeps its dead-letter queue, and any targets that the user has set', () => {
    const lanekeeper = createLanekeeper([quick]);

    lanekeeper.grantSubmit(lanekeeper.function('quick'));
    const caller = addCaller(lanekeeper, undefined, { LANEKEEPER_TARGETS: '{"own":"arn"}' });

    expect(listTargets(lanekeeper.function('quick'))).toEqual(['job-quick', 'dead-letters']);
    expect(listTargets(caller)).toEqual(['own']);
  });

  it('reads the addresses of many jobs from the bucket, unless it is in another stack', () => {
    const lanekeeper = createLanekeeper(
      [...'abcdefghijk'].map((name) => defineJob({ ...settings, name })),
    );

    const near = addCaller(lanekeeper);
    const far = addCaller(lanekeeper, new Stack(lanekeeper.node.root, 'Api'));

    expect([listTargets(near), listTargets(far)]).toEqual([['*'], []]);
    expect(JSON.stringify(listResources(near, 's3:GetObject'))).toContain('/settings/*');
  });
});
