/*
 * Simulates DynamoDB, S3, SQS and SNS in the memory of the `lanekeeper dev` process, on the real clock.
 *
 * `dev` calls `deploy` when it loads the user's config, with a *plan* that lists the tables and queues which the config
 * needs. If a table or a queue disappears from the config, we keep its data, in case the user undoes that edit.
 *
 * Two of lanekeeper's built-in functions appear here. The *relay* reads the stream of the jobs table, and sends the
 * messages and events that each change calls for. The *timer* runs every minute, and does any work that is overdue.
 */

import { once } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { createSystemRandom } from '../../../aws/on-aws.ts';
import { fatal } from '../../../core/failures/failure.ts';
import { systemClock } from '../../../core/invocation/system-clock.ts';
import type { Backend } from '../../../core/ports/backend.ts';
import type { QueueAdmin } from '../../../core/ports/queue-admin.ts';
import { type ResolvedTable, resolveTable } from '../../../core/ports/table.ts';
import { environmentVariables } from '../../../core/resources/environment.ts';
import { tables, targets } from '../../../core/stored/names.ts';
import { minutes, subtractDuration } from '../../../core/time.ts';
import { needsRelay } from '../../../jobs/outbox/relay.ts';
import { StreamMapping } from '../../../local/compute/stream-mapping.ts';
import { ChangeStream } from '../../../local/dynamodb/change-stream.ts';
import { createMemoryStore, type MemoryStore } from '../../../local/dynamodb/memory-store.ts';
import type { MemoryQueue } from '../../../local/sqs/fifo-queue.ts';
import { createMemoryQueueAdmin } from '../../../local/sqs/memory-queue-admin.ts';
import { MemoryQueues } from '../../../local/sqs/memory-queues.ts';
import { createMemorySender, createMemoryVisibility } from '../../../local/sqs/sender.ts';
import { planDelayQueue, planQueue, type Topology } from '../../../plan/topology.ts';
import { formatError } from '../../operations/format.ts';
import type { Resources } from '../emulator/create-resources.ts';
import type { DevEvent } from '../events.ts';
import { Reporter } from '../reporter.ts';
import type { Deployment, Services, StreamReader, Variables } from '../services.ts';
import { DownloadBucket } from './downloads.ts';
import { createWaitingReceiver } from './waiting-receiver.ts';

/** The relay normally reads a change within seconds. If a change expires unread, the timer does its work instead. */
const streamRetention = minutes(5);

export class MemoryServices implements Services, Disposable {
  /** The URL of `dev`'s HTTP server, including its secret token. The caller sets it once the server is listening. */
  url = '';
  readonly store: MemoryStore;
  readonly bucket: DownloadBucket;
  readonly backend: Backend;
  readonly queues: QueueAdmin = createMemoryQueueAdmin(() => this.#listPairs());

  readonly #stream = new ChangeStream(tables.jobs, systemClock);
  readonly #tables = new Map<string, ResolvedTable>();
  readonly #sqs: MemoryQueues;
  readonly #shutdown = new AbortController();
  readonly #emit: (event: DevEvent) => void;
  #plan: Topology | undefined;

  constructor(emit: (event: DevEvent) => void) {
    this.#emit = emit;
    const [clock, random] = [systemClock, createSystemRandom()];
    this.#sqs = new MemoryQueues({ clock, random }, { keepsEvents: false });
    this.store = createMemoryStore(this.#stream, []);
    this.bucket = new DownloadBucket(() => this.url);
    const sender = createMemorySender(this.#sqs.sendTargets);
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
      visibility: createMemoryVisibility(this.#sqs.all),
      // Turns the telemetry of all built-in functions into events for `dev` to print, under the timer's name.
      observe: new Reporter({ name: 'timer', getStore: () => this.store, emit }).observe,
      readDeployedJobs: async () => this.#plan?.deployedJobs ?? {},
    };
    void this.#deleteExpired();
  }

  get environment(): Variables {
    return { [environmentVariables.dev]: this.url };
  }

  /** @throws Failure `table-keys-wrong` */
  async deploy(plan: Topology): Promise<Deployment> {
    for (const table of plan.tables) this.#createTable(resolveTable(table));
    this.#plan = plan;
    this.#sqs.connect(plan);
    return {
      resources: this.#describeResources(),
      environment: this.environment,
      backend: this.backend,
      queues: this.queues,
      readStream: (reader) => this.#readStream(reader),
      // Opens the queue whose delayed messages tell the timer that a job's short wait has ended.
      openWakeUps: async (signal) =>
        createWaitingReceiver(this.#sqs.open(planDelayQueue('timer')), signal),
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
    const queue = this.#sqs.all.find((each) => each.arn === arn);
    if (queue !== undefined) return queue;
    throw fatal('queue-unknown', `lanekeeper dev has no queue ${arn}`);
  }

  [Symbol.dispose](): void {
    this.#shutdown.abort();
    this.#sqs.close();
  }

  #createTable(table: ResolvedTable): void {
    const { name, partitionKey, sortKey } = table;
    const old = this.#tables.get(name);
    if (old !== undefined) {
      if (isDeepStrictEqual([old.partitionKey, old.sortKey], [partitionKey, sortKey])) return;
      if (this.store.rawRows(name).length > 0)
        throw fatal(
          'table-keys-wrong',
          `the keys of table "${name}" have changed, but it has rows with the old ones. Undo the change, or restart lanekeeper dev, which empties all tables`,
        );
    }
    this.#tables.set(name, table);
    this.store.createPlainTable(table);
  }

  /**
   * `target` names the destination of a message, such as `job-invoice`. If the user submits a job that isn't in the
   * config, that destination doesn't exist yet, so we create its queue here. The job's message then waits in that
   * queue, and runs as soon as the user adds the job to the config.
   */
  #connectUnlistedJob(target: string): void {
    const prefix = targets.job('');
    if (this.#sqs.sendTargets.has(target) || !target.startsWith(prefix)) return;
    const job = target.slice(prefix.length);
    const queue = this.#sqs.open(planQueue({ kind: 'job', name: job }));
    this.#sqs.sendTargets.set(target, queue);
    const reason =
      'is not in the config, so the submitted jobs with that name have to wait. Add it to "jobs"';
    this.#emit({ kind: 'warning', name: job, reason });
  }

  #listPairs() {
    const queues = this.#plan?.queues.filter(({ hasDeadLetters }) => hasDeadLetters) ?? [];
    return queues.map((planned) => this.#sqs.openPair(planned));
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

  /** Invokes the relay with the stream's changes, as Lambda's event source mapping would, until the signal fires. */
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

  /** Deletes expired rows and stream records. Otherwise `dev` would keep every old version of every job in memory. */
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
