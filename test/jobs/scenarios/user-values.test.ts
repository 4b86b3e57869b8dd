import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { done } from '../../../lib/batch/answers.ts';
import {
  createJobs,
  days,
  defineConsumer,
  defineJob,
  isFailure,
  type Job,
  type JobRequest,
  minutes,
  snapshotProjection,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createTestBackend } from '../../support/backend.ts';
import { getFile } from '../../support/job-file.ts';
import { define, findFailure, name, put, runJob, startQueue, text } from './user-values.ts';

/** Each of these hands a value to lanekeeper, and returns what refused it. */
const places: Record<string, (value: never) => Promise<unknown>> = {
  input: (input) =>
    createJobs(createTestBackend())
      .submit(define(), { key: 'a', input })
      .catch((error) => error),
  'corrected input': (input) =>
    createJobs(createTestBackend())
      .retry(define(), 'a', { input })
      .catch((error) => error),
  'input of a write that submits': (input) =>
    findFailure(async (job) => job.complete({ writes: [{ submit: define(), key: 'b', input }] })),
  'input of submitMany': (input) =>
    createJobs(createTestBackend())
      .submitMany(define(), [{ key: 'a', input }])
      .catch((error) => error),
  'input of a child': (input) =>
    findFailure((job) => job.submit('a', define(), { input }).then(() => {})),
  notification: (data) =>
    createJobs(createTestBackend())
      .notify(define(), 'a', { name, id: 'a', data })
      .catch((error) => error),
  data: (data) => findFailure(async () => data),
  step: (value) => findFailure((job) => job.step('a', () => value).then(() => {})),
  'progress note': async (note) =>
    (await runJob((job) => job.progress(note).then(() => {}))).skipped[0]?.failure,
  'write of a job': (fields) =>
    findFailure(async ({ complete }) => complete({ writes: [put(fields)] })),
  async 'write of a message'(fields) {
    await using local = await startQueue(async () => done({ writes: [put(fields)] }));
    await local.queue('a.fifo').send(1, { group: 'A' });
    await local.runUntilIdle();
    return local.telemetry('message-dead-lettered')[0]?.failure;
  },
  async message(body) {
    await using local = await startQueue(async () => {});
    return await local
      .queue('a.fifo')
      .send(body, { group: 'A' })
      .catch((error) => error);
  },
  async projection(fields) {
    const job = define();
    const key = { pk: 'a', sk: 'a' };
    const change = () => ({ kind: 'put', key, fields }) as const;
    const projections = [snapshotProjection({ name: 'list', events: job, table: 'own', change })];
    await using local = await startLocal({
      jobs: [job],
      consumers: [defineConsumer({ name: 'list', events: job, projections })],
    });
    await local.jobs.submit(job, { key: 'a', input: null });
    await local.runUntilIdle();
    return local.telemetry('message-dead-lettered')[0]?.failure;
  },
};

class Money {
  readonly #cents = 1;
  get cents() {
    return this.#cents;
  }
}

describe.each(Object.entries(places))('a value that would be lost as %s', (place, handOver) => {
  const isRow = /^(write|projection)/.test(place);
  // An error that a job or a step returns counts as thrown.
  const isReturned = ['data', 'step'].includes(place);

  it.each([
    ...(isReturned ? [] : [new Error('s3cret')]),
    new Map([['a', 's3cret']]),
    ...(isRow ? [] : [new Set(['s3cret'])]),
    new Response('s3cret'),
    new URL('https://example.com/s3cret'),
    new ArrayBuffer(1),
    new Date(0),
    new Money(),
  ])('is refused with its path and its class: %#', async (value) => {
    const failure = await handOver({ lines: [{ price: value }] } as never);

    expect(isFailure(failure) && failure.message).toContain(
      `.lines[0].price is an instance of ${value.constructor.name}`,
    );
    expect(JSON.stringify(failure)).not.toContain('s3cret');
  });
});

describe('JSON that DynamoDB’s own types can’t hold', () => {
  const nest = (depth: number): unknown => (depth === 0 ? 1 : { child: nest(depth - 1) });

  it.each<[string, unknown]>([
    ['half of an emoji', 'Thanks 😀'.slice(0, 8)],
    ['very small and very large numbers', [1e-200, 1e300, 1.7e23]],
    ['300 levels', nest(300)],
    ['an empty key and __proto__', JSON.parse('{"":1,"__proto__":{"a":1}}')],
  ])('passes through input, notification, step, progress and output: %s', async (_, value) => {
    const seen: unknown[] = [];
    let readProgress = async (): Promise<unknown> => undefined;
    const job = define(async (attempt) => {
      const notification = await attempt.waitFor(name, { timeout: days(1) });
      const saved = await attempt.step('a', () => attempt.input);
      await attempt.sleep('pause', minutes(5));
      await attempt.progress(saved);
      seen.push(notification?.data, await readProgress());
      return saved;
    });
    await using local = await startLocal({ jobs: [job] });
    readProgress = async () => Object(await local.jobs.get(job, 'a')).progress;

    await local.jobs.submit(job, { key: 'a', input: value });
    await local.jobs.notify(job, 'a', { name, id: 'a', data: value });
    await local.clock.advance(minutes(10));

    seen.push(Object(await local.jobs.get(job, 'a')).output, local.events(job)[0]?.data);
    expect(JSON.stringify(seen)).toBe(JSON.stringify(Array(4).fill(value)));
  });
});

