import type { SQSRecord } from 'aws-lambda';
import * as v from 'valibot';
import type { JobAnswer } from '../../lib/batch/answers.ts';
import type { CommitResult, Store, StoreWrite } from '../../lib/core/ports/store.ts';
import { type Attempt, createJobs, defineJob, type JobSettings } from '../../lib/index.ts';
import { relayHandler } from '../../lib/jobs/outbox/relay.ts';
import { timerHandler } from '../../lib/jobs/outbox/timer-handler.ts';
import type { Usable } from '../../lib/jobs/tables/uses.ts';
import { createContext, createRecord, type TestBackend } from './backend.ts';
import { own } from './tables.ts';

export type CountRun<Used = never> = (
  job: Attempt<{ n: number }, Used>,
) => Promise<JobAnswer<{ n: number } | undefined>>;

export type AttemptSettings = Pick<
  JobSettings<string, null, null, unknown>,
  'retry' | 'timeout' | 'runOn' | 'uses'
>;

/** Defines a job named `count` with this handler. */
export const countJob = (run: CountRun<Usable>, { uses = [], ...settings }: AttemptSettings = {}) =>
  defineJob({
    name: 'count',
    input: v.object({ n: v.number(), text: v.optional(v.string()) }),
    uses: [own, ...uses],
    ...settings,
    run,
  });

/** A handler that completes its job with the number from the input. */
export const completeWithInput: CountRun = async (job) => ({ n: job.input.n });

/**
 * Submits a job for each name, and returns the jobs' messages. The job `B2` has the input 2, and its record has the
 * message group `B`.
 */
export async function submitJobMessages(
  backend: TestBackend,
  job: ReturnType<typeof countJob>,
  ...names: readonly string[]
): Promise<SQSRecord[]> {
  for (const name of names)
    await createJobs(backend).submit(job, {
      key: name,
      input: { n: Number(name.slice(1)) },
    });
  await runRelay(backend);
  return names.map((name) => findJobMessage(backend, name));
}

/** Returns the newest published message of a job as an SQS record. */
export function findJobMessage(backend: TestBackend, name: string): SQSRecord {
  const { id } = backend.job('count', name) as { id?: string };
  const jobMessage = backend.sent.findLast(
    ({ target, entry }) => target === 'job-count' && JSON.parse(entry.body).subject === (id ?? ''),
  );
  if (jobMessage === undefined) throw new Error(`no job message of ${name} was published`);
  return createRecord(name, { body: jobMessage.entry.body });
}

/** Runs the relay on all new stream records, and returns all events published so far. */
export async function runRelay(backend: TestBackend): Promise<readonly Record<string, unknown>[]> {
  const records = backend.stream.shards().flatMap((shard) => shard.records.splice(0));
  if (records.length > 0)
    await relayHandler(backend)(
      { Records: records.map(({ record }) => record) },
      createContext(backend),
    );
  return backend.sent
    .filter(({ target }) => target === 'events')
    .map(({ entry }) => JSON.parse(entry.body));
}

/** Runs the timer once, as its scheduled rule does every minute. */
export function runTimer(backend: TestBackend) {
  return advanceUntilSettled(backend, timerHandler(backend)({}, createContext(backend)));
}

/** Wraps a store so that `decide` can lose the request or the response of each commit. */
export const createUnreliableStore = (
  store: Store,
  decide: (writes: readonly StoreWrite[]) => 'request-lost' | 'response-lost' | 'arrives',
): Store => ({
  knows: (table) => store.knows(table),
  read: (table, key) => store.read(table, key),
  query: (table, options) => store.query(table, options),
  scan: (table) => store.scan(table),
  async commit(writes): Promise<CommitResult> {
    const loss = decide(writes);
    if (loss === 'request-lost') return { kind: 'unconfirmed' };
    const commit = await store.commit(writes);
    return loss === 'response-lost' ? { kind: 'unconfirmed' } : commit;
  },
});

/** Advances the clock from timer to timer until the promise has settled. */
export async function advanceUntilSettled<T>(
  backend: TestBackend,
  pending: Promise<T>,
): Promise<T> {
  let isSettled = false;
  const result = pending.finally(() => {
    isSettled = true;
  });
  while (!isSettled) {
    await new Promise((resolve) => setImmediate(resolve));
    const next = backend.clock.next();
    if (next !== undefined && !isSettled) backend.clock.step(next);
  }
  return result;
}
