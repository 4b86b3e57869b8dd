import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { InvocationScope } from '../../../lib/core/ports/invocation-scope.ts';
import type { Sender } from '../../../lib/core/ports/sender.ts';
import { milliseconds } from '../../../lib/core/time.ts';
import { createJobs, defineJob, hours, minutes } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createTestBackend } from '../../support/backend.ts';
import {
  advanceUntilSettled,
  completeWithInput,
  countJob,
  createUnreliableStore,
  runRelay,
} from '../../support/count-job.ts';
import { testTime } from '../../support/job-rows.ts';
import { advanceTo } from '../../support/sqs-events.ts';
import { prepareSubmission } from '../../support/submissions.ts';

const job = countJob(completeWithInput);
const request = (key: string) => ({ key, input: { n: 1 } });
const other = { name: 'other', input: v.unknown(), run: async () => {} };

function createClient(send: Sender['send'], knows = () => true) {
  const backend = createTestBackend();
  const calls: { target: string; scope: InvocationScope | undefined }[] = [];
  const sender: Sender = {
    ...backend.sender,
    knows,
    send(target, messages, scope) {
      calls.push({ target, scope });
      return send(target, messages);
    },
  };
  const listWarnings = () => backend.telemetry.filter(({ kind }) => kind === 'early-send-failed');
  return { backend, calls, listWarnings, jobs: createJobs({ ...backend, sender }) };
}

const deny: Sender['send'] = async () => [{ kind: 'outage', reason: 'AccessDenied' }];

describe('an early send', () => {
  it('has the same id, group, body and trace as the relay’s message', async () => {
    const backend = createTestBackend();
    const trace = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
    const observe = Object.assign(() => {}, {
      instrument: (_: unknown, run: (context: { trace: string }) => Promise<unknown>) =>
        run({ trace }),
    });

    await createJobs({ ...backend, observe }).submit(job, request('a\uFFFF'));
    await runRelay(backend);

    const relayed = backend.sent[0]?.entry;
    expect(relayed?.body).toContain(trace);
    expect(backend.sentEarly).toEqual([{ ...relayed, isEarly: true }]);
    expect(backend.clock.next()).toBeUndefined();
  });

  it('starts the job without the stream, and SQS drops the relay’s copy', async () => {
    await using local = await startLocal({ jobs: [job] });
    local.faults.outage('stream', minutes(1));

    await local.jobs.submit(job, request('a'));
    await local.clock.advance(milliseconds(1));

    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'succeeded' });
    await local.runUntilIdle();
    expect(local.telemetry('message-done')).toHaveLength(1);
  });

  it('neither repeats a job nor shortens its delay if the relay is over 5 minutes late', async () => {
    const delayed = countJob(async (attempt) =>
      attempt.generation === 1
        ? attempt.retryLater({ after: hours(1) })
        : completeWithInput(attempt),
    );
    await using local = await startLocal({ jobs: [delayed] });
    const start = local.clock.now();
    local.faults.outage('stream', minutes(10));

    await local.jobs.submit(delayed, request('a'));
    await local.runUntilIdle();

    expect(local.telemetry('job-claimed').map(({ at }) => at - start)).toEqual([0, hours(1)]);
  });

  it('happens once for a key, also if the first response of DynamoDB was lost', async () => {
    const backend = createTestBackend();
    const losses = ['response-lost' as const];
    const store = createUnreliableStore(backend.store, () => losses.pop() ?? 'arrives');
    const jobs = createJobs({ ...backend, store });

    await advanceUntilSettled(backend, jobs.submit(job, request('a')));
    expect(backend.sentEarly).toHaveLength(1);
    await jobs.submit(job, request('a'));
    expect(backend.sentEarly).toHaveLength(1);
  });

  it('is left out for jobs behind others, jobs that start later and uncommitted writes', async () => {
    const { jobs, calls, backend } = createClient(async () => [{ kind: 'sent' }]);
    const grouped = defineJob({ ...other, group: () => 'A' });
    await jobs.submit(grouped, request('first'));
    expect(calls.splice(0)).toHaveLength(1);

    await jobs.submit(grouped, request('a'));
    await jobs.submit(job, { ...request('b'), startAt: new Date(testTime(hours(1))) });
    await prepareSubmission(backend, job, request('c'));

    expect(backend.kinds().filter((kind) => kind === 'job-submitted')).toHaveLength(3);
    expect(calls).toEqual([]);
  });

  it('is left out without a warning if the caller does not know the queue', async () => {
    const { jobs, calls, listWarnings } = createClient(deny, () => false);

    await jobs.submit(job, request('a'));

    expect([calls, listWarnings()]).toEqual([[], []]);
  });
});

