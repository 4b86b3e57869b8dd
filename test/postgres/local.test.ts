import {
  days,
  defineConsumer,
  defineJob,
  defineQueue,
  fifoHandler,
  hours,
  minutes,
  permanent,
  seconds,
} from 'lanekeeper';
import { crashWorker, startLocal } from 'lanekeeper/local';
import { postgresSchema } from 'lanekeeper/postgres';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { createShop, Note, usePglite, writeEffect } from './support/shop.ts';

const { db, adapter } = usePglite();
const idle = { kind: 'idle' };
const textsOf = (messages: readonly { body: unknown }[]) =>
  messages.map(({ body }) => Object(body).text);

type Shop = ReturnType<typeof createShop<Parameters<Parameters<typeof db.transaction>[0]>[0]>>;

const defineNotes = ({ postgres }: Shop) =>
  defineQueue({
    name: 'notes',
    schema: Note,
    uses: [postgres],
    handle: postgres.handleOnce('notes', async ({ body }, { tx }) => {
      await writeEffect(tx, body.text);
    }),
  });

const Input = z.object({ customer: z.string(), text: z.string() });

describe('send', () => {
  it('delivers the messages of a committed transaction, and none of one that was rolled back', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    await using local = await startLocal({ postgres, queues: [defineNotes(shop)] });

    await shop.send('notes', 'ada', 'a', 'b');
    const failing = postgres.transaction(async (tx) => {
      await postgres.send(tx, 'notes', { group: 'ada', body: { text: 'rolled back' } });
      throw new Error('out of stock');
    });
    await expect(failing).rejects.toThrow('out of stock');
    await shop.send('notes', 'ada', 'c');

    expect(await local.runUntilIdle()).toEqual(idle);
    expect(await shop.readEffects()).toEqual(['a', 'b', 'c']);
  });

  it('keeps the order of calls that were not awaited, and commits only after them', async () => {
    const { postgres } = createShop(adapter);
    await using local = await startLocal({ postgres });

    await postgres.transaction(async (tx) => {
      const body = { text: '' };
      for (const text of ['a', 'b', 'c'])
        void postgres.send(tx, 'audit', { group: 'ada', body: Object.assign(body, { text }) });
    });
    await local.runUntilIdle();

    expect(textsOf(local.sentTo('audit'))).toEqual(['a', 'b', 'c']);
  });

  it('rolls the transaction back if a call that was not awaited fails', async () => {
    const { postgres, readEffects } = createShop(adapter);

    const saving = postgres.transaction(async (tx) => {
      void postgres.send(tx, 'audit', { group: '', body: { text: 'a' } });
      await writeEffect(tx, 'saved');
    });

    await expect(saving).rejects.toMatchObject({ code: 'group-id-invalid' });
    expect(await readEffects()).toEqual([]);
  });

  it.each([
    ['target-unknown', 'order', { text: '' }, /no target "order".*notes, audit/],
    ['body-invalid', 'audit', { text: 7 }, /for "audit" is invalid: text/],
    ['body-invalid', 'audit', { text: '', at: new Date(0) }, /body\.at/],
    ['body-too-large', 'audit', { text: 'x'.repeat(262_144) }, /at most 261120 bytes.*262155/],
  ])('refuses a bad message with %s', async (code, target, body, message) => {
    const { postgres } = createShop(adapter);

    const sending = postgres.transaction((tx) =>
      postgres.send(tx, target as 'audit', { group: 'ada', body: body as never }),
    );

    await expect(sending).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
  });

  it('delivers the largest body, and any text as group or body', async () => {
    const shop = createShop(adapter);
    await using local = await startLocal({ postgres: shop.postgres });
    const texts = ['x'.repeat(261_120 - 11), "\0 \uffff \ud800 訂單 🙂 ' \\ $1"];

    await shop.send('audit', 'Zoë \0 🙂', ...texts);

    expect(await local.runUntilIdle()).toEqual(idle);
    expect(textsOf(local.sentTo('audit'))).toEqual(texts);
  });
});

