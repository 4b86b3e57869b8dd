// Advice on rows that the guides give in a sentence. Each test follows it, and also shows what happens otherwise.

import { readFileSync } from 'node:fs';
import { runInThisContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  defineConsumer,
  defineJob,
  defineQueue,
  defineTable,
  minutes,
  permanent,
  type Queue,
  type Schema,
  seconds,
  type Table,
} from '../../../lib/index.ts';
import { replayEvents } from '../../../lib/jobs/outbox/replay.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { type Edit, loadExample } from './examples.ts';

const key = { id: 'ada' };
const group = { group: 'ada' };
const Key = z.object({ id: z.string() });

const startWith = (table: Table) =>
  startLocal({
    jobs: [defineJob({ name: 'owner', input: z.null(), uses: [table], async run() {} })],
  });

describe.each(['replayed', 'redriven'])('an event that is %s after a newer one', (how) => {
  const plans = defineTable({
    name: 'plans',
    item: Key.extend({ plan: z.string(), at: z.number() }),
    partitionKey: 'id',
  });
  const choose = defineJob({ name: 'choose', input: z.null(), group: () => 'ada', async run() {} });

  it.each([
    ['is skipped by its time', true, 'new'],
    ['otherwise overwrites it', false, 'old'],
  ])('%s', async (_, skipsLate, plan) => {
    let isFixed = false;
    const latest = defineConsumer({
      name: 'latest',
      events: choose,
      uses: [plans],
      async handle({ job, time: at }, { tables, done }) {
        if (job.key === 'old' && !isFixed) throw permanent('bug', 'a bug');
        const row = await tables.get(plans, key);
        if (skipsLate && row && row.at > at) return;
        return done({ writes: [{ update: plans, key, set: { plan: job.key, at } }] });
      },
    });
    await using local = await startLocal({ jobs: [choose], consumers: [latest] });
    for (const jobKey of ['old', 'new']) {
      await local.jobs.submit(choose, { key: jobKey, input: null });
      await local.clock.advance(seconds(10));
    }

    isFixed = true;
    await Promise.all([
      how === 'replayed' ? replayEvents(local.backend, group, {}) : local.queue(latest).redrive(),
      local.clock.advance(minutes(1)),
    ]);

    expect(await local.tables.get(plans, key)).toMatchObject({ plan });
  });
});

describe("the schema for an index's key", () => {
  const item = Key.extend({ team: z.string().min(1).optional() });
  const users = defineTable({ name: 'users', item, partitionKey: 'id' });

  it.each([null as never, ''])('refuses %j, and `remove` clears the key', async (team) => {
    await using local = await startWith(users);
    const { commit } = local.tables;
    const refusal = { code: 'item-invalid' };
    await commit([{ put: users, item: { ...key, team: 'red' } }]);

    await expect(commit([{ put: users, item: { ...key, team } }])).rejects.toMatchObject(refusal);
    await expect(commit([{ update: users, key, set: { team } }])).rejects.toMatchObject(refusal);
    await commit([{ update: users, key, remove: ['team'] }]);

    expect(local.row('users', key)).toEqual(key);
  });
});

