import { describe, expectTypeOf, it } from 'vitest';
import * as z from 'zod';
import {
  type Attempt,
  days,
  declareJob,
  defineConfig,
  defineConsumer,
  defineJob,
  type Job,
  type JobClient,
  minutes,
} from '../../../lib/index.ts';

declare const jobs: JobClient;
declare function getOutput<Output>(job: Job<string, unknown, Output>): Output;

const input = z.object({ sellerId: z.string() });

const remind = defineJob({
  name: 'remind',
  input: z.object({ account: z.string(), due: z.iso.date().transform((text) => new Date(text)) }),
  group: { name: 'account', key: ({ due }) => due.toISOString(), onFailure: 'block' },
  limit: { rate: { count: 10, per: minutes(1) }, key: ({ account }) => account },
  notifications: { paid: z.string().transform(Number) },
  async run(job) {
    expectTypeOf(job.input.due).toEqualTypeOf<Date>();
    const paid = await job.waitFor('paid', { timeout: days(1) });
    if (paid === undefined) return job.retryLater({ after: minutes(5) });
    return { cents: paid.data };
  },
});

describe('the output of a job', () => {
  it('is what run returns, by itself or through complete', () => {
    const silent = defineJob({ name: 'a', input, run: async () => {} });
    const completed = defineJob({
      name: 'b',
      input,
      run: async (job) => job.complete({ output: { id: job.key } }),
    });

    expectTypeOf(getOutput(silent)).toBeVoid();
    expectTypeOf(getOutput(completed)).toEqualTypeOf<{ id: string }>();
    expectTypeOf(getOutput(remind)).toEqualTypeOf<{ cents: number }>();
  });

  it('is inferred for a job that starts itself', () => {
    const page = defineJob({
      name: 'page',
      input: z.object({ from: z.number() }),
      async run(job) {
        const { from } = job.input;
        if (from < 1000) await job.submit('next', page, { input: { from: from + 100 } });
        return { from };
      },
    });

    expectTypeOf(getOutput(page)).toEqualTypeOf<{ from: number }>();
  });

  it('needs a return type if the returned expression names the job', () => {
    const depth = defineJob({
      name: 'depth',
      input: z.number(),
      async run(job): Promise<number> {
        return job.input && 1 + (await job.call('child', depth, { input: job.input - 1 }));
      },
    });

    expectTypeOf(getOutput(depth)).toBeNumber();
  });

  it('must be JSON, and is no file', () => {
    // @ts-expect-error a Date
    defineJob({ name: 'a', input, run: async () => ({ paidAt: new Date() }) });
    // @ts-expect-error the output is passed as the file
    defineJob({ name: 'a', input, run: async (job) => job.complete({ file: { total: 1 } }) });
  });

  it('can be read only once the status is known', async () => {
    const job = await jobs.wait(remind, 'a', { timeout: days(1) });

    // @ts-expect-error it may not have succeeded
    job.output;
    if (job.status === 'succeeded') expectTypeOf(job.output).toEqualTypeOf<{ cents: number }>();
    if (!job.ended) expectTypeOf(job.status).toEqualTypeOf<'queued' | 'running' | 'waiting'>();
  });
});

describe('a caller', () => {
  it('passes what the schemas take', async () => {
    await jobs.submit(remind, { key: 'a', input: { account: 'A', due: '2026-01-01' } });
    await jobs.notify(remind, 'a', { name: 'paid', id: '1', data: '12' });
    // @ts-expect-error a misspelled notification
    await jobs.notify(remind, 'a', { name: 'payed', id: '1', data: '12' });
  });

  it('that is a job reaches only the jobs in its uses, and submits with steps', async () => {
    const job = {} as Attempt<null, typeof remind>;

    expectTypeOf(await job.jobs.get(remind, 'a')).toEqualTypeOf(await jobs.get(remind, 'a'));
    // @ts-expect-error it is not in uses
    await job.jobs.cancel(ping, 'a');
    // @ts-expect-error a submission must be a step
    job.jobs.submit;
  });
});

const ping = declareJob({
  name: 'ping',
  input: z.number(),
  output: z.object({ hops: z.number() }),
});

describe('a declared job', () => {
  it('lets two jobs use each other’s outputs', () => {
    const pong = defineJob({
      name: 'pong',
      input: z.number(),
      uses: [ping],
      run: async (job) => (await job.call('ping', ping, { input: job.input - 1 })).hops + 1,
    });
    const pingJob = defineJob(ping, {
      uses: [pong],
      run: async (job) => ({ hops: await job.call('pong', pong, { input: job.input }) }),
    });

    expectTypeOf(getOutput(pong)).toBeNumber();
    expectTypeOf(getOutput(pingJob)).toEqualTypeOf<{ hops: number }>();
    defineConfig({ jobs: [pingJob, pong] });
  });

  it('gives its readers no default, since an old output lacks the field', () => {
    const output = z.object({ cents: z.number(), tax: z.number().default(0) });
    const bill = declareJob({ name: 'bill', input, output });

    defineJob(bill, { run: async () => ({ cents: 500 }) });
    defineConsumer({
      name: 'books',
      events: bill,
      async handle({ type, data }) {
        if (type !== 'bill.succeeded') return;
        // @ts-expect-error the tax may be missing
        data.tax + 1;
        expectTypeOf(data.cents + (data.tax ?? 0)).toBeNumber();
      },
    });
  });

  it('gives its readers the output as it was stored, without a transform', () => {
    const output = z.iso.date().transform((text) => new Date(text));

    expectTypeOf(getOutput(declareJob({ name: 'due', input, output }))).toBeString();
  });

  it('can have the key of its file as its output', () => {
    defineJob(declareJob({ name: 'draft', input, output: z.object({ key: z.string() }) }), {
      async run(job) {
        const file = await job.writeFile('a', 'a', { contentType: 'text/plain' });
        return job.promote(file, (key) => job.complete({ output: { key } }));
      },
    });
  });

  it('has no output by default', () => {
    const mail = declareJob({ name: 'mail', input });

    defineJob(mail, { async run() {} });
    defineJob(mail, { run: async (job) => job.complete({}) });
    // @ts-expect-error no output was declared
    defineJob(mail, { run: async () => 1 });
  });

  it('needs code that fits it', () => {
    // @ts-expect-error another output than the declared one
    defineJob(ping, { run: async () => ({ hops: 'two' }) });
    // @ts-expect-error the group belongs in the declaration
    defineJob(ping, { group: () => 'a', run: async () => ({ hops: 1 }) });
    // @ts-expect-error the config needs the code
    defineConfig({ jobs: [ping] });
  });
});

it('refuses a setting that a job does not have', () => {
  // @ts-expect-error it is named limit
  defineJob({ name: 'a', input, throttle: { concurrency: 3 }, run: async () => {} });
});