describe('the relay', () => {
  it('is woken by a commit, and then leaves the database alone until the next one', async () => {
    let statements = 0;
    const call: typeof adapter.call = (...args) => {
      statements += 1;
      return adapter.call(...args);
    };
    const shop = createShop({ ...adapter, call }, { interval: hours(6) });
    const { postgres } = shop;
    const commitLater = defineJob({
      name: 'commit-later',
      input: z.null(),
      async run(job): Promise<{ arrived: number; statements: number }> {
        await job.sleep('first', minutes(1));
        await job.step('commit', () => shop.send('audit', 'ada', 'a'));
        await job.sleep('second', seconds(3));
        const arrived = local.sentTo('audit').length;
        return { arrived, statements };
      },
    });
    await using local = await startLocal({ postgres, jobs: [commitLater] });

    await local.jobs.submit(commitLater, { key: 'a', input: null });
    await local.clock.advance(hours(5));

    const { output } = Object(await local.jobs.get(commitLater, 'a'));
    expect(output).toEqual({ arrived: 1, statements });
  });

  it('sends a message whose wake-up was dropped as a duplicate of the same second', async () => {
    const shop = createShop(adapter, { interval: hours(6) });
    const twice = defineJob({
      name: 'twice',
      input: z.null(),
      async run() {
        await local.clock.sleep(seconds(10));
        await shop.send('audit', 'ada', 'a');
        await local.clock.sleep(seconds(0.999));
        await shop.send('audit', 'ada', 'b');
      },
    });
    await using local = await startLocal({ postgres: shop.postgres, jobs: [twice] });

    await local.jobs.submit(twice, { key: 'a', input: null });
    await local.clock.advance(seconds(12));

    expect(textsOf(local.sentTo('audit'))).toEqual(['a', 'b']);
  });

  it("finds a message within its interval if the user's own transaction didn't wake it", async () => {
    const { postgres } = createShop(adapter);
    const forgetful = defineJob({
      name: 'forgetful',
      input: z.null(),
      async run(): Promise<number> {
        await local.clock.sleep(seconds(10));
        await db.transaction((tx) =>
          postgres.send(tx, 'audit', { group: 'a', body: { text: 'a' } }),
        );
        await local.clock.sleep(seconds(30));
        return local.sentTo('audit').length;
      },
    });
    await using local = await startLocal({ postgres, jobs: [forgetful] });

    await local.jobs.submit(forgetful, { key: 'a', input: null });
    await local.clock.advance(seconds(75));

    expect(await local.jobs.get(forgetful, 'a')).toMatchObject({ output: 0 });
    expect(textsOf(local.sentTo('audit'))).toEqual(['a']);
  });

  it.each(['before', 'after'] as const)('keeps the order if it crashes %s a send', async (when) => {
    const shop = createShop(adapter);
    await using local = await startLocal({ postgres: shop.postgres, queues: [defineNotes(shop)] });
    local.faults.crash({ at: 'publish', when, functionName: 'postgres', nth: 2 });

    await shop.send('notes', 'ada', 'a', 'b', 'c');
    await local.clock.advance(seconds(45));

    expect(local.triggeredFaults()).toHaveLength(1);
    expect(await shop.readEffects()).toEqual(['a', 'b', 'c']);
  });

  it('holds a whole target during its outage, and then sends everything in order', async () => {
    const shop = createShop(adapter);
    await using local = await startLocal({ postgres: shop.postgres });
    local.faults.outage('sqs', minutes(10));
    for (const group of ['ada', 'bob']) await shop.send('audit', group, `${group} 1`, `${group} 2`);

    expect(await local.runUntilIdle()).toEqual(idle);
    expect(textsOf(local.sentTo('audit')).toSorted()).toEqual(['ada 1', 'ada 2', 'bob 1', 'bob 2']);
  });

  it('retries a refused row after a second, and sends nothing of its group before that', async () => {
    const shop = createShop(adapter);
    await using local = await startLocal({ postgres: shop.postgres });
    await shop.send('audit', 'ada', 'a1', 'a2');
    await shop.send('audit', 'bob', 'b1');
    local.faults.rejectMessage();

    await local.clock.advance(seconds(0.9));
    expect(textsOf(local.sentTo('audit'))).toEqual(['b1']);
    await local.clock.advance(seconds(0.2));

    expect(textsOf(local.sentTo('audit'))).toEqual(['b1', 'a1', 'a2']);
    expect(local.telemetry('outbox-held')).toMatchObject([{ target: 'audit', groupId: 'ada' }]);
  });

  it('gives a quiet group its turn behind several busy ones', async () => {
    const shop = createShop(adapter);
    await using local = await startLocal({ postgres: shop.postgres });
    await db.exec(`insert into lanekeeper.outbox (id, target, group_id, body)
      select gen_random_uuid(), 'audit', 'busy-' || n / 600, json_build_object('text', n::text) from generate_series(0, 1799) n`);
    await shop.send('audit', 'quiet', 'quiet');

    await local.runUntilIdle();

    const sent = local.sentTo('audit');
    expect(textsOf(sent).indexOf('quiet')).toBeLessThanOrEqual(30);
    const numbers = textsOf(sent.filter(({ group }) => group === 'busy-1')).map(Number);
    expect(numbers).toEqual(Array.from({ length: 600 }, (_, index) => 600 + index));
  });

  it('runs in a container too', async () => {
    const shop = createShop(adapter, { runOn: 'container' });
    const config = { postgres: shop.postgres, queues: [defineNotes(shop)] };
    await using local = await startLocal({ ...config, runOn: 'container' });

    await shop.send('notes', 'ada', 'a', 'b');

    expect(await local.runUntilIdle()).toEqual(idle);
    expect(await shop.readEffects()).toEqual(['a', 'b']);
  });

  it('waits for a schema that is gone, and says how to apply it', async () => {
    const shop = createShop(adapter);
    await using local = await startLocal({ postgres: shop.postgres });
    await db.exec('drop schema lanekeeper cascade');

    const result = await local.runUntilIdle({ timeout: minutes(2) });
    expect(result).toEqual({
      kind: 'stuck',
      waiting: expect.arrayContaining([expect.stringContaining('"lanekeeper postgres sql"')]),
    });
    await db.exec(postgresSchema);

    expect(await local.runUntilIdle()).toEqual(idle);
  });
});

