import * as v from 'valibot';
import type { StoredEvent } from '../../lib/core/cloud-event.ts';
import { createEnvelope, type Envelope } from '../../lib/core/cloud-event.ts';
import type { JobId } from '../../lib/core/ids.ts';
import { createJobId, jobRowKey } from '../../lib/core/stored/job-keys.ts';
import { tables } from '../../lib/core/stored/names.ts';
import {
  type Backend,
  defineJob,
  deltaProjection,
  type EventOf,
  type Projection,
  type SqsHandler,
  snapshotProjection,
} from '../../lib/index.ts';
import type { JobRow } from '../../lib/jobs/row/job-row.ts';
import type { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import type { OnGap } from '../../lib/queues/consumers/delta-settings.ts';
import { createContext, createRecord, createSqsEvent, type TestBackend } from './backend.ts';
import { queuedJob, testTime, toRow } from './job-rows.ts';

/**
 * The job for tests of consumers. Each event is worth a different power of two, so a sum shows which events it
 * contains.
 */
export const copyJob = defineJob({
  name: 'copy',
  input: v.object({}),
  async run() {
    return { worth: 1 };
  },
});

export type CopyEvent = EventOf<typeof copyJob>;

/** Creates a row with this many published events. Those with a sequence number below `first` are missing. */
export function createCopyJobRow(
  key: string,
  { events = 6, first = 1, incarnation = '01A', schema = 1 } = {},
): JobRow {
  const id = createJobId('copy', key);
  const all = Array.from({ length: events }, (_, i) => createEvent(id, incarnation, i + 1));
  const base = { id, name: 'copy', key, incarnation, schema };
  return queuedJob({ ...base, events: all.slice(first - 1), lastEvent: events, published: events });
}

function createEvent(id: JobId, incarnation: string, sequence: number): StoredEvent {
  return {
    id: `${id}:${incarnation}:${sequence}`,
    sequence,
    type: 'copy.succeeded',
    version: 2 * sequence,
    generation: sequence,
    time: testTime(sequence),
    data: { worth: 2 ** (sequence - 1) },
  };
}

/** Returns a job's events as they are published. */
export const getEnvelopes = (job: JobRow): readonly Envelope[] =>
  job.events.map((event) => createEnvelope(job, event));

export async function storeJobs(
  backend: Pick<Backend, 'store'>,
  ...jobs: readonly JobRow[]
): Promise<void> {
  for (const job of jobs) {
    const fields = toRow(job);
    await backend.store.commit([
      { table: tables.jobs, key: jobRowKey(job.id), when: [], kind: 'put', fields },
    ]);
  }
}

/** A snapshot with the id of each job's last event. */
export const statesProjection = (table = 'own'): Projection<CopyEvent> =>
  snapshotProjection({
    events: copyJob,
    name: 'states',
    table,
    change: ({ id, job }) => ({ kind: 'put', key: { pk: job.id, sk: 'row' }, fields: { id } }),
  });

/** One sum to which all jobs add. */
export const sumsProjection = (onGap: OnGap = 'fill', table = 'own'): Projection<CopyEvent> =>
  deltaProjection({
    events: copyJob,
    name: 'sums',
    table,
    change: (event) =>
      event.type === 'copy.succeeded'
        ? {
            kind: 'add',
            key: { pk: 'sum', sk: 'row' },
            add: { worth: event.data.worth, events: 1 },
          }
        : { kind: 'skip' },
    onGap,
  });

/** Delivers each body in its own invocation, and returns whether each was acknowledged. */
export async function deliverEvents(
  backend: { readonly clock: VirtualClock },
  handler: SqsHandler,
  bodies: readonly (Envelope | string)[],
): Promise<readonly boolean[]> {
  const acknowledged: boolean[] = [];
  for (const [i, body] of bodies.entries()) {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const record = createRecord(`A${i}`, { body: text });
    const { batchItemFailures } = await handler(createSqsEvent(record), createContext(backend));
    acknowledged.push(batchItemFailures.length === 0);
  }
  return acknowledged;
}

export const getDeadLetterCodes = (backend: TestBackend): readonly string[] =>
  backend.sent.map(
    ({ entry }) => JSON.parse(String(entry.attributes?.['lanekeeper'] ?? '{}')).code,
  );
