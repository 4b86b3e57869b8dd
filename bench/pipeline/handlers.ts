import { setImmediate } from 'node:timers/promises';
import type { DynamoDBRecord, SQSRecord } from 'aws-lambda';
import { type Backend, createJobs, defineJob } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import * as v from 'valibot';
import { relayHandler } from '../../lib/outbox/relay.ts';
import {
  createContext,
  createRecord,
  createTestBackend,
  type TestBackend,
} from '../../test/support/backend.ts';
import { roundTo } from '../measure.ts';
import { needsRelay } from '../relay-filter.ts';

export const input = v.object({ n: v.number() });
export const idleJob = defineJob({ name: 'idle', input, run: async () => {} });

const jobsPerRound = 100;
const warmUpJobs = 3_000;

/** Runs more and more jobs through the same handlers. Each row covers the jobs since the previous one. */
export async function measureGrowth(maxJobs: number): Promise<object[]> {
  // Code that Node hasn't optimized yet would make the first row slow, and so hide growth.
  await runInRounds(new Pipeline(), warmUpJobs);

  const pipeline = new Pipeline();
  const rows: object[] = [];
  let done = 0;
  for (const total of [maxJobs / 100, maxJobs / 10, maxJobs / 2, maxJobs]) {
    const cpuBefore = process.threadCpuUsage();
    await runInRounds(pipeline, total - done);
    const { user, system } = process.threadCpuUsage(cpuBefore);
    rows.push({
      jobs: total,
      'heap (MiB)': roundTo(measureHeap() / 2 ** 20, 1),
      'CPU per job (µs)': Math.round((user + system) / (total - done)),
    });
    done = total;
  }
  return rows;
}

async function runInRounds(pipeline: Pipeline, jobCount: number): Promise<void> {
  for (let done = 0; done < jobCount; done += jobsPerRound) {
    await pipeline.run(jobsPerRound);
    // The in-memory services never yield to the event loop, so without this the progress line would freeze.
    await setImmediate();
  }
}

export function measureHeap(): number {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed;
}

/** Handlers that stay warm, as on Lambda. Each run gets empty services, so only what the handlers keep can pile up. */
class Pipeline {
  #submitted = 0;
  #services = createTestBackend();
  readonly #backend: Backend = {
    ...this.#services,
    observe() {},
    store: {
      knows: () => true,
      read: (...request) => this.#services.store.read(...request),
      query: (...request) => this.#services.store.query(...request),
      scan: (...request) => this.#services.store.scan(...request),
      commit: (...request) => this.#services.store.commit(...request),
    },
    sender: {
      knows: () => true,
      countMessages: async () => 0,
      send: (target, messages) => this.#services.sender.send(target, messages),
    },
  };
  readonly #jobs = createJobs(this.#backend);
  readonly #relay = relayHandler(this.#backend);
  readonly #worker = createHandler(idleJob, this.#backend);

  /** Takes jobs from their submission to their published event. */
  async run(count: number): Promise<void> {
    this.#services = createTestBackend();
    const { sent } = this.#services;
    for (let index = 0; index < count; index++) {
      const n = this.#submitted++;
      await this.#jobs.submit(idleJob, { key: `${n}`, input: { n } });
    }
    await this.#runRelay();

    const queue = takeCommands(this.#services);
    while (queue.length > 0)
      await this.#worker({ Records: queue.splice(0, 10) }, createContext(this.#services));

    await this.#runRelay();
    if (sent.length !== count) throw new Error(`${count} jobs published ${sent.length} events`);
  }

  #runRelay(): Promise<void> {
    return this.#relay({ Records: takeRecords(this.#services) }, createContext(this.#services));
  }
}

/** Empties the stream, and returns the records that pass the relay's filter. */
export function takeRecords({ stream }: TestBackend): DynamoDBRecord[] {
  const entries = stream.shards().flatMap(({ records }) => records.splice(0));
  return entries.map(({ record }) => record).filter(needsRelay);
}

/** Returns the commands that the relay has sent since the last call. */
export function takeCommands({ sent }: TestBackend): SQSRecord[] {
  return sent
    .splice(0)
    .map(({ entry: { id, body, groupId } }, index) =>
      createRecord(`A${index}`, { messageId: id, body, group: groupId }),
    );
}
