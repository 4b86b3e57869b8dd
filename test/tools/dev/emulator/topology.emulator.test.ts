// Each `inspect` function looks at what was really created: the template, the emulator's answers, or where messages arrive.

import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { ListSubscriptionsByTopicCommand, SNSClient } from '@aws-sdk/client-sns';
import { GetQueueAttributesCommand, ListQueuesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { aws_events as events, aws_sqs as sqs } from 'aws-cdk-lib';
import type { Template } from 'aws-cdk-lib/assertions';
import { describe, expect, it } from 'vitest';
import { onAws } from '../../../../lib/aws/index.ts';
import type { NameMap } from '../../../../lib/aws/settings.ts';
import { parseGroupId } from '../../../../lib/core/ids.ts';
import type { Sender } from '../../../../lib/core/ports/sender.ts';
import { mapValues } from '../../../../lib/core/values/json.ts';
import { defineQueue } from '../../../../lib/index.ts';
import { assembleParts } from '../../../../lib/local/assemble.ts';
import { ContainerService } from '../../../../lib/local/compute/container-service.ts';
import type { MemoryQueue } from '../../../../lib/local/sqs/fifo-queue.ts';
import { type Catalog, createCatalog } from '../../../../lib/plan/catalog.ts';
import { readDeployedCatalog } from '../../../../lib/plan/deployed-catalog.ts';
import { createEmulatorServices } from '../../../../lib/tools/dev/emulator/emulator-services.ts';
import { MemoryServices } from '../../../../lib/tools/dev/memory/memory-services.ts';
import { readPlan } from '../../../../lib/tools/dev/worker-process.ts';
import { formatValue } from '../../../infra/permissions.ts';
import { createLanekeeper, createStack, toTemplate } from '../../../infra/stacks.ts';
import { emulatorEndpoint } from '../../../support/cli.ts';
import config from './every-feature.config.ts';

interface Queue {
  /** The targets whose messages arrive in it, directly or through a topic, in alphabetical order. */
  readonly targets: readonly string[];
  readonly fifo: boolean;
  /** `undefined` without a dead-letter queue. */
  readonly maxReceiveCount: number | undefined;
}

const fifoQueue = (...targets: string[]): Queue => ({
  targets,
  fifo: true,
  maxReceiveCount: 1_000,
});

const everywhere: readonly Queue[] = [
  fifoQueue('job-child'),
  fifoQueue('job-parent'),
  fifoQueue('job-render'),
  fifoQueue('job-mail', 'job-remind', 'job-welcome'),
  fifoQueue('outbox-orders', 'queue-orders'),
  { targets: ['queue-uploads'], fifo: false, maxReceiveCount: 1_000 },
  fifoQueue('consumer-audit', 'events'),
  fifoQueue('postgres'),
  { targets: ['wake-ups'], fifo: false, maxReceiveCount: undefined },
];

/** The prop `eventBus` of the construct adds this. It is not in the config. */
const onlyDeployed = [fifoQueue('consumer-lanekeeper-bus', 'events')];

/** On AWS, the user provides a target of `postgres` that is outside the config. */
const onlyLocal = [fifoQueue('outbox-warehouse')];

const sortQueues = (...lists: (readonly Queue[])[]) =>
  lists.flat().toSorted((a, b) => String(a.targets).localeCompare(String(b.targets)));

const template = synthesize();
const deployedTargets = readTargets(template);
const devPlan = await readPlan({
  config: fileURLToPath(new URL('every-feature.config.ts', import.meta.url)),
  env: { ...process.env, NODE_OPTIONS: '--conditions=lanekeeper-source' },
  emit() {},
  onImport() {},
});

describe('a config with every feature has the same queues and targets', () => {
  it('in the stack', () => {
    expect(sortQueues(inspectTemplate(template))).toEqual(sortQueues(everywhere, onlyDeployed));
    expect(deployedTargets['outbox-warehouse']).toMatch(/warehouse$/);
  });

  it('in startLocal', async () => {
    const { backend, sqs } = assembleParts(config);

    const queues = await inspectMemory(backend.sender, sqs.all);

    expect(sortQueues(queues)).toEqual(sortQueues(everywhere, onlyLocal));
  });

  it('in lanekeeper dev', async () => {
    using services = new MemoryServices(() => {});
    const { backend, openWakeUps } = await services.deploy(devPlan);
    const wakeUps = services.findQueue((await openWakeUps(AbortSignal.abort())).arn);

    const queues = await inspectMemory(backend.sender, [...services.listQueues(), wakeUps]);

    expect(sortQueues(queues)).toEqual(sortQueues(everywhere, onlyLocal));
  });

  it('in lanekeeper dev on an emulator', async () => {
    const prefix = `dev-${randomUUID().slice(0, 8)}`;
    const services = createEmulatorServices({ endpoint: emulatorEndpoint, prefix });
    const { environment } = await services.deploy(devPlan);

    const queues = await inspectEmulator(
      prefix,
      JSON.parse(environment['LANEKEEPER_TARGETS'] ?? ''),
    );

    expect(sortQueues(queues)).toEqual(sortQueues(everywhere, onlyLocal));
  });

  it('in the console of the stack and that of lanekeeper dev', async () => {
    const { targets, catalog } = readOutput(template);
    const toAddress = (id: string) => (id.endsWith('Queue') ? `https://sqs.example/1/${id}` : id);
    const deployed = await readDeployedCatalog(onAws(), {
      LANEKEEPER_TARGETS: JSON.stringify(mapValues(targets, toAddress)),
      LANEKEEPER_CATALOG: JSON.stringify(catalog),
    });
    const listQueues = ({ queues }: Catalog, ...without: string[]) =>
      queues
        .filter(({ name }) => !without.includes(name))
        .map(({ kind, name, jobs }) => `${kind} ${name} ${jobs}`)
        .toSorted();

    expect(listQueues(deployed, 'lanekeeper-bus')).toEqual(
      listQueues(createCatalog(devPlan), 'outbox-warehouse'),
    );
  });
});

it('without jobs, only startLocal has the queue of the timer, which it always starts', () => {
  const queues = [defineQueue({ name: 'orders', parse: String, async handle() {} })];
  const stack = createStack();
  createLanekeeper({ jobs: [], consumers: [], queues }, stack);

  const local = assembleParts({ queues }).sqs.all.map(({ name }) => name);

  expect(listResources(toTemplate(stack), 'SQS::Queue')).toHaveLength(2);
  expect(local).toEqual(['orders-dead.fifo', 'orders.fifo', 'wake-ups']);
});

it('startLocal runs the workers in containers that have no event source mapping in the stack', () => {
  const mappings = listResources(template, 'Lambda::EventSourceMapping');
  const mapped = mappings.map(({ EventSourceArn }) => formatValue(EventSourceArn));
  const workers = [...assembleParts(config).queueWorkers.values()];

  const inContainers = workers.filter(({ lambda }) => lambda instanceof ContainerService);
  const unmapped = workers.filter(
    ({ planned }) => !mapped.includes(`${deployedTargets[planned.id]}`),
  );

  expect(inContainers.map(({ queue }) => queue.name)).toEqual(['job-render.fifo', 'uploads']);
  expect(unmapped.map(({ queue }) => queue.name)).toEqual(['job-render.fifo', 'uploads']);
});

function synthesize(): Template {
  const stack = createStack();
  const { account, region } = stack;
  const arn = `arn:aws:sqs:${region}:${account}:warehouse`;
  const targets = { warehouse: sqs.Queue.fromQueueArn(stack, 'Warehouse', arn) };
  const eventBus = events.EventBus.fromEventBusName(stack, 'Bus', 'shop');
  createLanekeeper({ ...config, targets, eventBus }, stack);
  return toTemplate(stack);
}

function listResources(template: Template, type: string) {
  return Object.entries(template.findResources(`AWS::${type}`)).map(([id, resource]) => ({
    ...resource['Properties'],
    id: formatValue({ Ref: id }),
  }));
}

function readOutput(template: Template) {
  return JSON.parse(formatValue(Object.values(template.findOutputs('*'))[0]?.['Value']));
}

/** Merges the targets of the command line and of all functions, without each function's own dead-letter queue. */
function readTargets(template: Template): NameMap {
  const ofFunctions = listResources(template, 'Lambda::Function').map(({ Environment }) =>
    JSON.parse(formatValue(Environment?.Variables.LANEKEEPER_TARGETS ?? '{}')),
  );
  const { 'dead-letters': _, ...targets } = Object.assign(
    readOutput(template).targets,
    ...ofFunctions,
  );
  return targets;
}

function inspectTemplate(template: Template): readonly Queue[] {
  const queues = listResources(template, 'SQS::Queue');
  const deadLetters = queues.map(({ RedrivePolicy }) =>
    formatValue(RedrivePolicy?.deadLetterTargetArn ?? ''),
  );
  const listTopics = (id: string) =>
    listResources(template, 'SNS::Subscription')
      .filter(({ Endpoint }) => formatValue(Endpoint) === id)
      .map(({ TopicArn }) => formatValue(TopicArn));
  return queues
    .filter(({ id }) => !deadLetters.includes(id))
    .map(({ id, FifoQueue = false, RedrivePolicy }) => ({
      targets: listNames(deployedTargets, [id, ...listTopics(id)]),
      fifo: FifoQueue,
      maxReceiveCount: RedrivePolicy?.maxReceiveCount,
    }));
}

async function inspectEmulator(prefix: string, targets: NameMap): Promise<readonly Queue[]> {
  const client = new SQSClient({});
  const { QueueUrls = [] } = await client.send(new ListQueuesCommand({ QueueNamePrefix: prefix }));
  const { Subscriptions = [] } = await new SNSClient({}).send(
    new ListSubscriptionsByTopicCommand({ TopicArn: targets['events'] }),
  );
  const inspect = async (QueueUrl: string): Promise<Queue> => {
    const command = new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['All'] });
    const { QueueArn, FifoQueue, RedrivePolicy } = (await client.send(command)).Attributes ?? {};
    const subscriptions = Subscriptions.filter(({ Endpoint }) => Endpoint === QueueArn);
    return {
      targets: listNames(targets, [QueueUrl, ...subscriptions.map(({ TopicArn }) => TopicArn)]),
      fifo: FifoQueue === 'true',
      maxReceiveCount: RedrivePolicy && JSON.parse(RedrivePolicy).maxReceiveCount,
    };
  };
  return Promise.all(QueueUrls.filter((url) => !isDeadLetterQueue(url)).map(inspect));
}

/** Sends the name of each target of the stack to that target, and looks where it arrives. */
async function inspectMemory(sender: Sender, all: readonly MemoryQueue[]): Promise<Queue[]> {
  const queues = all.filter(({ name }) => !isDeadLetterQueue(name));
  for (const queue of queues) queue.setPaused(true);
  for (const name of Object.keys(deployedTargets))
    await sender.send(name, [{ id: name, body: name, groupId: parseGroupId(name) }]);
  return queues.map((queue) => ({
    targets: queue
      .messages()
      .map(({ body }) => body)
      .toSorted(),
    fifo: queue.isFifo,
    maxReceiveCount: Number.isFinite(queue.maxReceiveCount) ? queue.maxReceiveCount : undefined,
  }));
}

function listNames(targets: NameMap, addresses: readonly unknown[]): readonly string[] {
  return Object.keys(targets)
    .filter((name) => addresses.includes(targets[name]))
    .toSorted();
}

function isDeadLetterQueue(name: string): boolean {
  return /-dead(\.fifo)?$/.test(name);
}
