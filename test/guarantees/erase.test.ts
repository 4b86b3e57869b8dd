import {
  type Duration,
  days,
  defineConsumer,
  defineJob,
  hours,
  type Job,
  type JobClient,
  minutes,
  permanent,
  seconds,
} from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { assert, describe, expect, it } from 'vitest';
import * as z from 'zod';
import { plainText } from '../support/orders.ts';

const request = { key: 'a', input: 'text' };

const render = defineJob({
  name: 'render',
  input: z.string(),
  async run(job) {
    const write = (name: string) => job.writeFile(name, job.input, plainText);
    return job.complete({ files: { page: await write('page'), preview: await write('preview') } });
  },
});

const book = defineJob({
  name: 'book',
  input: z.string(),
  uses: [render],
  async run(job) {
    await job.call('render', render, request);
    await job.sleep('pause', minutes(10));
    if (job.input === 'fail') throw permanent('no-paper', 'there is no paper');
  },
});

/** Erases the job `render a` at each event. Nothing but waiting can save its message. */
const defineTidy = (events: Job, uses: readonly Job[], erased: Job = render) =>
  defineConsumer({
    name: 'tidy',
    events,
    uses,
    retry: { maxAttempts: 1, maxUnavailable: seconds(1) },
    handle: async (_, { jobs }) => void jobs.erase(erased, 'a'),
  });

async function countObjects({ backend }: LocalEnvironment): Promise<number> {
  let count = 0;
  for await (const _ of backend.bucket.list('')) count += 1;
  return count;
}

async function readTable({ backend }: LocalEnvironment, table: string): Promise<string> {
  return JSON.stringify(await Array.fromAsync(backend.store.scan(table)));
}

describe('jobs.erase', () => {
  it('removes the data at once, and the files and a large input after a day', async () => {
    await using local = await startLocal({ jobs: [render] });
    await local.jobs.submit(render, { key: 'a', input: 'x'.repeat(20_000) });
    await local.clock.advance(minutes(5));

    await local.jobs.erase(render, 'a');
    const erased = await local.jobs.get(render, 'a');
    await local.clock.advance(hours(23));
    await local.jobs.erase(render, 'a');

    expect(erased).toMatchObject({ status: 'erased', finalStatus: 'succeeded' });
    expect(await local.jobs.get(render, 'a')).toEqual(erased);
    expect(await countObjects(local)).toBe(3);
    await local.clock.advance(hours(3));
    expect(await countObjects(local)).toBe(0);
    expect(await local.jobs.submit(render, request)).toMatchObject({ created: false });
  });

  it('does nothing to a missing job, and refuses an unfinished one', async () => {
    await using local = await startLocal({ jobs: [render] });

    await local.jobs.erase(render, 'a');
    await local.jobs.submit(render, { ...request, startAt: new Date('2026-02-01') });

    await expect(local.jobs.erase(render, 'a')).rejects.toMatchObject({ code: 'job-unfinished' });
  });

  it('works right after a cancel', async () => {
    await using local = await startLocal({ jobs: [render] });
    await local.jobs.submit(render, { ...request, startAt: new Date('2026-02-01') });

    await local.jobs.cancel(render, 'a');
    await local.jobs.erase(render, 'a');

    expect(local.events(render)).toMatchObject([{ type: 'render.cancelled' }]);
    expect(await local.jobs.get(render, 'a')).toMatchObject({ status: 'erased' });
  });

  it('refuses a key that is no text, instead of finding no job', async () => {
    await using local = await startLocal({ jobs: [render] });

    const erasing = local.jobs.erase(render, request as never);

    await expect(erasing).rejects.toMatchObject({ code: 'job-key-invalid' });
  });

  it('lets a consumer wait until its own event is marked as published', async () => {
    const consumers = [defineTidy(render, [render])];
    await using local = await startLocal({ jobs: [render], consumers });
    local.faults.crash({ at: 'publish', when: 'after', times: 3 });

    await local.jobs.submit(render, request);
    await local.runUntilIdle();

    const codes = local.telemetry('message-failed').map(({ failure }) => failure.code);
    expect(codes).toContain('events-unpublished');
    expect(local.telemetry('message-dead-lettered')).toEqual([]);
    expect(await local.jobs.get(render, 'a')).toMatchObject({ status: 'erased' });
  });

  it('first cancels a failed job that keeps notifications, so that consumers can refund them', async () => {
    const order = defineJob({
      name: 'order',
      input: z.string(),
      notifications: { paid: z.number() },
      retry: { maxAttempts: 1 },
      async run(job) {
        await job.sleep('pause', minutes(1));
        throw new Error('a bug');
      },
    });
    const consumers = [defineTidy(order, [order], order)];
    await using local = await startLocal({ jobs: [order], consumers });

    await local.jobs.submit(order, request);
    await local.jobs.notify(order, 'a', { name: 'paid', id: 'payment', data: 5 });
    await local.clock.advance(minutes(10));

    expect(local.events(order)).toMatchObject([
      { type: 'order.failed' },
      { type: 'order.cancelled' },
    ]);
    expect(await local.jobs.get(order, 'a')).toMatchObject({
      status: 'erased',
      unread: [{ id: 'payment', data: null }],
    });
  });
});

