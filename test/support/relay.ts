import type { Duration } from '../../lib/core/time.ts';
import { addDuration } from '../../lib/core/time.ts';
import { createJobs } from '../../lib/index.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import { createContext, createSqsEvent, type TestBackend } from './backend.ts';
import { completeWithInput, countJob, findJobMessage, runRelay, runTimer } from './count-job.ts';

export const job = countJob(completeWithInput);

/** Submits a job. The relay has not sent its message yet. */
export const submit = (backend: TestBackend, name: string) =>
  createJobs(backend).submit(job, { key: name, input: { n: 1 } });

/** Runs a job whose message was published. Its final event is not published yet. */
export const runJob = (backend: TestBackend, name: string) =>
  createHandlerOn(job, backend)(
    createSqsEvent(findJobMessage(backend, name)),
    createContext(backend),
  );

/** Removes all records from the stream and returns them. */
export const takeStreamRecords = (backend: TestBackend) =>
  backend.stream.shards().flatMap((shard) => shard.records.splice(0).map(({ record }) => record));

/** Drops the records that the relay has not read yet. */
export function loseStreamRecords(backend: TestBackend): void {
  takeStreamRecords(backend);
}

export const advanceTime = (backend: TestBackend, duration: Duration): void => {
  backend.clock.step(addDuration(backend.clock.now(), duration));
};

/** Returns the events and job messages that were sent, with their targets and deduplication ids. */
export const sentEvents = (backend: TestBackend) =>
  backend.sent
    .filter(({ target }) => target !== 'wake-ups')
    .map(({ target, entry }) => ({
      target,
      dedupId: entry.id,
      ...(JSON.parse(entry.body) as {
        readonly id: string;
        readonly key: string;
        readonly sequence: number;
        readonly replay?: boolean;
      }),
    }));

export const sentJobKeys = (backend: TestBackend): readonly string[] =>
  sentEvents(backend).map(({ key }) => key);

export { runRelay, runTimer };
