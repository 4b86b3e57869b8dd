// What passes `startLocal`, the synthesis and `build` must start when it is deployed. If you add a setting with a
// range, add both of its ends here.

import { Duration, aws_events as events, Stack } from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import { Lanekeeper, type LanekeeperProps } from '../../../lib/infra/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { writeProject } from '../../infra/project-files.ts';
import { createStack } from '../../infra/stacks.ts';
import { type AwsStub, startAwsStub } from './aws-stub.ts';
import { build, bundling, createBundlingApp, type Deployed, readTemplate } from './deployments.ts';
import { createMessageEvent, runContainer, runFunction } from './processes.ts';

/** The settings of each definition, as code, by its name. */
interface Definitions {
  readonly jobs?: Readonly<Record<string, string>>;
  readonly queues?: Readonly<Record<string, string>>;
  readonly consumers?: Readonly<Record<string, string>>;
  readonly postgres?: string;
  readonly hasWrap?: boolean;
}

const inContainer = "runOn: 'container'";
const longestRetry = 'retry: { maxAttempts: 999, maxDelay: hours(12), maxUnavailable: hours(37) }';
const shortestRetry = 'retry: { maxAttempts: 1, baseDelay: 1, maxDelay: 1, maxUnavailable: 0 }';
const longestDebounce = 'debounce: { key: String, quiet: days(366), maxWait: days(366) }';
const shortestDebounce =
  'debounce: { key: String, version: Number, quiet: seconds(1), maxWait: seconds(1) }';
const projection =
  "handle: undefined, projections: [deltaProjection({ name: 'sum', events: bill, table: 'sums', change() {} })]";

const onLambda: Definitions = {
  jobs: {
    bill: "timeout: seconds(3), group: String, limit: { concurrency: 1 }, retention: days(8), schedules: { daily: { cron: '@daily', input: null } }",
    brief: `sharedQueue: 'shared', timeout: seconds(3.5), ${shortestDebounce}`,
    lengthy: `sharedQueue: 'shared', timeout: minutes(30), retry: { maxAttempts: 5000, maxUnavailable: days(7) }, uses: [bill, prices], ${longestDebounce}`,
  },
  queues: {
    longest: `${longestRetry}, timeout: minutes(30), margin: minutes(29), poison: 'block', inbox: true, uses: [bill, prices, postgres]`,
    shortest: `${shortestRetry}, timeout: seconds(3), margin: 6, fifo: false, concurrency: 1`,
    scarce: 'retry: { maxAttempts: 699, maxUnavailable: hours(25) }',
  },
  consumers: { sums: `${projection}, ${longestRetry}, margin: 59_999` },
  postgres: 'interval: days(1)',
};

const createLambdaProps = (stack: Stack): LanekeeperProps => ({
  eventBus: new events.EventBus(stack, 'Bus'),
  tracing: true,
  functions: {
    bill: { margin: Duration.millis(2_999), batchSize: 10 },
    shortest: { batchSize: 10_000 },
    scarce: { maxReceiveCount: 700, batchSize: 1 },
  },
});

const inContainers: Definitions = {
  jobs: {
    bill: `${inContainer}, timeout: hours(11), group: String, uses: [prices, postgres], ${longestDebounce}`,
  },
  queues: {
    longest: `${inContainer}, ${longestRetry}, timeout: hours(11), margin: hours(10), uses: [bill]`,
    shortest: `${inContainer}, ${shortestRetry}, timeout: seconds(3), fifo: false, concurrency: 1`,
  },
  consumers: { sums: `${inContainer}, ${projection}, ${longestRetry}` },
  postgres: inContainer,
  hasWrap: true,
};

describe.each([
  {
    title: 'extreme settings on Lambda',
    definitions: onLambda,
    createProps: createLambdaProps,
    count: 11,
  },
  {
    title: 'extreme settings in containers',
    definitions: inContainers,
    createProps: () => ({ monitoring: false }),
    count: 8,
  },
  {
    title: 'only queues',
    definitions: { queues: { orders: '', refunds: inContainer } },
    createProps: () => ({}),
    count: 2,
  },
])('a config with $title', { timeout: 300_000 }, ({ definitions, createProps, count }) => {
  it('starts everything with the variables of its template', async () => {
    await using aws = await startAwsStub();
    const config = writeDefinitions(definitions);
    const stack = new Stack(createBundlingApp(config), 'Shop');
    const props: LanekeeperProps = {
      config,
      functionDefaults: { bundling },
      ...createProps(stack),
    };

    const all = readTemplate(
      new Lanekeeper(stack, 'Lanekeeper', { alarmTopic: false, ...props }),
      aws,
    );

    expect(all).toHaveLength(props.eventBus ? count + 1 : count);
    for (const deployed of all) await expectStart(deployed, aws);
  });

  it('starts everything with the variables of its manifest', async () => {
    await using aws = await startAwsStub();

    const all = await build(writeDefinitions(definitions), aws);

    expect(all).toHaveLength(count);
    for (const deployed of all) await expectStart(deployed, aws);
  });
});

