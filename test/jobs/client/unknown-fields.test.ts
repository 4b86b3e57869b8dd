import { describe, expect, it } from 'vitest';
import { done } from '../../../lib/batch/answers.ts';
import { createJobs, days, minutes } from '../../../lib/index.ts';
import { StoredFile } from '../../../lib/jobs/client/result-file.ts';
import { createTestBackend } from '../../support/backend.ts';
import { prepareSubmission } from '../../support/submissions.ts';
import {
  define,
  findFailure,
  name,
  put,
  type Run,
  runJob,
  startQueue,
  text,
} from '../scenarios/user-values.ts';

const file = new StoredFile(createTestBackend(), {
  key: 'a',
  size: 1,
  checksum: '',
  contentType: 'a/b',
});

describe('a field that a request does not have', () => {
  const jobs = createJobs(createTestBackend());
  const job = define();
  const request = { key: 'a', input: null };
  const extra = { extra: 1 } as object;
  const unknownField = { code: 'setting-unknown', message: expect.stringContaining('extra') };

  it.each([
    ['priority', 'no priority'],
    // In a group of its own, an urgent withdrawal could overlap with an ordinary one.
    ['priority', 'must not overlap, give the new job the same group.key and the same group.name'],
    ['delay', 'Use startAt'],
    ['jobId', 'Use key'],
    ['groupId', 'Set group in defineJob'],
    ['lifo', 'Use one of input, key, startAt'],
  ])('is refused by submit with advice: %s', async (field, advice) => {
    await expect(jobs.submit(job, { ...request, [field]: 1 })).rejects.toMatchObject({
      code: 'setting-unknown',
      message: expect.stringContaining(advice),
    });
  });

  it('is ignored if it is undefined, since nothing is lost', async () => {
    const write = { ...put({} as never), set: undefined } as never;
    const { view } = await runJob(async ({ complete }) => complete({ writes: [write] }));
    const submitted = await jobs.submit(job, { ...request, ...({ delay: undefined } as object) });

    expect([view?.status, submitted.created]).toEqual(['succeeded', true]);
  });

  it.each<[string, Parameters<typeof runJob>[0]]>([
    ['job.complete', async ({ complete }) => complete(extra)],
    ['job.retryLater', async ({ retryLater }) => retryLater({ after: minutes(1), ...extra })],
  ])('fails a job that passes it to %s', async (_, run) => {
    expect((await runJob(run)).view).toMatchObject({ failure: { code: 'setting-unknown' } });
  });

  it.each<[string, () => unknown]>([
    ['a third argument of submit', () => Reflect.apply(jobs.submit, jobs, [job, request, extra])],
    [
      'a write that submits',
      () => prepareSubmission(createTestBackend(), job, { ...request, ...extra }),
    ],
    ['notify', () => jobs.notify(job, 'a', { name, id: 'a', data: null, ...extra })],
    ['cancel', () => jobs.cancel(job, 'a', extra)],
    ['submitMany', () => jobs.submitMany(job, [{ ...request, ...extra }])],
    ['wait', () => jobs.wait(job, 'a', { timeout: minutes(1), ...extra })],
    ['list', () => jobs.list(job, extra)],
    ['retry', () => jobs.retry(job, 'a', extra)],
    ['file.url', () => file.url(extra)],
    ['done', () => done({ writes: [], ...extra })],
    [
      'the send of a local queue',
      async () => {
        await using local = await startQueue(async () => {});
        await local.queue('a.fifo').send(1, { group: 'A', ...extra });
      },
    ],
  ])('is refused by %s', async (_, call) => {
    await expect(Promise.resolve().then(call)).rejects.toMatchObject(unknownField);
  });

  it.each<[string, (attempt: Parameters<Run>[0]) => Promise<unknown>]>([
    ['commit', (attempt) => Reflect.apply(attempt.commit, attempt, ['a', [], extra])],
    ['submit', (attempt) => attempt.submit('a', job, { input: null, ...extra })],
    ['call', (attempt) => attempt.call('a', job, { input: null, ...extra })],
    ['all', (attempt) => attempt.all('a', job, [], extra)],
    ['write', (attempt) => attempt.writeFile('a', 'a', { ...text, ...extra })],
    ['waitFor', (attempt) => attempt.waitFor(name, { timeout: days(1), ...extra })],
    ['sleep', (attempt) => Reflect.apply(attempt.sleep, attempt, ['a', days(1), extra])],
    ['step', (attempt) => Reflect.apply(attempt.step, attempt, ['a', () => 1, extra])],
  ])('is refused by job.%s', async (_, call) => {
    const failure = await findFailure((attempt) => call(attempt).then(() => {}));

    expect(failure).toMatchObject(unknownField);
  });
});

it.each([days(30), Number.NaN])(
  'refuses a link that lasts %d ms, even before there is a result',
  async (expiresIn) => {
    const result = file.url({
      expiresIn: expiresIn as never,
    });

    await expect(result).rejects.toMatchObject({ code: 'expires-in-invalid' });
  },
);
