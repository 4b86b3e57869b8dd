// A key conflict stops a list of jobs, so its error must say what became of the list's other jobs.

import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { defineJob, type Failure, type Job } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { range } from '../../support/tasks.ts';

const mail = { name: 'mail', input: z.number(), async run() {} } as const;
const list = range(100).map((n) => ({ key: `m${n}`, input: 1 }));
const withKeyTwice = [...list, { key: 'm7', input: 2 }];

// The advice must not be to submit the list again, because a new list would run behind the lists that are waiting.
const nothingSubmitted =
  'This call has submitted none of its jobs\\. Correct the list in your code just before the call, and retry$';

describe.each<[string, Job<'mail', number>]>([
  ['without a group', defineJob(mail)],
  ['of one group', defineJob({ ...mail, group: () => 'ada' })],
])('a list of jobs %s', (_, job) => {
  /** Submits a list whose key `m30` is taken. Returns the error's message, and how many jobs the list has created. */
  async function submit(method: 'submitMany' | 'submit' | 'all', requests: typeof list) {
    const parent = defineJob({
      name: 'parent',
      input: z.null(),
      uses: [job],
      async run(attempt) {
        if (method !== 'submitMany') await attempt[method]('list', job, requests);
        else await local.jobs.submitMany(job, requests);
      },
    });
    await using local = await startLocal({ jobs: [job, parent] });
    await local.jobs.submit(job, { key: 'm30', input: 2 });

    await local.jobs.submit(parent, { key: 'a', input: null });
    await local.runUntilIdle();

    const { failure } = (await local.jobs.get(parent, 'a')) as { failure: Failure };
    expect(failure.code).toBe('job-key-conflict');
    const created = (await local.jobs.list(job).toArray()).length - 1;
    return { message: failure.message, created };
  }

  it.each([
    [
      'submitMany',
      /may be missing\. Before you deploy, retry, cancel, skip or delete anything, read \S+#a-list-of-jobs-stops-halfway$/,
    ],
    ['submit', /may be missing\. .+#a-list-of-jobs-stops-halfway$/],
    ['all', /Earlier children of the list may have started, but the later ones have not/],
  ] as const)('stops at a key that is taken, and %s says so', async (method, advice) => {
    const { message, created } = await submit(method, list);

    expect(message).toMatch(advice);
    expect(message).not.toContain('inbox.id');
    expect(created).toBeGreaterThan(0);
    expect(created).toBeLessThan(list.length - 1);
  });

  it.each(['submitMany', 'submit', 'all'] as const)(
    'creates no job if it has a key twice with different inputs, and %s says so',
    async (method) => {
      const { message, created } = await submit(method, withKeyTwice);

      expect(message).toMatch(new RegExp(`"m7".+ has this key twice\\. ${nothingSubmitted}`));
      expect(created).toBe(0);
    },
  );

  it('creates no child if it has a request twice, and all says so', async () => {
    const { message, created } = await submit('all', [...list, { key: 'm7', input: 1 }]);

    expect(message).toContain('this call has started no child');
    expect(created).toBe(0);
  });
});

it("a list with the running job's own key and another input creates no job, and says so", async () => {
  const crawl = defineJob({
    name: 'crawl',
    input: z.number(),
    async run(job): Promise<void> {
      await job.submit('links', crawl, list);
    },
  });
  await using local = await startLocal({ jobs: [crawl] });

  await local.jobs.submit(crawl, { key: 'm30', input: 0 });
  await local.runUntilIdle();

  expect(await local.jobs.list(crawl).toArray()).toHaveLength(1);
  expect(await local.jobs.get(crawl, 'm30')).toMatchObject({
    failure: { code: 'job-key-conflict', message: expect.stringMatching(nothingSubmitted) },
  });
});