describe('erasing a job by its event', () => {
  /** Fails in its first `failures` runs. */
  const defineFlaky = (failures: number, settings: { retention?: Duration } = {}) => {
    let runs = 0;
    return defineJob({
      name: 'flaky',
      input: z.string(),
      notifications: { paid: z.number() },
      retry: { maxAttempts: 1 },
      ...settings,
      async run() {
        runs += 1;
        if (runs <= failures) throw new Error('a bug');
      },
    });
  };

  function getFirstEventJob(local: LocalEnvironment, job: Job) {
    const [event] = local.events(job);
    assert(event);
    return event.job;
  }

  async function runFirst(local: LocalEnvironment, job: ReturnType<typeof defineFlaky>) {
    await local.jobs.submit(job, request);
    await local.runUntilIdle();
    return getFirstEventJob(local, job);
  }

  it.each([
    ['is unchanged', async () => {}],
    ['was cancelled', (jobs: JobClient, job: Job) => jobs.cancel(job, 'a')],
    [
      'keeps a notification',
      (jobs: JobClient, job: ReturnType<typeof defineFlaky>) =>
        jobs.notify(job, 'a', { name: 'paid', id: 'payment', data: 5 }),
    ],
  ])('erases a failed job that %s', async (_, change) => {
    const flaky = defineFlaky(1);
    await using local = await startLocal({ jobs: [flaky] });
    const failed = await runFirst(local, flaky);
    await change(local.jobs, flaky);

    await local.jobs.erase(flaky, failed);

    expect(await local.jobs.get(flaky, 'a')).toMatchObject({ status: 'erased' });
  });

  it.each([
    ['succeeded', 1],
    ['failed', 2],
  ])('spares a job that was retried, before and after it has %s', async (status, failures) => {
    const flaky = defineFlaky(failures);
    await using local = await startLocal({ jobs: [flaky] });
    const failed = await runFirst(local, flaky);

    await local.jobs.retry(flaky, 'a');
    await local.jobs.erase(flaky, failed);
    await local.runUntilIdle();
    await local.jobs.erase(flaky, failed);

    expect(await local.jobs.get(flaky, 'a')).toMatchObject({ status });
  });

  it('spares a child that was cancelled before it ever ran, and is retried', async () => {
    const order = defineJob({
      name: 'order',
      input: z.string(),
      uses: [render],
      run: async (job) =>
        void (await job.call('render', render, { ...request, startAt: new Date('2026-02-01') })),
    });
    await using local = await startLocal({ jobs: [order, render] });
    await local.jobs.submit(order, request);
    await local.clock.advance(minutes(1));
    await local.jobs.cancel(render, 'a');
    await local.clock.advance(minutes(1));
    await local.jobs.retry(render, 'a', { force: true });

    await local.jobs.erase(render, getFirstEventJob(local, render));

    expect(await local.jobs.get(render, 'a')).toMatchObject({ generation: 0, ended: false });
  });

  it('spares a new job that has got the key after the retention', async () => {
    const flaky = defineFlaky(0, { retention: days(1) });
    await using local = await startLocal({ jobs: [flaky] });
    const old = await runFirst(local, flaky);
    await local.clock.advance(days(3));
    await runFirst(local, flaky);

    await local.jobs.erase(flaky, old);

    expect(local.events(flaky)).toHaveLength(2);
    expect(await local.jobs.get(flaky, 'a')).toMatchObject({ status: 'succeeded' });
  });

  it("refuses another job's event, a whole event and a view, instead of doing nothing", async () => {
    const flaky = defineFlaky(0);
    await using local = await startLocal({ jobs: [flaky, render] });
    const ofFlaky = await runFirst(local, flaky);

    for (const erasing of [
      () => local.jobs.erase(render, ofFlaky),
      () => local.jobs.erase(flaky, local.events(flaky)[0] as never),
      async () => local.jobs.erase(flaky, (await local.jobs.get(flaky, 'a')) as never),
    ])
      await expect(erasing()).rejects.toThrow(
        "In a consumer, pass event.job unchanged. Elsewhere, pass the job's key",
      );
  });
});

