import { setTimeout as sleep } from 'node:timers/promises';
import { formatDeployedJobs } from '../../../lib/aws/deployed-jobs.ts';
import { type AwsSettings, onAws } from '../../../lib/aws/index.ts';
import { createReceiverClient, openReceiver } from '../../../lib/aws/sqs/receiver.ts';
import type { Receiver } from '../../../lib/core/ports/receiver.ts';
import { type Duration, zero } from '../../../lib/core/time.ts';
import { type Backend, createJobs } from '../../../lib/index.ts';
import { needsRelay, relayHandler } from '../../../lib/jobs/outbox/relay.ts';
import { timerHandler } from '../../../lib/jobs/outbox/timer-handler.ts';
import type { Config } from '../../../lib/plan/config/config.ts';
import { describeConfig, findDefinition } from '../../../lib/plan/config/describe-config.ts';
import { addTenantWorker } from '../../../lib/plan/config/tenants.ts';
import { readDeployedCatalog } from '../../../lib/plan/deployed-catalog.ts';
import { createTopology, hasWorker, type PlannedQueue } from '../../../lib/plan/topology.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createResources } from '../../../lib/tools/dev/emulator/create-resources.ts';
import { StreamSource } from '../../../lib/tools/dev/emulator/stream-source.ts';
import { SqsQueueAdmin } from '../../../lib/tools/operations/aws/queue-admin.ts';
import { createJobChecks } from '../../../lib/tools/operations/jobs/checks.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { Worker } from '../../../lib/worker/worker.ts';
import { deploymentEnv } from '../../support/cli.ts';
import { context } from './fixtures.ts';
import { uniqueName } from './queues.ts';

const pollInterval = 100;

/**
 * Creates the resources of a config in the emulator at `AWS_ENDPOINT_URL`, and runs its handlers, the relay and the
 * timer's wake-ups in this process. Nothing is bundled or deployed, so its queues have no mappings.
 */
export async function startRunningStack(
  ownConfig: Config,
  { leaseDuration }: { readonly leaseDuration?: Duration } = {},
) {
  const config = addTenantWorker(ownConfig);
  const { jobs = [] } = config;
  const topology = createTopology(describeConfig(ownConfig), { engine: true });
  const endpoint = process.env['AWS_ENDPOINT_URL'] ?? '';
  const prefix = uniqueName();
  const { queues, ...resources } = await createResources({ ...topology, endpoint, prefix });
  const settings = { ...resources, jobs: formatDeployedJobs(topology.deployedJobs), observe() {} };
  const backend = onAws(settings);

  const sqs = createReceiverClient();
  const open = async (name: string) =>
    withShortPolls(await openReceiver(sqs, queues[name]?.url ?? ''));
  const readers = topology.queues.filter(hasWorker).map(async (queue) => ({
    receiver: await open(queue.localName),
    handler: createOwnHandler(config, queue, settings, queues[queue.localName]?.deadLetters ?? ''),
  }));
  const wakeUps = { receiver: await open('wake-ups'), handler: timerHandler(backend) };
  const worker = new Worker(backend, { leaseDuration, shutdownTimeout: zero });
  const stop = new AbortController();
  const running = Promise.all([
    worker.run([...(await Promise.all(readers)), wakeUps]),
    runRelay(backend, new StreamSource(endpoint, resources.tables['jobs'] ?? ''), stop.signal),
  ]);

  async function stopWorkers(): Promise<void> {
    stop.abort();
    worker.stop();
    await running;
    sqs.destroy();
  }

  const env = {
    ...deploymentEnv(resources),
    AWS_ENDPOINT_URL: endpoint,
    LANEKEEPER_JOBS: JSON.stringify(settings.jobs),
    LANEKEEPER_CATALOG: JSON.stringify(topology.catalog),
  };
  const source: Source = {
    kind: 'deployment',
    name: 'shop',
    backend,
    queues: new SqsQueueAdmin(),
    catalog: await readDeployedCatalog(backend, env),
    program: 'lanekeeper',
    commandOptions: ['--stack', 'shop'],
    aws: { region: 'us-east-1', endpoint },
    checks: createJobChecks(jobs),
  };
  return {
    source,
    /** The variables with which a command reaches the stack. */
    env,
    jobs: createJobs(backend),
    /** The names of all its resources start with it. */
    prefix,
    stopWorkers,
    [Symbol.asyncDispose]: stopWorkers,
  };
}

function createOwnHandler(
  config: Config,
  queue: PlannedQueue,
  settings: AwsSettings,
  deadLetters: string,
) {
  const targets = { ...settings.targets, 'dead-letters': deadLetters };
  return createHandlerOn(findDefinition(config, queue), onAws({ ...settings, targets }));
}

/** A worker that stops waits for its last receive, which would add 5 seconds to every test. */
function withShortPolls(receiver: Receiver): Receiver {
  return {
    arn: receiver.arn,
    maxReceiveCount: receiver.maxReceiveCount,
    visibilityTimeout: receiver.visibilityTimeout,
    delete: (handles) => receiver.delete(handles),
    changeVisibility: (changes) => receiver.changeVisibility(changes),
    async receive(request) {
      const records = await receiver.receive({ ...request, waitTime: zero });
      if (records.length === 0) await sleep(pollInterval);
      return records;
    },
  };
}

async function runRelay(backend: Backend, stream: StreamSource, signal: AbortSignal) {
  const relay = relayHandler(backend);
  const readShard = async (id: string) => {
    for (let iterator = await stream.getIterator(id); iterator && !signal.aborted;) {
      const page = await stream.read(iterator);
      const Records = page.records.filter(needsRelay);
      await (Records.length > 0 ? relay({ Records }, context) : sleep(pollInterval));
      iterator = page.next;
    }
  };
  await Promise.all((await stream.listShards()).map(readShard));
  stream.close();
}
