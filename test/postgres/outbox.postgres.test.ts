import { defineJob, defineQueue, hours, minutes, type Observer, seconds } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { startLocal } from 'lanekeeper/local';
import { createPostgres, postgresSchema } from 'lanekeeper/postgres';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { createShop, defineNotes, Note, textsOf, usePglite, writeEffect } from './support/shop.ts';

const { db, adapter } = usePglite();
const idle = { kind: 'idle' };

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

  it('rolls the transaction back if a call that was not awaited fails, also in a span', async () => {
    const instrument: Observer['instrument'] = async (_, run) => await run();
    const backend = { ...onAws(), observe: Object.assign(() => {}, { instrument }) };
    const postgres = createPostgres({ connect: () => adapter, targets: { audit: Note } }, backend);
    const { readEffects } = createShop(adapter);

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

  it("refuses a number that the queue's handler would get as a string", async () => {
    const targets = { stars: z.object({ count: z.number() }) };
    const postgres = createPostgres({ connect: () => adapter, targets }, onAws());

    const sending = postgres.transaction((tx) =>
      postgres.send(tx, 'stars', { group: 'sky', body: { count: 1e20 } }),
    );

    await expect(sending).rejects.toThrow(/is invalid: count: .*beyond 2\^53/);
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

it('sentTo refuses a misspelt target, and one whose handler takes the messages', async () => {
  const shop = createShop(adapter);
  await using local = await startLocal({ postgres: shop.postgres, queues: [defineNotes(shop)] });

  expect(() => local.sentTo('audits')).toThrow(
    /target "audits", which is not in .* The known targets are: .*audit/,
  );
  expect(() => local.sentTo('notes')).toThrow('leave the queue out of startLocal');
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

  it("is woken from the user's own transaction, without a call of wake", async () => {
    const { postgres } = createShop(adapter, { interval: hours(6) });
    const own = defineJob({
      name: 'own',
      input: z.null(),
      async run(): Promise<void> {
        await local.clock.sleep(seconds(10));
        await db.transaction((tx) =>
          postgres.send(tx, 'audit', { group: 'a', body: { text: 'a' } }),
        );
      },
    });
    await using local = await startLocal({ postgres, jobs: [own] });

    await local.jobs.submit(own, { key: 'a', input: null });
    await local.clock.advance(seconds(11));

    expect(textsOf(local.sentTo('audit'))).toEqual(['a']);
  });

  it('sends the messages of a producer without variables in its next run, and that producer warns once', async () => {
    const events: unknown[] = [];
    // Without findLocal, the backend acts like that of another process.
    const backend = Object.assign(onAws({ observe: (event) => events.push(event) }), {
      findLocal: undefined,
    });
    const api = createPostgres({ connect: () => adapter, targets: { audit: Note } }, backend);
    await using local = await startLocal({ postgres: createShop(adapter).postgres });

    for (const text of ['a', 'b'])
      await api.transaction((tx) => api.send(tx, 'audit', { group: 'ada', body: { text } }));
    await local.runUntilIdle();

    expect(textsOf(local.sentTo('audit'))).toEqual(['a', 'b']);
    expect(events).toMatchObject([
      { kind: 'relay-missing', reason: expect.stringMatching(/uses.*grantWake.*dev\.env/) },
    ]);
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

  it('blocks a whole target during its outage, and then sends everything in order', async () => {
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
    expect(local.telemetry('outbox-blocked')).toMatchObject([{ target: 'audit', groupId: 'ada' }]);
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

  it('ignores the blocks of an earlier test, whose clock was ahead', async () => {
    const shop = createShop(adapter);
    await db.exec("insert into lanekeeper.blocks values ('audit', '', '2026-02-01', 9, 'outage')");
    await using local = await startLocal({ postgres: shop.postgres });

    await shop.send('audit', 'ada', 'a');
    await local.clock.advance(seconds(1));

    expect(textsOf(local.sentTo('audit'))).toEqual(['a']);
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
      kind: 'timed-out',
      waiting: expect.arrayContaining([expect.stringContaining('"lanekeeper postgres sql"')]),
    });
    await db.exec(postgresSchema);

    expect(await local.runUntilIdle()).toEqual(idle);
  });
});

describe('the config', () => {
  it('refuses step and handleOnce without postgres in uses', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const notes = defineQueue({
      name: 'notes',
      schema: Note,
      // @ts-expect-error postgres is not in uses.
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
      {
        code: 'not-in-uses',
        reason: 'queue "notes" may not use postgres. Add it to the setting "uses"',
      },
    ]);
    expect(await local.jobs.get(book, 'a')).toMatchObject({ failure: { code: 'not-in-uses' } });
  });

  it('must have postgres if the test sends, or nothing is committed', async () => {
    const { postgres, readEffects } = createShop(adapter);
    await using _local = await startLocal({});

    const saving = postgres.transaction(async (tx) => {
      await writeEffect(tx, 'saved');
      await postgres.send(tx, 'audit', { group: 'ada', body: { text: 'a' } });
    });

    await expect(saving).rejects.toThrow(
      'Pass the result of createPostgres, as in startLocal({ postgres })',
    );
    expect(await readEffects()).toEqual([]);
  });

  it('must have the postgres that its definitions use', async () => {
    const queues = [defineNotes(createShop(adapter))];

    await expect(startLocal({ queues })).rejects.toThrow(
      /the setting "postgres", .* Add that setting to the config/,
    );
    const { postgres } = createShop(adapter);
    await expect(startLocal({ postgres, queues })).rejects.toThrow('Call createPostgres once');
  });

  it.each([
    ['missing', 'drop schema lanekeeper cascade', 'schema "lanekeeper" is missing'],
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