describe('an early send that fails', () => {
  it('leaves the job to the relay', async () => {
    await using local = await startLocal({ jobs: [job] });
    local.faults.outage('job-count', milliseconds(1));

    await local.jobs.submit(job, request('a'));
    await local.runUntilIdle();

    expect(local.telemetry('early-send-failed')).toHaveLength(1);
    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'succeeded', generation: 1 });
  });

  it('does not pass an error on to the caller', async () => {
    const { jobs, listWarnings } = createClient(() => Promise.reject(new Error('no credentials')));

    expect(await jobs.submit(job, request('a'))).toMatchObject({ created: true });
    expect(listWarnings()).toMatchObject([{ reason: expect.stringContaining('no credentials') }]);
  });

  it('is given up after 500 ms without a response, and not retried after that', async () => {
    const { backend, jobs, calls, listWarnings } = createClient(() => new Promise(() => {}));

    const result = await advanceUntilSettled(backend, jobs.submit(job, request('a')));

    expect(result.created).toBe(true);
    expect(listWarnings()).toMatchObject([{ at: testTime(500), target: 'job-count' }]);
    expect(calls[0]?.scope?.isOpen()).toBe(false);
  });

  it('pauses later sends only until it ends, if it is the first timeout of its queue', async () => {
    const { backend, jobs, calls, listWarnings } = createClient(async (...request) => {
      await backend.clock.sleep(milliseconds(800));
      return deny(...request);
    });
    const countSendsAfterSubmit = async (time: number) => {
      await advanceTo(backend.clock, testTime(time));
      await advanceUntilSettled(backend, jobs.submit(job, request(String(time))));
      return calls.length;
    };

    expect(await countSendsAfterSubmit(0)).toBe(1);
    expect(await countSendsAfterSubmit(799)).toBe(1);
    expect(await countSendsAfterSubmit(801)).toBe(2);
    expect(await countSendsAfterSubmit(60_000)).toBe(2);
    expect(listWarnings()).toMatchObject([{ at: testTime(500) }, { at: testTime(1_301) }]);
  });

  it('counts as one timeout if loading the SDK blocks the process, so that no timer fires', async () => {
    const { backend, jobs, calls, listWarnings } = createClient(async (...request) => {
      if (calls.length > 2) return [{ kind: 'sent' }];
      await backend.clock.sleep(milliseconds(800));
      return deny(...request);
    });
    const { clock } = backend;
    const alarm = clock.alarm.bind(clock);
    clock.alarm = (time, callback) => (time === testTime(500) ? () => {} : alarm(time, callback));
    const submissions: Promise<unknown>[] = [];
    // Submissions of the same moment would share a request.
    for (const key of ['a', 'b']) {
      submissions.push(jobs.submit(job, request(key)));
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(calls).toHaveLength(2);

    await advanceTo(backend.clock, testTime(800));
    await Promise.all(submissions);
    await jobs.submit(job, request('c'));

    expect(calls).toHaveLength(3);
    expect(listWarnings()).toMatchObject([{ reason: expect.stringContaining('cold start') }]);
  });

  it('warns once, and pauses only that queue for a minute', async () => {
    const { backend, jobs, calls, listWarnings } = createClient(deny);
    await Promise.all(['a', 'b'].map((key) => jobs.submit(job, request(key))));
    expect(listWarnings()).toMatchObject([{ reason: 'AccessDenied' }]);
    calls.length = 0;

    await advanceTo(backend.clock, testTime(59_999));
    await jobs.submit(job, request('c'));
    await jobs.submit(defineJob(other), request('d'));
    await advanceTo(backend.clock, testTime(60_000));
    await jobs.submit(job, request('e'));

    expect(calls.map(({ target }) => target)).toEqual(['job-other', 'job-count']);
  });
});
