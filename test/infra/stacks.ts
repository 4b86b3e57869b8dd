/*
 * Synthesizing is slow, so the tests share a few stacks. Each is synthesized on first use, and none bundles its
 * functions. Tests must not change them.
 */
import {
  App,
  Duration,
  aws_dynamodb as dynamodb,
  aws_events as events,
  aws_kms as kms,
  RemovalPolicy,
  Stack,
  aws_sns as sns,
} from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import * as v from 'valibot';
import { vi } from 'vitest';
import { defineJob } from '../../lib/index.ts';
import {
  Lanekeeper,
  type LanekeeperProps,
  OrderedWorker,
  type OrderedWorkerProps,
} from '../../lib/infra/index.ts';

export const copyJob = defineJob({
  name: 'copy',
  input: v.object({ text: v.string() }),
  run: async () => {},
});

export const entry = 'functions/export/worker.ts';

/** One job and one consumer, with all defaults. */
export const defaultStack = memoize(() => synthesize(createLanekeeper()));

/** The default stack without the canary, which has tests of its own. */
export const basicStack = memoize(() => synthesize(createLanekeeper({ canary: false })));

export const temporaryStack = memoize(() =>
  synthesize(createLanekeeper({ removalPolicy: RemovalPolicy.DESTROY, monitoring: true })),
);

export const unmonitoredStack = memoize(() => synthesize(createLanekeeper({ monitoring: false })));

/** Sets most options. The consumer `copy` has the same name as the job. */
export const customStack = memoize(() => {
  const stack = createStack();
  const tables = { own: importTable(stack) };
  const timing = { timeout: Duration.seconds(30), margin: Duration.seconds(3) };
  const props: LanekeeperProps = {
    jobs: [{ job: copyJob, entry, batchSize: 5, maxConcurrency: 20, ...timing }],
    consumers: { audit: { entry, tables, batchSize: 1 }, copy: { entry, tables, readsJobs: true } },
    eventBus: new events.EventBus(stack, 'Bus'),
    encryptionKey: new kms.Key(stack, 'Key', { enableKeyRotation: true }),
    alarmTopic: sns.Topic.fromTopicArn(
      stack,
      'OnCall',
      'arn:aws:sns:eu-west-1:123456789012:on-call',
    ),
    tracing: true,
  };
  return synthesize(createLanekeeper(props, stack));
});

export const workerStack = memoize(() => synthesizeWorker({}));

export const statefulWorkerStack = memoize(() => synthesizeWorker({ messageState: true }));

export function createApp(context: Record<string, unknown> = {}): App {
  return new App({
    stackTraces: false,
    treeMetadata: false,
    context: { 'aws:cdk:bundling-stacks': [], ...context },
  });
}

export const createStack = (id = 'Test'): Stack => new Stack(createApp(), id);

export const importTable = (stack: Stack) =>
  dynamodb.Table.fromTableName(stack, 'Own', 'own-table') as dynamodb.Table;

/** Creates the construct without synthesizing it. */
export function createLanekeeper(props: Partial<LanekeeperProps> = {}, stack = createStack()) {
  const defaults = { jobs: [{ job: copyJob, entry }], consumers: { audit: { entry } } };
  return new Lanekeeper(stack, 'Lanekeeper', { ...defaults, ...props });
}

function synthesize(lanekeeper: Lanekeeper) {
  const stack = Stack.of(lanekeeper);
  return { stack, lanekeeper, template: toTemplate(stack) };
}

export function synthesizeWorker(props: Partial<OrderedWorkerProps>) {
  const stack = createStack();
  const worker = new OrderedWorker(stack, 'Orders', { entry, ...props });
  return { stack, worker, template: toTemplate(stack) };
}

/** Synthesizes without CDK's own template validation, which takes seconds and only prints warnings. */
export function toTemplate(stack: Stack): Template {
  vi.stubEnv('CDK_VALIDATION', 'false');
  try {
    return Template.fromStack(stack);
  } finally {
    vi.unstubAllEnvs();
  }
}

export function memoize<Value>(create: () => Value): () => Value {
  let value: Value | undefined;
  return () => (value ??= create());
}
