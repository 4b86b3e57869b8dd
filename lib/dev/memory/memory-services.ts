import { once } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import type { Resources } from '../../aws/emulator/create-resources.ts';
import { createSystemRandom } from '../../aws/on-aws.ts';
import { permanent } from '../../core/failure.ts';
import { durations, environmentVariables, tables, targets } from '../../core/resources.ts';
import { minutes, subtractDuration } from '../../core/time.ts';
import { systemClock } from '../../invocation/system-clock.ts';
import { StreamMapping } from '../../local/compute/stream-mapping.ts';
import { ChangeStream } from '../../local/dynamodb/change-stream.ts';
import { createMemoryStore, type MemoryStore } from '../../local/dynamodb/memory-store.ts';
import { createQueuePair } from '../../local/queue-definitions.ts';
import { MemoryQueue } from '../../local/sqs/fifo-queue.ts';
import { createMemoryQueueAdmin } from '../../local/sqs/memory-queue-admin.ts';
import {
  createMemorySender,
  createMemoryVisibility,
  MemoryTopic,
  type SendTarget,
} from '../../local/sqs/sender.ts';
import { formatError } from '../../operations/format.ts';
import { needsRelay } from '../../outbox/relay.ts';
import type { Backend } from '../../ports/backend.ts';
import type { QueueAdmin } from '../../ports/queue-admin.ts';
import { type ResolvedTable, resolveTable } from '../../ports/table.ts';
import { consoleObserver } from '../../telemetry/log-lines.ts';
import type { DevEvent } from '../events.ts';
import { type DevPlan, workerTimes } from '../plan.ts';
import type { Deployment, Services, StreamReader, Variables } from '../services.ts';
import { DownloadBucket } from './downloads.ts';
import { createWaitingReceiver } from './waiting-receiver.ts';

type QueuePair = ReturnType<typeof createQueuePair>;

/** The relay reads a change within seconds, and the timer does whatever it has missed. */
const streamRetention = minutes(5);

/**
 * DynamoDB, S3, SQS and SNS in the memory of the `dev` process, on the real clock.
 *
 * If a table or a queue disappears from the config, its data stays. So it is still there when the user undoes the edit.
 */
