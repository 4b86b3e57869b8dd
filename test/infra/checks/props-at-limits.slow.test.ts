import { createRequire } from 'node:module';
import {
  Duration,
  aws_events as events,
  aws_kms as kms,
  aws_logs as logs,
  RemovalPolicy,
  Size,
  Stack,
  aws_sns as sns,
} from 'aws-cdk-lib';
import { expect, it } from 'vitest';
import { seconds } from '../../../lib/index.ts';
import { QueueFunction } from '../../../lib/infra/index.ts';
import { env } from '../company-stacks.ts';
import {
  createApp,
  createLanekeeper,
  defineEmptyConsumer,
  defineEmptyJob,
  entry,
} from '../stacks.ts';

/** `cdk init` writes these. One of them makes CDK's own validation of the template stop the synthesis. */
const flags = createRequire(import.meta.url)(
  '../../../node_modules/aws-cdk-lib/recommended-feature-flags.json',
);

const lowest = {
  name: 'a',
  function: {
    memorySize: 128,
    ephemeralStorageSize: Size.mebibytes(512),
    logRetention: logs.RetentionDays.ONE_DAY,
  },
  timeout: Duration.seconds(1),
  queue: { margin: Duration.millis(6), batchSize: 1, maxConcurrency: 2, reservedConcurrency: 2 },
  relay: { parallelizationFactor: 1 },
  timerTimeout: Duration.seconds(90),
  standardQueue: { batchSize: 1, maxReceiveCount: 1 },
  removalPolicy: RemovalPolicy.DESTROY,
} as const;

const highest = {
  name: 'a'.repeat(40),
  function: {
    memorySize: 10_240,
    ephemeralStorageSize: Size.gibibytes(10),
    logRetention: logs.RetentionDays.INFINITE,
  },
  timeout: Duration.minutes(30),
  queue: {
    margin: Duration.minutes(29),
    batchSize: 10,
    maxConcurrency: 1_000,
    reservedConcurrency: 5_000,
  },
  relay: { parallelizationFactor: 10 },
  timerTimeout: Duration.minutes(30),
  standardQueue: { batchSize: 10_000, maxReceiveCount: 100 },
  removalPolicy: RemovalPolicy.RETAIN,
} as const;

it.each([
  ['lowest', lowest],
  ['highest', highest],
])(
  'passes the validation of CDK with every prop at its %s value',
  (_, limit) => {
    const app = createApp(flags);
    const stack = new Stack(app, 'Test', { env });
    const { name, timeout, removalPolicy } = limit;
    const encryptionKey = new kms.Key(stack, 'Key');
    const shared = {
      removalPolicy,
      encryptionKey,
      formerEncryptionKeys: [new kms.Key(stack, 'FormerKey')],
      alarmTopic: new sns.Topic(stack, 'Alarms', { enforceSSL: true, masterKey: encryptionKey }),
      tracing: true,
    };
    const { margin: _margin, ...reader } = limit.queue;
    const ownTimeout = Duration.seconds(Math.max(timeout.toSeconds(), 3));
    const worker = { entry, timeout: ownTimeout, ...limit.function, ...reader };
    const { memorySize, ...options } = { ...limit.function, ...limit.queue };
    const size = { timeout: seconds(ownTimeout.toSeconds()), memorySize };
    const consumer = 'b'.repeat(name.length);
    const builtIn = { timeout, ...limit.function };

    createLanekeeper(
      {
        ...shared,
        jobs: [defineEmptyJob(name, size)],
        consumers: [defineEmptyConsumer(consumer, size)],
        functions: {
          [name]: options,
          [consumer]: options,
          relay: builtIn,
          cleanup: builtIn,
          timer: { ...builtIn, timeout: limit.timerTimeout },
        },
        relay: limit.relay,
        eventBus: new events.EventBus(stack, 'Bus'),
        parameterName: '/shop/jobs',
        dashboard: true,
      },
      stack,
    );
    new QueueFunction(stack, 'Orders', { ...shared, ...worker, contentBasedDeduplication: true });
    new QueueFunction(stack, 'Uploads', {
      ...shared,
      ...worker,
      ...limit.standardQueue,
      fifo: false,
    });

    expect(() => app.synth()).not.toThrow();
  },
  120_000,
);