describe("a copy of an outbox's message", () => {
  const page = readFileSync('docs/guides/use-postgresql.md', 'utf8');
  const byAttribute = runInThisContext(`({ ${/inbox: .*outbox-id[^`]+/.exec(page)} })`).inbox;
  const byBody = { id: ({ body }: { body: typeof key }) => body.id };
  const notification = {
    Type: 'Notification',
    Message: JSON.stringify(key),
    MessageAttributes: { 'outbox-id': { Type: 'String', Value: 'row-1' } },
  };

  it.each([
    ['is skipped by outbox-id with raw delivery', byAttribute, true, 1],
    ['is not skipped by outbox-id without raw delivery', byAttribute, false, 2],
    ['is skipped by an id in the body without raw delivery', byBody, false, 1],
  ])('%s', async (_, inbox, isRaw, runs) => {
    const billing = defineQueue({
      name: 'billing',
      schema: Key,
      ...(!isRaw && { unwrap: 'sns' }),
      inbox,
      async handle() {},
    });
    await using local = await startLocal({ queues: [billing] });
    const queue = local.queue<unknown>(billing);
    const send = () =>
      isRaw
        ? queue.send(key, { ...group, attributes: { 'outbox-id': 'row-1' } })
        : queue.send(notification, group);

    await send();
    await send();
    await local.runUntilIdle();

    expect(local.telemetry('message-done')).toHaveLength(runs);
  });
});

describe("a repeated put with `when: 'absent'`", () => {
  it.each([
    ['succeeds if it reads the row first', '$&', []],
    ['otherwise fails its message', '', [{ code: 'condition-failed' }]],
  ])('%s', async (_, read, deadLetters) => {
    const edits: Edit[] = [[/if \(await tables\.get\(accounts.*/, read]];
    const { signUps } = loadExample<{ signUps: Queue }>('ledger.ts', { edits });
    await using local = await startLocal({ queues: [signUps] });
    const customer = { customerId: 'c-1', name: 'Ada' };

    await local.queue(signUps).send(customer, group);
    await local.queue(signUps).send(customer, group);
    await local.runUntilIdle();

    expect(local.queue(signUps).deadLetters()).toMatchObject(deadLetters);
  });
});

describe('a list that may be missing', () => {
  const item = Key.extend({ tags: z.array(z.string()).optional(), version: z.int().default(0) });
  const posts = defineTable({ name: 'posts', item, partitionKey: 'id' });

  it.each([[['a']], [undefined]])("can't be compared with %j", async (tags) => {
    await using local = await startWith(posts);

    const commit = local.tables.commit([
      { check: posts, key, when: { tags: { eq: tags as never } } },
    ]);

    await expect(commit).rejects.toMatchObject({ code: 'write-invalid' });
  });

  it('keeps the changes of two jobs that check a version', async () => {
    const tag = defineJob({
      name: 'tag',
      input: z.null(),
      uses: [posts],
      async run(job) {
        const { tags = [], version } = (await job.tables.get(posts, key)) ?? item.parse(key);
        const set = { tags: [...tags, job.key].sort(), version: version + 1 };
        const when = [{ version: { eq: version } }, { version: { exists: false } }];
        return job.complete({ writes: [{ update: posts, key, set, when }] });
      },
    });
    await using local = await startLocal({ jobs: [tag] });
    local.faults.slow('complete', seconds(2));

    for (const jobKey of ['a', 'b']) await local.jobs.submit(tag, { key: jobKey, input: null });
    await local.runUntilIdle();

    expect(local.telemetry('attempt-failed')).toHaveLength(1);
    expect(local.row('posts', key)).toEqual({ ...key, tags: ['a', 'b'], version: 2 });
  });
});

it("a query returns a year's last three months, newest first", async () => {
  type Example = { monthlySums: Table; readLastMonths(...args: unknown[]): Promise<object[]> };
  const { monthlySums, readLastMonths } = loadExample<Example>('monthly-sums.ts');
  await using local = await startWith(monthlySums);
  for (const month of ['2026-01', '2026-02', '2026-03', '2026-04', '2027-01'])
    await local.tables.commit([{ put: monthlySums, item: { ownerId: 'ada', month, cents: 1 } }]);

  const rows = await readLastMonths(local.tables, 'ada', '2026');

  expect(rows).toMatchObject([{ month: '2026-04' }, { month: '2026-03' }, { month: '2026-02' }]);
});

it("a computed ttl that the schema's input lists is stored only if the item has it", async () => {
  const item = Key.extend({ ttl: z.int().optional() }).transform((row) => ({ ...row, ttl: 4e9 }));
  const rentals = defineTable({ name: 'rentals', item, partitionKey: 'id' });
  await using local = await startWith(rentals);

  await local.tables.commit([{ put: rentals, item: key }]);
  expect(local.row('rentals', key)).toEqual(key);

  await local.tables.commit([{ put: rentals, item: item.parse(key) }]);
  expect(local.row('rentals', key)).toEqual({ ...key, ttl: 4e9 });
});

it.each<[string, Edit[], object]>([
  ['a renamed payee keeps her account encrypted', [], {}],
  [
    'against the advice: a put of the whole payee reveals it if the schema lists the iban',
    [
      ['sealed: z.string()', '$&, iban: z.string().optional()'],
      ['iban, ...', '...'],
    ],
    { iban: 'DE89' },
  ],
  [
    'against the advice: a put of the whole payee reveals it if the schema is loose',
    [
      ['.object(', '.looseObject('],
      ['iban, ...', '...'],
    ],
    { iban: 'DE89' },
  ],
])('%s', async (_, edits, revealed) => {
  type Example = { payees: Table; rename(payee: unknown, name: string): object };
  const { payees, rename } = loadExample<Example>('payees.ts', {
    edits: [[/declare function.*/, 'const decrypt = atob;'], ...edits],
  });
  await using local = await startWith(payees);
  const item = { ...key, name: 'Ada', sealed: btoa('DE89') };
  await local.tables.commit([{ put: payees, item }]);

  const payee = await local.tables.get(payees, key);
  await local.tables.commit([{ put: payees, item: rename(payee, 'Ada King') }]);

  expect(local.row('payees', key)).toEqual({ ...item, name: 'Ada King', ...revealed });
});

it('an old row takes an add after a put in the new format', async () => {
  const item = Key.extend({ euros: z.int().optional(), cents: z.int().optional() }).transform(
    ({ euros, ...row }) => (euros === undefined ? row : { ...row, cents: euros * 100 }),
  );
  const wallets = defineTable({ name: 'wallets', item, partitionKey: 'id' });
  await using local = await startWith(wallets);
  await local.tables.commit([{ put: wallets, item: { ...key, euros: 1 } }]);

  const add = () => local.tables.commit([{ update: wallets, key, add: { cents: 50 } }]);
  await expect(add()).rejects.toMatchObject({ code: 'item-invalid' });
  await local.tables.commit([{ put: wallets, item: { ...key, cents: 100 } }]);
  await add();

  expect(await local.tables.get(wallets, key)).toEqual({ ...key, cents: 150 });
});

describe('a decrypted value', () => {
  const item = Key.extend({ sealed: z.string() }).transform((row) => ({
    ...row,
    iban: atob(row.sealed),
  }));
  const accounts = defineTable({ name: 'accounts', item, partitionKey: 'id' });

  it.each([
    ['is saved by a step that returns its row', true],
    ['is not saved by a step that only uses it', false],
  ])('%s', async (_, returnsRow) => {
    const transfer = defineJob({
      name: 'transfer',
      input: z.null(),
      uses: [accounts],
      async run(job) {
        await job.step('send', async () => {
          const account = await job.tables.get(accounts, key);
          return returnsRow ? account : account?.iban.length;
        });
        await job.sleep('settle', minutes(10));
      },
    });
    await using local = await startLocal({ jobs: [transfer] });
    await local.tables.commit([{ put: accounts, item: { ...key, sealed: btoa('my-iban') } }]);

    await local.jobs.submit(transfer, { key: 'a', input: null });
    await local.clock.advance(minutes(1));

    const step = await local.jobs.readStep(transfer, 'a', 'send');
    expect(step.kind).toBe('saved');
    expect(JSON.stringify(step).includes('my-iban')).toBe(returnsRow);
  });
});

it('a put stores only the defaults that are strings, numbers or booleans', async () => {
  const item = Key.extend({
    plan: z.string().default('free'),
    credits: z.int().default(3),
    isActive: z.boolean().default(true),
    points: z.bigint().default(3n),
    note: z.string().nullable().default(null),
    roles: z.array(z.string()).default(['reader']),
    tags: z.set(z.string()).default(new Set(['new'])),
    settings: z.object({ mail: z.boolean() }).default({ mail: true }),
  });
  const members = defineTable({ name: 'members', item, partitionKey: 'id' });
  await using local = await startWith(members);

  await local.tables.commit([{ put: members, item: key }]);

  expect(local.row('members', key)).toEqual({ ...key, plan: 'free', credits: 3, isActive: true });
});

it.each<[string, Schema<{ id: string; left?: number | undefined }, unknown>]>([
  ['with coerce', Key.extend({ left: z.coerce.number<number>().multipleOf(5).default(0) })],
  [
    'in a union that migrates',
    z.union([
      Key.extend({ left: z.int().multipleOf(5).default(0) }),
      Key.transform((old) => ({ ...old, left: 0 })),
    ]),
  ],
])('a put can miss a default %s, and stores it if the item has it', async (_, item) => {
  const quotas = defineTable({ name: 'quotas', item, partitionKey: 'id' });
  await using local = await startWith(quotas);

  await local.tables.commit([{ put: quotas, item: key }]);
  expect(local.row('quotas', key)).toEqual(key);

  await local.tables.commit([{ put: quotas, item: { ...key, left: 0 } }]);
  expect(local.row('quotas', key)).toEqual({ ...key, left: 0 });
});