describe('an array with undefined, as Promise.all returns it', () => {
  it.each<[string, unknown]>([
    ['functions that return nothing', [undefined, undefined]],
    ['a result of mysql2', [{ insertId: 1 }, undefined]],
    ['null and texts that could be taken for it', [[undefined, null], '\0', { a: '\0\0b' }, '']],
    ['a value that is stored in S3', { list: [undefined, 'a'.repeat(10_000)] }],
  ])('comes back from a step as it was, in every run: %s', async (_, value) => {
    const seen: unknown[] = [];
    await runJob(async (job) => {
      seen.push(await job.step('a', () => value));
      return job.generation === 1 ? job.retryLater({ after: minutes(1) }) : undefined;
    });

    expect(seen).toStrictEqual([value, value]);
  });
});

describe('a request that is changed after the call', () => {
  /** Reuses one object for two calls, as a loop may. */
  function callTwice<T>(call: (request: JobRequest<{ n: number }>) => Promise<T>) {
    const request = { key: '', input: { n: 0 } };
    const calls = ['b', 'c'].map((key) => {
      request.input.n += 1;
      return call(Object.assign(request, { key }));
    });
    return Promise.all(calls);
  }

  it('counts as it was passed to jobs.submit', async () => {
    const seen: string[] = [];
    const job: Job = define(async (attempt) => {
      seen.push(`${attempt.key} ${JSON.stringify(attempt.input)}`);
      return undefined;
    });
    await using local = await startLocal({ jobs: [job] });

    await callTwice((request) => local.jobs.submit(job, request));
    await local.runUntilIdle();

    expect(seen.sort()).toEqual(['b {"n":1}', 'c {"n":2}']);
  });
});

describe('a text from the user’s data', () => {
  it.each([
    'cus_N4x7',
    'scan.pdf',
    'eu:42',
    'Ada Lovelace',
    '../a#b\n',
    '請求書 😀.pdf',
    'ü'.repeat(500),
  ])('names a job, a group, a step, a wait, a notification and a file: %#', async (label) => {
    let runs = 0;
    const job = define(
      async (attempt) => {
        const large = await attempt.step(label, () => `${++runs}`.repeat(5_000));
        const result = await attempt.step(`${label}!`, () =>
          attempt.writeFile(label, 'hello', text),
        );
        await attempt.sleep(`${label}?`, minutes(5));
        const paid = await attempt.waitFor(name, { timeout: days(1), as: label });
        return attempt.complete({
          file: result,
          output: [large.length, paid?.id ?? null, attempt.groupId],
        });
      },
      { group: () => label },
    );
    await using local = await startLocal({ jobs: [job] });

    await local.jobs.submit(job, { key: label, input: null });
    await local.clock.advance(minutes(10));
    const notify = () => local.jobs.notify(job, label, { name, id: label, data: null });
    await notify();
    await notify();
    expect(local.telemetry('job-notified')).toHaveLength(1);
    await local.clock.advance(minutes(60));

    expect(runs).toBe(1);
    expect(local.events(job)).toMatchObject([
      { data: [5_000, label, label], job: { key: label, groupId: label }, file: { size: 5 } },
    ]);
    expect(await getFile(local.jobs, job, label)).toMatchObject({ size: 5 });
  });

  it('keeps the order of a group that SQS could not name', async () => {
    const keys: string[] = [];
    const job = defineJob({
      name: 'job',
      input: z.null(),
      group: () => 'Ada Lovelace',
      async run({ key, generation, retryLater }) {
        if (key === 'a' && generation === 1) return retryLater({ after: minutes(5) });
        keys.push(key);
        return undefined;
      },
    });
    await using local = await startLocal({ jobs: [job] });

    for (const key of ['a', 'b', 'c']) await local.jobs.submit(job, { key, input: null });
    await local.runUntilIdle();

    expect(keys).toEqual(['a', 'b', 'c']);
  });

  it('stays whole in a file if its chunks cut a character in half', async () => {
    const { view } = await runJob(async (job) => {
      const chunks = (async function* () {
        yield* 'a😀b'.split('');
      })();
      return job.complete({ file: await job.writeFile('a', chunks, text) });
    });

    expect(view).toMatchObject({ file: { size: Buffer.byteLength('a😀b') } });
  });
});

describe('a function of the input', () => {
  const input = z.object({ account: z.string().toLowerCase() });
  const getAccount = ({ account }: { account: string }) => account;

  it.each([{ group: getAccount }, { limit: { key: getAccount, concurrency: 1 } }])(
    'gets the output of the schema, so that one account runs one job at a time: %#',
    async (settings) => {
      const log: string[] = [];
      let work = async () => {};
      const job = defineJob({
        name: 'job',
        input: z.object({
          account: z.string().transform((account) => `${account.toLowerCase()} ü`),
        }),
        ...settings,
        async run() {
          log.push('start');
          await work();
          log.push('end');
        },
      });
      await using local = await startLocal({ jobs: [job] });
      work = () => local.clock.sleep(minutes(0.1));

      for (const account of ['AB12CD', 'ab12cd'])
        await local.jobs.submit(job, { key: account, input: { account } });
      await local.clock.advance(minutes(5));

      expect(log).toEqual(['start', 'end', 'start', 'end']);
    },
  );

  it('gets it for a corrected input too', async () => {
    const job = defineJob({
      name: 'job',
      input,
      group: getAccount,
      run: () => Promise.reject(new Error('no')),
    });
    await using local = await startLocal({ jobs: [job] });
    await local.jobs.submit(job, { key: 'a', input: { account: 'AB' } });
    await local.runUntilIdle();

    expect(await local.jobs.retry(job, 'a', { input: { account: 'Ab' } })).toMatchObject({
      ended: false,
    });
  });
});