export class MemoryServices implements Services, Disposable {
  /** The server's URL with its token. Set it as soon as the server has a port. */
  url = '';
  readonly store: MemoryStore;
  readonly bucket: DownloadBucket;
  readonly backend: Backend;
  readonly queues: QueueAdmin = createMemoryQueueAdmin(() => this.#listPairs());

  readonly #stream = new ChangeStream(tables.jobs, systemClock);
  readonly #tables = new Map<string, ResolvedTable>();
  /** By name. It also has the queues of earlier plans. */
  readonly #pairs = new Map<string, QueuePair>();
  readonly #wakeUps: MemoryQueue;
  // The sender, the visibility and the topic keep these three collections, and `deploy` changes their contents.
  readonly #sendTargets = new Map<string, SendTarget>();
  readonly #allQueues: MemoryQueue[] = [];
  readonly #subscribers: MemoryQueue[] = [];
  readonly #topic = new MemoryTopic(systemClock, this.#subscribers, { keepsMessages: false });
  readonly #shutdown = new AbortController();
  readonly #emit: (event: DevEvent) => void;
  #plan: DevPlan | undefined;

  constructor(emit: (event: DevEvent) => void) {
    this.#emit = emit;
    const [clock, random] = [systemClock, createSystemRandom()];
    const visibilityTimeout = durations.timerTimeout;
    this.#wakeUps = new MemoryQueue({ clock, random, name: targets.wakeUps, visibilityTimeout });
    this.#allQueues.push(this.#wakeUps);
    this.store = createMemoryStore(this.#stream, []);
    this.bucket = new DownloadBucket(() => this.url);
    const sender = createMemorySender(this.#sendTargets);
    this.backend = {
      clock,
      random,
      store: this.store,
      bucket: this.bucket,
      sender: {
        ...sender,
        send: (target, ...args) => {
          this.#connectUnlistedJob(target);
          return sender.send(target, ...args);
        },
      },
      visibility: createMemoryVisibility(this.#allQueues),
      observe: consoleObserver,
      readDeployedJobs: async () => this.#plan?.deployedJobs ?? {},
    };
    void this.#deleteExpired();
  }

  get environment(): Variables {
    return { [environmentVariables.dev]: this.url };
  }

  /** @throws Failure `table-keys-wrong` */
  async deploy(plan: DevPlan): Promise<Deployment> {
    for (const table of plan.tables) this.#createTable(resolveTable(table));
    this.#plan = plan;
    this.#connectQueues(plan);
    return {
      resources: this.#describeResources(),
      environment: this.environment,
      backend: this.backend,
      queues: this.queues,
      readStream: (reader) => this.#readStream(reader),
      openWakeUps: async (signal) => createWaitingReceiver(this.#wakeUps, signal),
    };
  }

  /** Returns the queues of the config, each followed by its dead-letter queue. */
  listQueues(): readonly MemoryQueue[] {
    return this.#listPairs().flatMap(({ queue, deadLetters }) => [queue, deadLetters]);
  }

  listTables(): readonly ResolvedTable[] {
    return (this.#plan?.tables ?? []).map(resolveTable);
  }

  /** Also finds a queue that has left the config, because the old workers still read it during a reload. */
  findQueue(arn: string): MemoryQueue {
    const queue = this.#allQueues.find((candidate) => candidate.arn === arn);
    if (queue !== undefined) return queue;
    throw permanent('queue-unknown', `lanekeeper dev has no queue ${arn}`);
  }

  [Symbol.dispose](): void {
    this.#shutdown.abort();
    for (const queue of this.#allQueues) queue.close();
  }

  #createTable(table: ResolvedTable): void {
    const { name, partitionKey, sortKey } = table;
    const old = this.#tables.get(name);
    if (old !== undefined) {
      if (isDeepStrictEqual([old.partitionKey, old.sortKey], [partitionKey, sortKey])) return;
      if (this.store.rawRows(name).length > 0)
        throw permanent(
          'table-keys-wrong',
          `the keys of table "${name}" have changed, but it has rows with the old ones. Undo the change, or restart lanekeeper dev, which empties all tables`,
        );
    }
    this.#tables.set(name, table);
    this.store.createPlainTable(table);
  }

  #connectQueues(plan: DevPlan): void {
    this.#subscribers.length = 0;
    this.#sendTargets.clear();
    this.#sendTargets.set(targets.events, this.#topic).set(targets.wakeUps, this.#wakeUps);
    for (const { address, kind, jobs, target } of plan.catalog.queues) {
      const { queue } = this.#getPair(address);
      if (kind === 'consumer') this.#subscribers.push(queue);
      if (target !== undefined) this.#sendTargets.set(target, queue);
      for (const job of jobs) this.#sendTargets.set(targets.commands(job), queue);
    }
    for (const queue of this.#allQueues) this.#sendTargets.set(queue.arn, queue);
  }

  /** Lets the commands of a job that the config lacks wait in its queue, so that it runs as soon as it is listed. */
  #connectUnlistedJob(target: string): void {
    const prefix = targets.commands('');
    if (this.#sendTargets.has(target) || !target.startsWith(prefix)) return;
    const { queue } = this.#getPair(`${target}.fifo`);
    this.#sendTargets.set(target, queue);
    this.#emit({ kind: 'job-unlisted', name: queue.name, job: target.slice(prefix.length) });
  }

  #getPair(name: string): QueuePair {
    const known = this.#pairs.get(name);
    if (known !== undefined) return known;
    const pair = createQueuePair(this.backend, name, workerTimes.leaseDuration);
    this.#pairs.set(name, pair);
    this.#allQueues.push(pair.queue, pair.deadLetters);
    return pair;
  }

  #listPairs(): readonly QueuePair[] {
    return (this.#plan?.catalog.queues ?? []).map(({ address }) => this.#getPair(address));
  }

  #describeResources(): Resources {
    const names = [...Object.values(tables), ...this.listTables().map(({ name }) => name)];
    const queues = this.#listPairs().map(({ queue: { name, arn }, deadLetters }) => {
      return [name, { arn, url: `${this.url}queues/${name}`, deadLetters: deadLetters.arn }];
    });
    return {
      tables: Object.fromEntries(names.map((name) => [name, name])),
      bucket: this.bucket.name,
      targets: {},
      queues: Object.fromEntries(queues),
    };
  }

  async #readStream({ invoke, signal, emit }: StreamReader): Promise<void> {
    const lambda: Pick<StreamReader, 'invoke'> = {
      invoke: (event) =>
        invoke(event).catch((error: unknown) => {
          emit({ kind: 'invocation-failed', name: 'relay', reason: formatError(error) });
          throw error;
        }),
    };
    const stream = this.#stream;
    const mapping = new StreamMapping({ stream, lambda, clock: systemClock, filter: needsRelay });
    if (!signal.aborted) await once(signal, 'abort');
    mapping.stop();
  }

  /** Without this, a `dev` that runs for days would keep every old version of every job. */
  async #deleteExpired(): Promise<void> {
    const { signal } = this.#shutdown;
    while (!signal.aborted) {
      const now = systemClock.now();
      this.store.deleteExpired(Math.floor(now / 1_000));
      for (const shard of this.#stream.shards()) shard.trim(subtractDuration(now, streamRetention));
      await systemClock.sleep(minutes(1), signal);
    }
  }
}
