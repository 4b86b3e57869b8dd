import * as v from 'valibot';
import { describe, expectTypeOf, it } from 'vitest';
import {
  type Attempt,
  defineJob,
  type JobClient,
  type JobView,
  seconds,
} from '../../../lib/index.ts';

declare const jobs: JobClient;
declare const attempt: Attempt<null, typeof resize>;

const resize = defineJob({
  name: 'resize',
  input: v.object({ url: v.string() }),
  run: async () => ({ width: 1 }),
});
const input = { url: 'a' };
type View = JobView<{ width: number }>;

describe('children', () => {
  it('return their data to the parent', async () => {
    const children = await attempt.all('a', resize, [{ input }], { allowFailures: true });

    expectTypeOf(await attempt.call('b', resize, { input })).toEqualTypeOf<{ width: number }>();
    expectTypeOf(await children.results().toArray()).toEqualTypeOf<View[]>();
    expectTypeOf(children.failed).toBeNumber();
    expectTypeOf(attempt.submit('c', resize, { input })).toEqualTypeOf<Promise<void>>();
    await attempt.submit('d', resize, [{ input, key: 'a', startAt: new Date() }]);
  });

  it('need the input of their kind', async () => {
    // @ts-expect-error: the url is a string.
    await attempt.call('a', resize, { input: { url: 1 } });
    // @ts-expect-error: the url is missing.
    await attempt.submit('b', resize, [{ input: {} }]);
    // @ts-expect-error: the list holds requests, not inputs.
    await attempt.all('c', resize, [input]);
    // @ts-expect-error: call starts one child.
    await attempt.call('d', resize, [{ input }]);
  });
});

describe('jobs.submitMany', () => {
  it('needs a key and an input for each job', async () => {
    const result = await jobs.submitMany(resize, [{ key: 'a', input }]);

    expectTypeOf(result).toEqualTypeOf<{ readonly created: number }>();
    // @ts-expect-error: the key is missing.
    await jobs.submitMany(resize, [{ input }]);
    // @ts-expect-error: the url is a string.
    await jobs.submitMany(resize, [{ key: 'a', input: { url: 1 } }]);
  });
});

describe('jobs.wait', () => {
  it('needs a timeout, and returns a job that may not have ended', async () => {
    const job = await jobs.wait(resize, 'a', { timeout: seconds(10) });

    expectTypeOf(job).toEqualTypeOf<View>();
    // @ts-expect-error: only a job that has succeeded has data.
    void job.data;
    // @ts-expect-error: every wait needs a timeout.
    await jobs.wait(resize, 'a');
    // @ts-expect-error: a bare number has no unit.
    await jobs.wait(resize, 'a', { timeout: 10 });
  });
});

describe('jobs.list', () => {
  it('yields the jobs of one kind, and takes only known statuses', async () => {
    for await (const job of jobs.list(resize, { status: 'failed', group: 'ada' }))
      expectTypeOf(job).toEqualTypeOf<View>();
    expectTypeOf(await jobs.list(resize).toArray()).toEqualTypeOf<View[]>();
    // @ts-expect-error: no job has this status.
    jobs.list(resize, { status: 'done' });
  });
});