describe('submit', () => {
  const defineGrouped = (name: string, { postgres }: Shop) =>
    defineJob({
      name,
      input: Input,
      group: { name: 'customer', key: ({ customer }) => customer },
      limit: { concurrency: 1 },
      uses: [postgres],
      async run(job) {
        if (job.input.text === 'slow') await job.sleep('wait', hours(1));
        await postgres.step(job, 'write', (tx) => writeEffect(tx, job.input.text.slice(0, 10)));
      },
    });

  it('runs the jobs of a group in commit order, across kinds, waits and a large input', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const [open, close] = [defineGrouped('open', shop), defineGrouped('close', shop)];
    await using local = await startLocal({ postgres, jobs: [open, close] });

    const requests = [
      [open, 'slow'],
      [close, 'x'.repeat(300_000)],
      [open, 'last'],
    ] as const;
    for (const [index, [job, text]] of requests.entries())
      await postgres.transaction((tx) =>
        postgres.submit(tx, job, { key: `${index}`, input: { customer: 'Zoë', text } }),
      );
    await local.clock.advance(hours(2));

    expect(await shop.readEffects()).toEqual(['slow', 'xxxxxxxxxx', 'last']);
  });

  it('creates a job once if the relay crashes after submitting it', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const open = defineGrouped('open', shop);
    await using local = await startLocal({ postgres, jobs: [open] });
    local.faults.crash({ at: 'submit', when: 'after', functionName: 'postgres' });

    const input = { customer: 'ada', text: 'once' };
    await postgres.transaction((tx) => postgres.submit(tx, open, { key: 'a', input }));

    expect(await local.runUntilIdle()).toEqual(idle);
    expect(local.triggeredFaults()).toHaveLength(1);
    expect(await shop.readEffects()).toEqual(['once']);
  });

  it('holds only the group of a job whose key exists with another input', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const open = defineGrouped('open', shop);
    await using local = await startLocal({ postgres, jobs: [open] });

    await postgres.transaction(async (tx) => {
      const submit = (key: string, customer: string, text: string) =>
        postgres.submit(tx, open, { key, input: { customer, text } });
      await submit('a', 'ada', 'first');
      await submit('a', 'ada', 'conflict');
      for (let index = 0; index < 600; index++) await submit(`${index}`, 'ada', 'behind');
      await submit('b', 'bob', 'other');
    });
    const result = await local.runUntilIdle({ timeout: minutes(2) });

    expect(Object(result).waiting).toContainEqual(expect.stringContaining('job-key-conflict'));
    expect((await shop.readEffects()).toSorted()).toEqual(['first', 'other']);
    expect(local.telemetry('outbox-measured').at(-1)?.holds).toBe(1);
  });

  it('holds a job that is not deployed yet, and says so', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const open = defineGrouped('open', shop);
    const input = { customer: 'ada', text: 'late' };
    {
      await using before = await startLocal({ postgres });
      await postgres.transaction((tx) => postgres.submit(tx, open, { key: 'a', input }));
      const result = await before.runUntilIdle({ timeout: minutes(1) });
      expect(Object(result).waiting).toContainEqual(
        expect.stringContaining('"open" is not deployed'),
      );
    }

    await using after = await startLocal({ postgres, jobs: [open] });

    expect(await after.runUntilIdle()).toEqual(idle);
    expect(await shop.readEffects()).toEqual(['late']);
  });
});