describe('erasing a child', () => {
  it('is refused while its parent is unfinished or can be retried', async () => {
    await using local = await startLocal({ jobs: [render, book] });
    const erase = () => local.jobs.erase(render, 'a').catch(({ code }) => code);
    await local.jobs.submit(book, { key: 'a', input: 'fail' });

    await local.clock.advance(minutes(5));
    expect(await erase()).toBe('job-needed-by-parent');
    await local.clock.advance(minutes(10));
    expect(await erase()).toBe('job-needed-by-parent');
    await local.jobs.cancel(book, 'a');
    expect(await erase()).toBeUndefined();
  });

  it.each([
    ['works once the parent has succeeded', [render, book], 'erased', []],
    ['needs the parent in uses, as on AWS', [render], 'succeeded', ['not-in-uses']],
  ])('%s', async (_, uses, status, codes) => {
    const consumers = [defineTidy(book, uses)];
    await using local = await startLocal({ jobs: [render, book], consumers });

    await local.jobs.submit(book, request);
    await local.clock.advance(minutes(15));

    const deadLetters = local.telemetry('message-dead-lettered');
    expect(deadLetters.map(({ failure }) => failure.code)).toEqual(codes);
    expect(await local.jobs.get(render, 'a')).toMatchObject({ status });
  });
});

