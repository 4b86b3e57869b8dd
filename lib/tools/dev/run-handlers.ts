/*
 * Runs the project's handlers inside a worker process of `lanekeeper dev` (worker-main.ts). There is no Lambda here, so
 * a `Worker` polls the queues and calls the handlers, as it would in a container.
 *
 * If the project uses PostgreSQL, one of the handlers is the *PostgreSQL relay*, which sends the messages that
 * transactions have saved in the database. It runs whenever a wake-up message arrives in its queue.
 */

import { once } from 'node:events';
import { DevConnection } from '../../aws/dev-client/connection.ts';
import { createDevReceiver } from '../../aws/dev-client/ports.ts';
import { onAws } from '../../aws/on-aws.ts';
import type { NameMap } from '../../aws/settings.ts';
import type { QueueAddress } from '../../aws/sqs/queues.ts';
import { onAbort } from '../../core/invocation/on-abort.ts';
import type { Backend } from '../../core/ports/backend.ts';
import type { Receiver } from '../../core/ports/receiver.ts';
import type { Store } from '../../core/ports/store.ts';
import { sqsMaximum } from '../../core/resources/queue-limits.ts';
import { durations } from '../../core/resources/timeouts-and-sizes.ts';
import { targets } from '../../core/stored/names.ts';
import { add, multiply } from '../../core/time.ts';
import type { Config } from '../../plan/config/config.ts';
import { findDefinition, isWrapped } from '../../plan/config/describe-config.ts';
import { isScheduled } from '../../plan/config/project.ts';
import { hasWorker, type PlannedQueue, type Topology } from '../../plan/topology.ts';
import { postgresRelayHandler } from '../../postgres/relay.ts';
import { Waker } from '../../postgres/waker.ts';
import { createHandlerOn } from '../../queues/create-handler.ts';
import { type Wrap, wrapLocally } from '../../queues/wrap.ts';
import { Worker, type WorkerQueue } from '../../worker/worker.ts';
import { deriveWorkerLimits } from '../../worker/worker-limits.ts';
import { invokeRepeatedly, runSchedules } from './built-in-functions.ts';
import { formatThrown } from './error-text.ts';
import type { DevEvent } from './events.ts';
import { Reporter } from './reporter.ts';
import type { WorkerTask } from './worker-process.ts';
import { workerTimes } from './worker-times.ts';

interface HandlerSettings extends WorkerTask {
  readonly config: Config;
  /** The function with which the project wraps its handlers, for example in middy. */
  readonly wrap: Wrap | undefined;
  /** Lists the queues that the config needs. */
  readonly plan: Topology;
  /** Fires when this process should shut down, because of a reload or Ctrl-C. */
  readonly signal: AbortSignal;
  emit(event: DevEvent): void;
}

/** Opens the project's queues and creates their handlers. The returned function runs them until the shutdown. */
export async function prepareHandlers(settings: HandlerSettings): Promise<() => Promise<unknown>> {
  const { plan, resources, runsSchedules, signal, emit } = settings;
  const openQueue = await chooseReceivers(settings.devUrl);
  const queues: WorkerQueue[] = [];
  for (const queue of plan.queues.filter(hasWorker)) {
    const address = resources.queues[queue.localName];
    // This queue was added to the config after the dev server had created the queues. We can skip it, because that
    // edit of the config normally causes another reload.
    if (address === undefined) continue;
    const receiver = await openQueue(address);
    try {
      queues.push({ receiver, ...prepareHandler(settings, queue, address) });
    } catch (error) {
      emit({ kind: 'load-failed', name: queue.name, reason: formatThrown(error) });
    }
  }

  const { backend } = openBackend(settings, 'worker');
  const worker = new Worker(backend, workerTimes);
  onAbort(signal, () => worker.stop());
  return () => {
    const running: Promise<unknown>[] = [worker.run(queues)];
    if (runsSchedules) running.push(...startPeriodicWork(settings, backend));
    // If no handler could be created, `worker.run([])` returns immediately. We wait for the shutdown anyway, because a
    // process that exits early would be reported as crashed, and restarted.
    if (!signal.aborted) running.push(once(signal, 'abort'));
    return Promise.all(running);
  };
}

/** Starts the loops that submit scheduled jobs and wake the PostgreSQL relay. They end at the shutdown. */
function startPeriodicWork(settings: HandlerSettings, backend: Backend): readonly Promise<void>[] {
  const { jobs = [], postgres } = settings.config;
  const loops: Promise<void>[] = [];
  if (settings.plan.jobs.some(isScheduled))
    loops.push(runSchedules(settings, openBackend(settings, 'schedules').backend, jobs));
  if (postgres) {
    const wakeRelay = () => new Waker(() => ({ backend })).wake();
    loops.push(invokeRepeatedly(settings, postgres.name, postgres.interval, wakeRelay));
  }
  return loops;
}

/** Returns a function that opens a queue for polling: in the dev server's memory at `devUrl`, or in the emulator. */
async function chooseReceivers(
  devUrl: string | undefined,
): Promise<(address: QueueAddress) => Receiver | Promise<Receiver>> {
  if (devUrl) {
    const dev = new DevConnection(devUrl);
    return ({ arn }) => createDevReceiver(dev, { arn, maxReceiveCount: sqsMaximum.receiveCount });
  }
  const { createReceiverClient, openReceiver } = await import('../../aws/sqs/receiver.ts');
  const sqs = createReceiverClient();
  return ({ url }) => openReceiver(sqs, url);
}

/** Creates the handler of one queue, and returns it together with its limits, such as its timeout. */
function prepareHandler(
  settings: HandlerSettings,
  queue: PlannedQueue,
  { deadLetters }: QueueAddress,
): Omit<WorkerQueue, 'receiver'> {
  const { config, wrap } = settings;
  // Each handler needs a backend of its own, because each sends its dead letters to a different queue.
  const ownTargets = deadLetters === undefined ? {} : { [targets.deadLetters]: deadLetters };
  const { backend, reporter } = openBackend(settings, queue.name, ownTargets);
  // We don't wrap the PostgreSQL relay with the reporter, which would print a line for every wake-up message.
  if (queue.kind === 'postgres' && config.postgres)
    return { handler: postgresRelayHandler(config.postgres, backend) };
  const definition = findDefinition(config, queue);
  const create = (observed: Backend) => createHandlerOn(definition, observed);
  const handler =
    wrap && isWrapped(config, queue)
      ? wrapLocally(wrap, definition, backend, create)
      : create(backend);
  return {
    handler: reporter.wrap(handler, queue.kind),
    ...deriveWorkerLimits(definition),
    // `deriveWorkerLimits` gives no timeout for a job, so we use the longest one of the queue's jobs. We add room for
    // the handler's margin, and as much again for the claim, so that a job's own timeout comes first.
    ...(queue.kind === 'job' && { timeout: add(queue.timeout, multiply(durations.margin, 2)) }),
  };
}

/**
 * Creates a backend, which gives a handler its tables and queues, and a reporter that turns the backend's telemetry
 * into output for the terminal. `ownTargets` adds to the queues and topics that the backend can send to.
 */
function openBackend(settings: HandlerSettings, name: string, ownTargets: NameMap = {}) {
  const { config, resources, signal: shutdown, emit } = settings;
  const getStore = (): Store => backend.store;
  const reporter = new Reporter({ name, getStore, jobs: config.jobs, shutdown, emit });
  const { observe } = reporter;
  const backend = onAws({ targets: { ...resources.targets, ...ownTargets }, observe });
  return { backend, reporter };
}