describe('handleOnce', () => {
  it('has one effect for a message that SQS delivers twice', async () => {
    const shop = createShop(adapter);
    await using local = await startLocal({ postgres: shop.postgres, queues: [defineNotes(shop)] });
    local.faults.deliverTwice('notes.fifo');

    await shop.send('notes', 'ada', 'a');
    await local.runUntilIdle();

    expect(local.telemetry('message-done')).toHaveLength(2);
    expect(await shop.readEffects()).toEqual(['a']);
  });

  it('has one effect for a row that is relayed again after SQS has forgotten it', async () => {
    const shop = createShop(adapter);
    await using local = await startLocal({ postgres: shop.postgres, queues: [defineNotes(shop)] });
    await shop.send('notes', 'ada', 'a');
    await db.exec('create temporary table copy as select * from lanekeeper.outbox');
    await local.clock.advance(minutes(6));

    await db.exec('insert into lanekeeper.outbox select * from copy; drop table copy');
    await local.runUntilIdle();

    expect(new Set(local.telemetry('message-done').map(({ messageId }) => messageId)).size).toBe(2);
    expect(await shop.readEffects()).toEqual(['a']);
  });

  it('rolls back after an error, after retryLater, and when its time is up', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    let calls = 0;
    const notes = defineQueue({
      name: 'notes',
      schema: Note,
      uses: [postgres],
      handle: postgres.handleOnce('notes', async (_, { tx, retryLater, remaining }) => {
        await writeEffect(tx, `call ${++calls}`);
        await postgres.send(tx, 'audit', { group: 'ada', body: { text: `call ${calls}` } });
        if (calls === 1) throw new Error('first');
        if (calls === 2) return retryLater({ after: seconds(30) });
        if (calls === 3) await local.clock.sleep(seconds(remaining() / 1_000 + 0.1));
      }),
    });
    await using local = await startLocal({ postgres, queues: [notes] });

    await shop.send('notes', 'ada', 'a');

    expect(await local.runUntilIdle()).toEqual(idle);
    expect(await shop.readEffects()).toEqual(['call 4']);
    expect(textsOf(local.sentTo('audit'))).toEqual(['call 4']);
  });

  it.each([
    ['sql-error-ignored', 'select 1 / 0'],
    ['transaction-ended', 'rollback'],
  ])('fails the message with %s instead of losing its effect', async (code, statement) => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const notes = defineQueue({
      name: 'notes',
      schema: Note,
      uses: [postgres],
      handle: postgres.handleOnce('notes', async (_, { tx }) => {
        await writeEffect(tx, 'lost');
        await tx.query(statement).catch(() => {});
      }),
    });
    await using local = await startLocal({ postgres, queues: [notes] });

    await shop.send('notes', 'ada', 'a');
    await local.runUntilIdle();

    expect(local.queue(notes).deadLetters()).toMatchObject([{ code }]);
    expect(await shop.readEffects()).toEqual([]);
  });

  it('takes any text as an id, and works in a fifoHandler without a backend', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const handler = fifoHandler({
      schema: Note,
      handle: postgres.handleOnce(
        'notes',
        async ({ body }, { tx }) => void (await writeEffect(tx, `${body.text.length}`)),
        { id: ({ body }) => body.text },
      ),
    });
    await using local = await startLocal({ postgres, handlers: { 'notes.fifo': () => handler } });

    await shop.send('notes', 'ada', '\0', '\0', '\0'.repeat(1_024));
    await local.runUntilIdle();

    expect(await shop.readEffects()).toEqual(['1', '1024']);
  });

  it('commits SQL only for a job that succeeds, as a consumer of its event', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const pay = defineJob({
      name: 'pay',
      input: z.boolean(),
      async run(job) {
        if (!job.input) throw permanent('declined', 'the card was declined');
      },
    });
    const books = defineConsumer({
      name: 'books',
      events: pay,
      uses: [postgres],
      handle: postgres.handleOnce('books', async (event, { tx }) => {
        if (event.type === 'pay.succeeded') await writeEffect(tx, event.type);
      }),
    });
    await using local = await startLocal({ postgres, jobs: [pay], consumers: [books] });
    local.faults.crash({ at: 'commit', when: 'before', functionName: 'books' });

    await local.jobs.submit(pay, { key: 'a', input: true });
    await local.runUntilIdle();
    await local.jobs.submit(pay, { key: 'b', input: false });
    await local.runUntilIdle();

    expect(local.triggeredFaults()).toHaveLength(1);
    expect(await shop.readEffects()).toEqual(['pay.succeeded']);
  });

  it('deletes inbox rows and the generations of jobs after 36 days, but never a snapshot', async () => {
    const shop = createShop(adapter);
    await db.exec(`
      insert into lanekeeper.inbox values ('c', 'old', null, now() - interval '37 days'), ('c', 'new', null, now() - interval '35 days');
      insert into lanekeeper.versions values ('job', 'old', 1, now() - interval '37 days'), ('snapshot', 'kept', 1, now() - interval '9 years')`);
    await using local = await startLocal({ postgres: shop.postgres, queues: [defineNotes(shop)] });

    await shop.send('notes', 'ada', 'a');
    await local.runUntilIdle();

    const { rows } = await db.query(
      "select id from lanekeeper.inbox where consumer = 'c' union all select key from lanekeeper.versions",
    );
    expect(rows).toEqual([{ id: 'new' }, { id: 'kept' }]);
  });
});