describe("a child's output in its parent", () => {
  const lookUp = defineJob({
    name: 'look-up',
    input: z.number(),
    async run({ input }) {
      if (input === 0) throw permanent('unknown', 'nobody lives in Secret Street');
      return { address: 'Secret Street'.repeat(input) };
    },
  });
  const letter = defineJob({
    name: 'letter',
    input: z.number(),
    uses: [lookUp],
    retention: days(3),
    async run(job) {
      const { input } = job;
      await job.call('look', lookUp, { key: 'called', input }).catch(() => {});
      await job.all('all', lookUp, [{ key: 'listed', input }], { allowFailures: true });
      await job.step('print', () => 'printed');
    },
  });

  async function runLetter(input: number): Promise<LocalEnvironment> {
    const local = await startLocal({ jobs: [letter, lookUp] });
    await local.jobs.submit(letter, { key: 'a', input });
    await local.runUntilIdle();
    return local;
  }

  it.each([
    ['is small', 1, 'missing', { succeeded: 1, failed: 0 }],
    ['is in S3', 1_000, 'missing', { succeeded: 1, failed: 0 }],
    ['is an error', 0, 'failed', { succeeded: 0, failed: 1 }],
  ])('leaves with the child if it %s, and other steps stay', async (_, input, kind, counts) => {
    await using local = await runLetter(input);

    for (const key of ['called', 'listed', 'called']) await local.jobs.erase(lookUp, key);
    await local.runUntilIdle();

    expect(await local.jobs.readStep(letter, 'a', 'look')).toMatchObject({ kind });
    expect(await local.jobs.readStep(letter, 'a', 'all')).toMatchObject({ value: counts });
    expect(await local.jobs.readStep(letter, 'a', 'print')).toMatchObject({ value: 'printed' });
    expect(await readTable(local, 'jobs')).not.toContain('Secret');
    expect(await countObjects(local)).toBe(0);
  });

  it.each(['save', 'submit'] as const)(
    'leaves in a second call if the first crashes at its write "%s"',
    async (at) => {
      const tidy = defineConsumer({
        name: 'tidy',
        events: render,
        uses: [letter, lookUp],
        handle: (_, { jobs }) => jobs.erase(lookUp, 'called'),
      });
      await using local = await startLocal({ jobs: [letter, lookUp, render], consumers: [tidy] });
      await local.jobs.submit(letter, { key: 'a', input: 1 });
      await local.runUntilIdle();
      await local.jobs.submit(render, request);
      local.faults.crash({ at, when: 'before' });

      await local.runUntilIdle();

      expect(await local.jobs.get(lookUp, 'called')).toMatchObject({ status: 'erased' });
      expect(await local.jobs.readStep(letter, 'a', 'look')).toEqual({ kind: 'missing' });
    },
  );

  it("leaves without restarting the parent's retention", async () => {
    await using local = await runLetter(1);
    await local.clock.advance(days(2));

    await local.jobs.erase(lookUp, 'called');
    await local.clock.advance(hours(26));

    expect(await local.jobs.get(letter, 'a')).toBeUndefined();
  });

  it('stays out of a parent that was erased first', async () => {
    await using local = await runLetter(1);

    await local.jobs.erase(letter, 'a');
    await local.jobs.erase(lookUp, 'called');

    expect(await readTable(local, 'jobs')).not.toContain('step#');
  });
});

describe("a job's error messages", () => {
  const mail = defineJob({
    name: 'mail',
    input: z.string(),
    async run({ input, generation }) {
      if (generation === 1) throw new Error(`no such address: ${input}`);
    },
  });

  it.each([
    ['immediately', 0],
    ['although the first deletion crashes', 1],
  ])('are deleted %s, and those of other jobs stay', async (_, crashes) => {
    await using local = await startLocal({ jobs: [mail] });
    for (const key of ['ada@', 'bob@']) await local.jobs.submit(mail, { key, input: key });
    await local.runUntilIdle();
    expect(await readTable(local, 'messages')).toContain('ada@');

    await local.jobs.erase(mail, 'ada@');
    if (crashes > 0) local.faults.crash({ at: 'commit', when: 'before' });
    await local.runUntilIdle();

    expect(await readTable(local, 'messages')).not.toContain('ada@');
    expect(await readTable(local, 'messages')).toContain('bob@');
  });

  it('are deleted a day later if a slow worker saves one after the erasure', async () => {
    await using local = await startLocal({ jobs: [mail] });
    await local.jobs.submit(mail, { key: 'a', input: 'ada@' });
    await local.runUntilIdle();
    const [fields] = await Array.fromAsync(local.backend.store.scan('messages'));
    assert(fields);
    await local.jobs.erase(mail, 'a');
    await local.runUntilIdle();

    const key = { pk: String(fields['pk']), sk: String(fields['sk']) };
    await local.backend.store.commit([{ table: 'messages', key, when: [], kind: 'put', fields }]);
    expect(await readTable(local, 'messages')).toContain('ada@');
    await local.clock.advance(hours(25));

    expect(await readTable(local, 'messages')).not.toContain('ada@');
  });
});