describe('a setting just beyond its limit', () => {
  it.each([
    // Without a group, the jobs would run in any order.
    [
      'queue',
      'retry: { maxAttempts: 1000 }',
      `this setting into a job.* job key must identify this one piece of work.* give the job a "group".* 'block'.* First read .*#move-work-into-a-job`,
    ],
    [
      'consumer',
      'retry: { maxUnavailable: hours(38) }',
      'Shorten retry.maxUnavailable to hours\\(37\\)',
    ],
    [
      'queue',
      `${inContainer}, retry: { maxUnavailable: hours(38) }`,
      'Shorten retry.maxUnavailable to hours\\(37\\)',
    ],
    ['queue', 'margin: 5', 'Lengthen the margin'],
    ['consumer', 'margin: minutes(1)', 'Shorten the margin'],
    ['queue', `${inContainer}, timeout: seconds(5), margin: seconds(5)`, 'Shorten the margin'],
  ])('is refused before the deployment: a %s with %s', async (kind, settings, advice) => {
    await using aws = await startAwsStub();
    const config = writeDefinitions({ jobs: { bill: '' }, [`${kind}s`]: { orders: settings } });
    const error = new RegExp(`${kind} "orders".*${advice}`);

    await expect(startLocal((await import(config)).default)).rejects.toThrow(error);
    expect(
      () => new Lanekeeper(createStack(), 'Lanekeeper', { alarmTopic: false, config }),
    ).toThrow(error);
    await expect(build(config, aws)).rejects.toThrow(error);
  });

  it.each([
    ['maxAttempts: 700', /queue "orders".* raise maxReceiveCount to 1000/],
    [
      'maxUnavailable: hours(26)',
      /queue "orders".* Shorten retry.maxUnavailable to hours\(25\), or raise/,
    ],
  ])('is refused with a lowered maxReceiveCount: %s', async (retry, error) => {
    const config = writeDefinitions({ queues: { orders: `retry: { ${retry} }` } });
    const orders = { maxReceiveCount: 700 };
    const props = { config, functions: { orders } };

    await expect(startLocal({ ...(await import(config)).default, ...orders })).rejects.toThrow(
      error,
    );
    expect(
      () => new Lanekeeper(createStack(), 'Lanekeeper', { alarmTopic: false, ...props }),
    ).toThrow(error);
  });
});

it.each(['lambda', 'container'])('a margin takes a fifth of a short timeout, on %s', (runOn) => {
  const config = writeDefinitions({ queues: { orders: `runOn: '${runOn}', timeout: seconds(3)` } });

  const variables = new Lanekeeper(createStack(), 'Lanekeeper', {
    alarmTopic: false,
    config,
  }).workerEnvironment('orders');

  expect(JSON.parse(String(variables['LANEKEEPER_FUNCTION']))).toMatchObject({ margin: 600 });
});

/** A function must load, and a container must poll. The code of a queue must also get a message. */
async function expectStart(deployed: Deployed, aws: AwsStub): Promise<void> {
  const { id, environment } = deployed;
  const isQueue = id.startsWith('queue-');
  const output = environment['LANEKEEPER_QUEUE']
    ? await runContainer(deployed, aws, isQueue)
    : await runFunction(deployed, aws, isQueue ? createMessageEvent() : undefined);
  expect(output, id).not.toMatch(/"level":"(ERROR|WARN)"/i);
  if (isQueue) expect(output).toContain(`${id} has run`);
}

/** Returns the path of the config. */
function writeDefinitions({
  jobs = {},
  queues = {},
  consumers = {},
  postgres,
  hasWrap,
}: Definitions) {
  const define = (factory: string, all: object, formatDefaults: (name: string) => string) =>
    Object.entries(all)
      .map(
        ([name, settings]) =>
          `export const ${name} = ${factory}({ name: '${name}', ...{ ${formatDefaults(name)} }, ${settings} });`,
      )
      .join('\n');
  const list = (all: object) => `[${Object.keys(all).map((name) => `all.${name}`)}]`;
  return writeProject({
    'definitions.ts': `
      import { days, defineConsumer, defineJob, defineQueue, defineTable, deltaProjection, hours, minutes, seconds } from 'lanekeeper';
      import { onAws } from 'lanekeeper/aws';
      import { createPostgres } from 'lanekeeper/postgres';
      import * as v from 'valibot';
      const prices = defineTable({ name: 'prices', item: v.object({ id: v.string() }), partitionKey: 'id' });
      export const postgres = ${postgres && `createPostgres({ connect() {}, ${postgres} }, onAws())`};
      ${define('defineJob', jobs, () => 'input: v.null(), async run() {}')}
      ${define('defineQueue', queues, (name) => `parse: String, handle: async () => console.log('queue-${name} has run')`)}
      ${define('defineConsumer', consumers, () => 'events: bill, async handle() {}')}`,
    'wrap.ts': `
      import middy from '@middy/core';
      import { createHandler } from 'lanekeeper/aws';
      export default (definition) => middy(createHandler(definition));`,
    'lanekeeper.config.ts': `
      import * as all from './definitions.ts';
      export default {
        jobs: ${list(jobs)}, queues: ${list(queues)}, consumers: ${list(consumers)}, postgres: all.postgres,
        ${hasWrap ? "wrap: 'wrap.ts'" : ''}
      };`,
  });
}