it('advanceVersion accepts only a version above all earlier ones of its key', async () => {
  const { postgres } = createShop(adapter);
  const advance = (key: string, version: number) =>
    postgres.transaction((tx) => postgres.advanceVersion(tx, key, version));

  const results = [];
  for (const version of [2, 1, 2, 3]) results.push(await advance('order \0 7', version));

  expect(results).toEqual([true, false, false, true]);
  expect(await advance('order 8', 0)).toBe(true);
  await expect(advance('order 8', 1.5)).rejects.toMatchObject({ code: 'version-invalid' });
});

describe('step', () => {
  it('returns the stored value after a crash between the commit and the save of the step', async () => {
    const { postgres, readEffects } = createShop(adapter);
    const book = defineJob({
      name: 'book',
      input: z.null(),
      uses: [postgres],
      run: (job) =>
        postgres.step(job, 'a \0 name', async (tx) => ({
          number: await writeEffect(tx, 'booked'),
          text: '\0',
        })),
    });
    await using local = await startLocal({ postgres, jobs: [book] });
    local.faults.crash({ at: 'save', when: 'before' });

    await local.jobs.submit(book, { key: 'a', input: null });
    await local.runUntilIdle();

    const output = { number: 1, text: '\0' };
    expect(await local.jobs.get(book, 'a')).toMatchObject({ generation: 2, output });
    expect(await readEffects()).toEqual(['booked']);
  });

  it('rolls back the SQL of a worker that crashes inside it', async () => {
    const { postgres, readEffects } = createShop(adapter);
    const book = defineJob({
      name: 'book',
      input: z.null(),
      uses: [postgres],
      run: (job) =>
        postgres.step(job, 'book', async (tx) => {
          await writeEffect(tx, `generation ${job.generation}`);
          if (job.generation === 1) await crashWorker(job);
        }),
    });
    await using local = await startLocal({ postgres, jobs: [book] });

    await local.jobs.submit(book, { key: 'a', input: null });

    expect(await local.runUntilIdle()).toEqual(idle);
    expect(await readEffects()).toEqual(['generation 2']);
  });

  it('rolls back if its value can not be saved', async () => {
    const { postgres, readEffects } = createShop(adapter);
    const book = defineJob({
      name: 'book',
      input: z.null(),
      uses: [postgres],
      run: (job) =>
        postgres.step(job, 'book', async (tx) => BigInt(await writeEffect(tx, 'a')) as never),
    });
    await using local = await startLocal({ postgres, jobs: [book] });

    await local.jobs.submit(book, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(await local.jobs.get(book, 'a')).toMatchObject({ failure: { code: 'step-not-json' } });
    expect(await readEffects()).toEqual([]);
  });

  it('runs once beside parallel steps, children, a wait and a retry by an operator', async () => {
    const { postgres, readEffects } = createShop(adapter);
    const line = defineJob({
      name: 'line',
      input: z.string(),
      uses: [postgres],
      run: (job) => postgres.step(job, 'write', (tx) => writeEffect(tx, job.input)),
    });
    let isFixed = false;
    const invoice = defineJob({
      name: 'invoice',
      input: z.null(),
      uses: [postgres, line],
      async run(job) {
        const write = (text: string) => postgres.step(job, text, (tx) => writeEffect(tx, text));
        await Promise.all([write('a'), write('b')]);
        await job.sleep('wait', hours(1));
        await postgres.step(job, 'submit', (tx) =>
          postgres.submit(tx, line, { key: 'd', input: 'd' }),
        );
        await job.call('child', line, { key: 'c', input: 'c' });
        if (!isFixed) throw permanent('broken', 'not yet');
        await write('e');
      },
    });
    await using local = await startLocal({ postgres, jobs: [invoice, line] });

    await local.jobs.submit(invoice, { key: 'a', input: null });
    await local.clock.advance(hours(2));
    isFixed = true;
    await local.jobs.retry(invoice, 'a');
    await local.runUntilIdle();

    expect((await readEffects()).toSorted()).toEqual(['a', 'b', 'c', 'd', 'e']);
  });

  it('runs again for a new job with the key of one that has expired', async () => {
    const { postgres, readEffects } = createShop(adapter);
    const book = defineJob({
      name: 'book',
      input: z.null(),
      retention: days(1),
      uses: [postgres],
      run: (job) => postgres.step(job, 'book', (tx) => writeEffect(tx, 'booked')),
    });
    await using local = await startLocal({ postgres, jobs: [book] });

    for (const _ of [1, 2]) {
      await local.jobs.submit(book, { key: 'a', input: null });
      await local.clock.advance(days(5));
    }

    expect(await readEffects()).toEqual(['booked', 'booked']);
  });
});

describe('the config', () => {
  it('refuses step and handleOnce without postgres in uses', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const notes = defineQueue({
      name: 'notes',
      schema: Note,
      handle: postgres.handleOnce('n', async () => {}),
    });
    const book = defineJob({
      name: 'book',
      input: z.null(),
      // @ts-expect-error postgres is not in uses.
      run: (job) => postgres.step(job, 'book', async () => {}),
    });
    await using local = await startLocal({ postgres, jobs: [book], queues: [notes] });

    await shop.send('notes', 'ada', 'a');
    await local.jobs.submit(book, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(local.queue(notes).deadLetters()).toMatchObject([
      { code: 'not-in-uses', reason: 'queue "notes" may not use postgres. Add it to uses' },
    ]);
    expect(await local.jobs.get(book, 'a')).toMatchObject({ failure: { code: 'not-in-uses' } });
  });

  it('must have the postgres that its definitions use', async () => {
    const queues = [defineNotes(createShop(adapter))];

    await expect(startLocal({ queues })).rejects.toThrow('Add postgres to the config');
    const { postgres } = createShop(adapter);
    await expect(startLocal({ postgres, queues })).rejects.toThrow('Call createPostgres once');
  });

  it.each([
    ['missing', 'drop schema lanekeeper cascade', 'lacks the schema "lanekeeper"'],
    [
      'older',
      "create or replace function lanekeeper.version(request text) returns text language sql as $$ select '0' $$",
      'has version 0, but this code needs 1',
    ],
  ])('does not start with a schema that is %s', async (_, statement, sentence) => {
    await db.exec(statement);

    await expect(startLocal({ postgres: createShop(adapter).postgres })).rejects.toThrow(sentence);
  });

  it('keeps all rows when the schema is applied again', async () => {
    const shop = createShop(adapter);
    await shop.send('audit', 'ada', 'a');

    await db.exec(postgresSchema);
    await shop.send('audit', 'ada', 'b');
    await using local = await startLocal({ postgres: shop.postgres });
    await local.runUntilIdle();

    expect(textsOf(local.sentTo('audit'))).toEqual(['a', 'b']);
  });
});
