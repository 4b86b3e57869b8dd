import * as v from 'valibot';
import type { CommitResult, StoreWrite } from '../../../lib/core/ports/store.ts';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { type Attempt, createJobs, type Duration, defineJob } from '../../../lib/index.ts';
import { getDefinition } from '../../../lib/jobs/definition/job-definition.ts';
import { createEngine } from '../../../lib/jobs/engine/create-engine.ts';
import { parseJobRowOrThrow } from '../../../lib/jobs/engine/malformed-rows.ts';
import { notifyJob, prepareNotification } from '../../../lib/jobs/steps/waits/notifications.ts';
import { createTestBackend, type TestBackend } from '../../support/backend.ts';
import type { AttemptSettings } from '../../support/count-job.ts';
import { advanceUntilSettled } from '../../support/count-job.ts';
import { own } from '../../support/tables.ts';
import { advanceClock, deliverLastJobMessage, endWait, getFailedIds } from '../helpers.ts';

const notifications = { vote: v.string(), other: v.string() };

/** The code of a job. */
export type Code = (job: Attempt<null, typeof own, typeof notifications>) => Promise<unknown>;

interface Settings extends AttemptSettings {
  readonly codeVersion?: number;
}

export const stepsJob = (code: Code, settings: Settings = {}) =>
  defineJob({
    name: 'steps',
    uses: [own],
    input: v.null(),
    notifications,
    ...settings,
    run: code,
  });

/** Submits the job `a`. The test plays the queue and the timer. */
export async function submitSteps(code: Code, settings?: Settings, backend = createTestBackend()) {
  const job = stepsJob(code, settings);
  const jobs = createJobs(backend);
  const engine = createEngine(backend);
  await jobs.submit(job, { key: 'a', input: null });
  const row = () => parseJobRowOrThrow(backend.storedJob('steps', 'a'));
  return {
    backend,
    job,
    jobs,
    row,
    /** Sends a vote. Unlike the client, it says what became of it. */
    async notify(id: string, data = id) {
      const vote = await prepareNotification(getDefinition(job), { name: 'vote', id, data });
      return notifyJob(engine, createJobId('steps', 'a'), vote);
    },
    /** Lets a retry delay pass, delivers the newest job message, and returns the job afterwards. */
    async deliver(deployed = job) {
      if (row().reason === 'retry') await endWait(backend, 'steps', 'a');
      const response = await advanceUntilSettled(backend, deliverLastJobMessage(backend, deployed));
      return { ...(await jobs.get(job, 'a')), isAcknowledged: getFailedIds(response).length === 0 };
    },
    async wakeAfter(duration: Duration) {
      advanceClock(backend, duration);
      if (Number(row().wakeAt) > backend.clock.now()) throw new Error('the job is not due');
      await endWait(backend, 'steps', 'a');
    },
  };
}

/** Lets `handle` deal with the next write that sets this field. */
export function interceptWrite(
  { store }: TestBackend,
  field: string,
  handle: (send: () => Promise<CommitResult>) => Promise<CommitResult>,
): void {
  const commit = store.commit.bind(store);
  store.commit = (writes, scope) => {
    if (!writes.some((write) => setsField(write, field))) return commit(writes, scope);
    store.commit = commit;
    return handle(() => commit(writes, scope));
  };
}

export const setsField = (write: StoreWrite, field: string): boolean =>
  write.kind === 'update' && field in (write.set ?? {});
