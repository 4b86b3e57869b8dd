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
import type { FunctionSettings } from '../../lib/core/resources/function-settings.ts';
import {
  type Config,
  defineConsumer,
  defineJob,
  defineQueue,
  defineTable,
  deltaProjection,
  type JobSettings,
  seconds,
} from '../../lib/index.ts';
import {
  Lanekeeper,
  type LanekeeperProps,
  QueueFunction,
  type QueueFunctionProps,
} from '../../lib/infra/index.ts';
import type { Usable } from '../../lib/jobs/tables/uses.ts';
import { describeConfig } from '../../lib/plan/config/describe-config.ts';
import {
  isScheduled,
  type Project,
  type WorkerDescription,
} from '../../lib/plan/config/project.ts';

type JobOptions = Omit<JobSettings<string, null, null, void, Usable>, 'name' | 'input' | 'run'>;

export const defineEmptyJob = (name: string, settings: JobOptions = {}) =>
  defineJob({ name, input: v.null(), run: async () => {}, ...settings });

export const copyJob = defineEmptyJob('copy');

export const defineEmptyConsumer = (
  name: string,
  settings: FunctionSettings & { readonly uses?: readonly Usable[] } = {},
) => defineConsumer({ name, events: [copyJob], handle: async () => {}, ...settings });

export const ownTable = defineTable({
  name: 'own',
  item: v.object({ pk: v.string(), sk: v.string() }),
  partitionKey: 'pk',
  sortKey: 'sk',
});

/** Any file will do for a function that is not bundled. */
export const entry = 'functions/export/api.ts';

/** One job and one consumer, with all defaults. */
export const defaultStack = memoize(() => synthesize(createLanekeeper()));

export const temporaryStack = memoize(() =>
  synthesize(createLanekeeper({ removalPolicy: RemovalPolicy.DESTROY, monitoring: true })),
);

export const unmonitoredStack = memoize(() => synthesize(createLanekeeper({ monitoring: false })));

/** Sets most options. The consumer `totals` fills gaps from the jobs table. */
export const customStack = memoize(() => {
  const stack = createStack();
  const totals = deltaProjection({
    name: 'totals',
    events: copyJob,
    table: ownTable,
    change: () => ({ kind: 'skip' }),
  });
  const props: TestProps = {
    jobs: [defineEmptyJob('copy', { timeout: seconds(30) })],
    consumers: [
      defineEmptyConsumer('audit', { uses: [ownTable] }),
      defineConsumer({ name: 'totals', events: [copyJob], projections: [totals] }),
    ],
    tables: { own: importTable(stack) },
    functions: {
      copy: { batchSize: 5, maxConcurrency: 20, margin: Duration.seconds(3) },
      audit: { batchSize: 1 },
    },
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

/** A config with one queue, and no jobs. */
export const queueStack = memoize(() => {
  const orders = defineQueue({ name: 'orders', schema: v.string(), handle: async () => {} });
  return synthesize(createLanekeeper({ jobs: [], consumers: [], queues: [orders] }));
});

export const workerStack = memoize(() => synthesizeWorker({}));

/** Even with `stackTraces: false`, CDK records where each resource is created, which slows down a synthesis. */
export const withoutStackTraces = { 'aws:cdk:disable-creation-stack-traces': true };

export function createApp(context: Record<string, unknown> = {}): App {
  return new App({
    stackTraces: false,
    treeMetadata: false,
    context: { 'aws:cdk:bundling-stacks': [], ...withoutStackTraces, ...context },
  });
}

export const createStack = (id = 'Test'): Stack => new Stack(createApp(), id);

export const importTable = (stack: Stack) =>
  dynamodb.Table.fromTableName(stack, 'Own', 'own-table') as dynamodb.Table;

/** The props of the construct, and the lists of its config. */
export type TestProps = LanekeeperProps &
  Pick<Config, 'jobs' | 'queues' | 'consumers' | 'postgres'>;

/** Creates the construct without synthesizing it, and without the child process that reads a config. */
export function createLanekeeper(
  {
    jobs = [copyJob],
    consumers = [defineEmptyConsumer('audit')],
    queues = [],
    postgres,
    ...props
  }: TestProps = {},
  stack = createStack(),
  id = 'Lanekeeper',
) {
  return new Lanekeeper(
    stack,
    id,
    { alarmTopic: false, ...props },
    toProject({ jobs, queues, consumers, ...(postgres && { postgres }) }),
  );
}

export function toProject(config: Config, getEntry = (_: WorkerDescription) => entry): Project {
  const description = describeConfig(config);
  const entries = description.workers.map((worker) => [worker.name, getEntry(worker)]);
  const schedulesEntry = description.jobs.some(isScheduled) ? entry : undefined;
  return {
    ...description,
    file: 'lanekeeper.config.ts',
    entries: { postgres: entry, ...Object.fromEntries(entries) },
    handWritten: [],
    schedulesEntry,
  };
}

/** Stands in for `lanekeeper/infra`. Its `Lanekeeper` takes this config, whatever path it is given. */
export function withConfig(config: Config): object {
  class WithConfig extends Lanekeeper {
    constructor(stack: Stack, id: string, props: LanekeeperProps = {}) {
      super(stack, id, props, toProject(config));
    }
  }
  return { Lanekeeper: WithConfig, QueueFunction };
}

function synthesize(lanekeeper: Lanekeeper) {
  const stack = Stack.of(lanekeeper);
  return { stack, lanekeeper, template: toTemplate(stack) };
}

export function synthesizeWorker(props: Partial<QueueFunctionProps>) {
  const stack = createStack();
  const worker = new QueueFunction(stack, 'Orders', { alarmTopic: false, entry, ...props });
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
