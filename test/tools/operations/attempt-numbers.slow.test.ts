import * as v from 'valibot';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { defineJob, hours, minutes, permanent, seconds, transient } from '../../../lib/index.ts';
import { readJobRow } from '../../../lib/jobs/row/job-row.ts';
import { createCli } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';

type Act = 'fail' | 'throw' | 'sleep' | 'poll' | 'hang' | 'succeed';

/** Submits a job that does the next of these things each time that a worker takes it. */
async function startJob(acts: readonly Act[]) {
  let runs = 0;
  const sync = defineJob({
    name: 'sync',
    input: v.null(),
    retry: { maxAttempts: 100 },
    async run(job) {
      const act = acts[runs++];
      await job.step('first', () => 1);
      if (acts.slice(0, runs).includes('sleep')) await job.sleep('nap', minutes(1));
      if (act === 'fail') throw permanent('refused', 'no');
      if (act === 'throw') throw transient('busy', 'later', { retryAfter: seconds(1) });
      if (act === 'poll') return job.retryLater({ after: minutes(1) });
      if (act === 'hang') await new Promise((end) => job.signal.addEventListener('abort', end));
      return job.step('last', () => undefined);
    },
  });
  const { local, source } = startLocalSource({ jobs: [sync] });
  onTestFinished(() => local[Symbol.asyncDispose]());
  await local.jobs.submit(sync, { key: 'a', input: null });
  async function run(line: string): Promise<string> {
    const { code, stdout, stderr } = await createCli(source)(line);
    expect(code, stderr).toBe(0);
    return stdout;
  }
  async function retry(): Promise<void> {
    await local.clock.advance(hours(1));
    await local.jobs.retry(sync, 'a');
  }
  async function show(after = hours(1)): Promise<string> {
    await local.clock.advance(after);
    return run('jobs show sync a');
  }
  return { local, sync, run, retry, show };
}

const listNumbers = (output: string): number[] =>
  [...output.matchAll(/ Attempt (\d+) {2}/g)].map(([, number]) => Number(number));

describe("a job's attempts are numbered without gaps", () => {
  it('after retries by hand, also once the job is erased', async () => {
    const { run, retry, show } = await startJob(['fail', 'fail', 'succeed']);
    await retry();
    await retry();

    const output = await show();
    await run('jobs erase sync a --reason asked --yes');

    expect(listNumbers(output)).toEqual([1, 2, 3]);
    expect(output).toContain('attempts 1, 2 failed with refused');
    expect(output).toMatch(/ first .*saved by attempt 1\n.* last [^\n]*saved by attempt 3\n/s);
    expect(listNumbers(await show())).toEqual([1, 2, 3]);
  });

  it('after waits and polls', async () => {
    const { show } = await startJob(['sleep', 'throw', 'poll', 'poll', 'throw', 'succeed']);

    const output = await show();

    expect(listNumbers(output)).toEqual([1, 2, 3]);
    expect(output).toContain('attempts 1, 2 failed with busy');
  });

  it('after forced retries', async () => {
    const { local, sync, show } = await startJob(['hang', 'hang', 'hang']);
    for (const _ of [1, 2]) {
      await local.clock.advance(seconds(5));
      await local.jobs.retry(sync, 'a', { force: true });
    }

    const output = await show(seconds(5));

    expect(output).toMatch(/^The job has been running for .*, in attempt 3\./);
    expect(output).toMatch(/by an operator +in attempt 1\n.*by an operator +in attempt 2\n/s);
    expect(listNumbers(output)).toEqual([1, 2, 3]);
  });

  it('when the job remembers only its last ten unsuccessful attempts', async () => {
    const throws = Array<Act>(11).fill('throw');
    const { retry, show } = await startJob(['sleep', 'fail', 'fail', ...throws, 'succeed']);
    await retry();
    await retry();

    const output = await show();

    expect(listNumbers(output)).toEqual([4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14]);
    expect(output).toMatch(/ first .*saved by attempt 1\n.* last [^\n]*saved by attempt 14\n/s);
  });

  it.each([9, 10, 11, 25])('when %i attempts fail after many polls', async (count) => {
    const acts = [...Array<Act>(20).fill('poll'), ...Array<Act>(count).fill('throw')];
    const { show } = await startJob([...acts, 'succeed']);

    const numbers = Array.from({ length: count + 1 }, (_, index) => index + 1);
    expect(listNumbers(await show())).toEqual(numbers.slice(-11));
  });

  it('when an earlier release has filled the list without counting', async () => {
    const { local, retry, show } = await startJob([
      ...Array<Act>(11).fill('throw'),
      'fail',
      'fail',
    ]);
    await local.clock.advance(hours(1));
    const id = createJobId('sync', 'a');
    const { store } = local.backend;
    const { attempts: counted = [] } = (await readJobRow(store, id)) ?? {};
    const key = jobRowKey(id);
    const attempts = counted.map(({ count: _count, ...attempt }) => attempt);
    await store.commit([{ table: 'jobs', key, kind: 'update', set: { attempts }, when: [] }]);
    await retry();

    expect(listNumbers(await show())).toEqual([4, 5, 6, 7, 8, 9, 10, 11, 12, 13]);
  });
});
