import * as v from 'valibot';
import { describe, expectTypeOf, it } from 'vitest';
import {
  type Debounced,
  type DebouncedJobView,
  declareJob,
  defineJob,
  type Job,
  type JobClient,
  type JobView,
  minutes,
  seconds,
} from '../../../lib/index.ts';

declare const jobs: JobClient;

const input = v.object({ id: v.pipe(v.number(), v.transform(String)), version: v.number() });
const waits = { quiet: seconds(30), maxWait: minutes(5) };
const request = { key: 'a', input: { id: 7, version: 1 } };

const plain = defineJob({ name: 'plain', input, run: async () => 7 });
const index = defineJob({
  name: 'index',
  input,
  debounce: { key: ({ id }) => id, version: ({ version }) => version, ...waits },
  run: async () => 7,
});

describe('the setting debounce', () => {
  it('needs a key that is a string, a version that is a number, and both durations', () => {
    const base = { name: 'index', input, run: async () => {} };
    // @ts-expect-error: a key is a string.
    defineJob({ ...base, debounce: { key: ({ version }) => version, ...waits } });
    // @ts-expect-error: a version is a number.
    defineJob({ ...base, debounce: { key: ({ id }) => id, version: ({ id }) => id, ...waits } });
    // @ts-expect-error: maxWait is required.
    defineJob({ ...base, debounce: { key: ({ id }) => id, quiet: seconds(30) } });
    // @ts-expect-error: a plain number has no unit.
    defineJob({ ...base, debounce: { key: ({ id }) => id, ...waits, quiet: 30 } });
    // @ts-expect-error: there is no such setting.
    defineJob({ ...base, debounce: { key: ({ id }) => id, ...waits, period: seconds(1) } });
  });
});

describe('the status superseded', () => {
  it('is in the view of a debounced job, from every method', async () => {
    type View = DebouncedJobView<number>;
    expectTypeOf(await jobs.get(index, 'a')).toEqualTypeOf<View | undefined>();
    expectTypeOf(await jobs.wait(index, 'a', { timeout: seconds(1) })).toEqualTypeOf<View>();
    expectTypeOf(await jobs.cancel(index, 'a')).toEqualTypeOf<View>();
    expectTypeOf(await jobs.retry(index, 'a')).toEqualTypeOf<View>();
    expectTypeOf(await jobs.list(index).toArray()).items.toEqualTypeOf<View>();
    const view = await jobs.submit(index, request);
    if (view.status === 'superseded') expectTypeOf(view.by).toEqualTypeOf<string>();
  });

  it('is in the view of a declaration, and of the job that adds its code', async () => {
    const declared = declareJob({
      name: 'index',
      input,
      debounce: { key: ({ id }) => id, ...waits },
    });
    const defined = defineJob(declared, { run: async () => {} });

    expectTypeOf(await jobs.cancel(declared, 'a')).toEqualTypeOf<DebouncedJobView<void>>();
    expectTypeOf(await jobs.cancel(defined, 'a')).toEqualTypeOf<DebouncedJobView<void>>();
  });

  it('is in the view if the job may be debounced', async () => {
    const debounce = Math.random() > 0.5 ? { key: () => 'all', ...waits } : undefined;
    const job = defineJob({
      name: 'index',
      input,
      ...(debounce && { debounce }),
      run: async () => 7,
    });

    expectTypeOf(await jobs.cancel(job, 'a')).toEqualTypeOf<DebouncedJobView<number>>();
    expectTypeOf(await jobs.cancel(debounce ? index : plain, 'a')).toEqualTypeOf<
      DebouncedJobView<number>
    >();
  });

  it('is not in the view of any other job, even inside a generic function', async () => {
    const defined = defineJob(declareJob({ name: 'plain', input }), { run: async () => {} });
    const cancel = <J extends Job>(job: J): Promise<JobView> => jobs.cancel<Job>(job, 'a');
    const retry = <Output>(job: Job<'a', null, Output>): Promise<JobView<Output>> =>
      jobs.retry(job, 'a');

    expectTypeOf(await jobs.cancel(plain, 'a')).toEqualTypeOf<JobView<number>>();
    expectTypeOf(await jobs.cancel(defined, 'a')).toEqualTypeOf<JobView<void>>();
    expectTypeOf(cancel).returns.resolves.toEqualTypeOf<JobView>();
    expectTypeOf(retry<number>).returns.resolves.toEqualTypeOf<JobView<number>>();
  });
});

describe('the types of defineJob and declareJob themselves', () => {
  it('describe a job that is not debounced', () => {
    expectTypeOf(plain).toExtend<ReturnType<typeof defineJob>>();
    expectTypeOf<ReturnType<typeof declareJob>>().not.toExtend<Debounced>();
  });
});

describe('a parent', () => {
  it("can submit a debounced job, but can't wait for it", () => {
    defineJob({
      name: 'parent',
      input: v.null(),
      uses: [index],
      async run(job) {
        await job.submit('submit', index, request);
        // @ts-expect-error: a debounced job may never run.
        await job.call('call', index, request);
        // @ts-expect-error: a debounced job may never run.
        await job.all('all', index, [request]);
      },
    });
  });
});
