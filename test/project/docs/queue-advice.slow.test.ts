// Advice that the guides give in a sentence. Each test follows it, and also shows what happens otherwise.

import { readFileSync } from 'node:fs';
import middy from '@middy/core';
import type { KinesisStreamEvent } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { createHandler } from '../../../lib/aws/index.ts';
import {
  type Definition,
  days,
  defineJob,
  defineQueue,
  defineTable,
  type Message,
  type Queue,
  seconds,
  streamHandler,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { startLocalSource } from '../../support/local-source.ts';
import { contextWithoutDeadline } from '../../support/sqs-events.ts';
import { loadExample } from './examples.ts';

const Event = z.object({ eventId: z.string() });
type EventMessage = Message<z.infer<typeof Event>>;

const carts = defineTable({
  name: 'carts',
  item: z.object({ id: z.string(), cents: z.int() }),
  partitionKey: 'id',
});
const invoice = defineJob({ name: 'invoice', input: z.int(), async run() {} });
const key = { id: 'ada' };
const group = { group: 'ada' };

describe('a payment whose answers are lost until its redrive', () => {
  it.each<[number, string, (message: EventMessage) => unknown]>([
    [1, 'from the body', ({ body }) => body.eventId],
    [2, 'message.id', ({ id }) => id],
    [2, 'the deduplication id', ({ record }) => record.attributes.MessageDeduplicationId],
  ])('makes %i charges if its idempotency key is %s', async (count, _, chooseKey) => {
    const charges = new Set();
    let isFixed = false;
    const payments = defineQueue({
      name: 'payments',
      schema: Event,
      async handle(message) {
        charges.add(chooseKey(message));
        if (!isFixed) throw new Error('the answer is lost');
      },
    });
    await using local = await startLocal({ queues: [payments] });
    await local.queue(payments).send({ eventId: 'a' }, group);
    await local.runUntilIdle();
    expect(charges.size).toBe(1);

    isFixed = true;
    await local.queue(payments).redrive();
    await local.runUntilIdle();

    expect(local.telemetry('message-done')).toHaveLength(1);
    expect(charges.size).toBe(count);
  });
});

describe('a job that is submitted in done, with an input from a row that changes', () => {
  it.each([
    ['is skipped with inbox.id', { inbox: { id: ({ body }: EventMessage) => body.eventId } }, []],
    ['is a dead letter without inbox.id', {}, [{ code: 'job-key-conflict' }]],
  ])("survives a crash, and the sender's repeat %s", async (_, settings, deadLetters) => {
    const checkouts = defineQueue({
      name: 'checkouts',
      schema: Event,
      uses: [carts, invoice],
      ...settings,
      async handle({ body }, { tables, done }) {
        const cart = await tables.get(carts, key);
        return done({ writes: [{ submit: invoice, key: body.eventId, input: cart?.cents ?? 0 }] });
      },
    });
    await using local = await startLocal({ queues: [checkouts], jobs: [invoice] });
    local.faults.crash({ at: 'submit', when: 'after' });

    await local.queue(checkouts).send({ eventId: 'a' }, group);
    await local.clock.advance(seconds(1));
    await local.tables.commit([{ put: carts, item: { ...key, cents: 100 } }]);
    await local.queue(checkouts).send({ eventId: 'a' }, group);
    await local.runUntilIdle();

    expect(local.triggeredFaults()).toHaveLength(1);
    expect(local.events(invoice)).toMatchObject([{ type: 'invoice.succeeded' }]);
    expect(local.queue(checkouts).deadLetters()).toMatchObject(deadLetters);
  });
});

describe('a job that is submitted with jobs.submit, with an input from a row that changes', () => {
  it('against the advice: makes a dead letter after a crash', async () => {
    const checkouts = defineQueue({
      name: 'checkouts',
      schema: Event,
      uses: [carts, invoice],
      async handle({ body }, { tables, jobs }) {
        const cart = await tables.get(carts, key);
        await jobs.submit(invoice, { key: body.eventId, input: cart?.cents ?? 0 });
      },
    });
    await using local = await startLocal({ queues: [checkouts], jobs: [invoice] });
    local.faults.crash({ at: 'submit', when: 'after' });

    await local.queue(checkouts).send({ eventId: 'a' }, group);
    await local.clock.advance(seconds(1));
    await local.tables.commit([{ put: carts, item: { ...key, cents: 100 } }]);
    await local.runUntilIdle();

    expect(local.queue(checkouts).deadLetters()).toMatchObject([{ code: 'job-key-conflict' }]);
  });
});

describe('a batch that crashes once "closed" is saved', () => {
  it.each([
    ['runs only "archived" in its second delivery', true, ['archived over closed']],
    [
      'would reopen the account without the record of "active"',
      false,
      ['active over closed', 'archived over active'],
    ],
  ])('%s', async (_, keepsRecord, secondDelivery) => {
    const item = z.object({ id: z.string(), status: z.string() });
    const accounts = defineTable({ name: 'accounts', item, partitionKey: 'id' });
    const runs: string[] = [];
    const statuses = defineQueue({
      name: 'statuses',
      schema: z.string(),
      uses: [accounts],
      async handle({ body: status }, { tables, done }) {
        const account = await tables.get(accounts, key);
        runs.push(`${status} over ${account?.status}`);
        if (account?.status === status) return;
        return done({ writes: [{ put: accounts, item: { ...key, status } }] });
      },
    });
    const { local: started, store } = startLocalSource({ queues: [statuses] });
    await using local = started;
    await local.tables.commit([{ put: accounts, item: { ...key, status: 'active' } }]);
    local.faults.crash({ at: 'commit', when: 'after', nth: 2 });

    for (const status of ['active', 'closed', 'archived'])
      await local.queue(statuses).send(status, group);
    await local.clock.advance(seconds(1));
    expect(runs.splice(0)).toEqual(['active over active', 'closed over active']);
    if (!keepsRecord) {
      const [record] = store.rawRows('messages');
      const key = { pk: String(record?.['pk']), sk: String(record?.['sk']) };
      await store.commit([{ table: 'messages', key, when: [], kind: 'delete' }]);
    }
    await local.runUntilIdle();

    expect(runs).toEqual(secondDelivery);
  });
});

describe('the results of handleBatch for three messages', () => {
  it('delete the first, fail the second and hold the third, if they are [undefined, error]', async () => {
    const readings = defineQueue({
      name: 'readings',
      schema: z.int(),
      handleBatch: async () => [undefined, new Error('refused')],
    });
    await using local = await startLocal({ queues: [readings] });

    for (const value of [1, 2, 3]) await local.queue(readings).send(value, group);
    await local.clock.advance(seconds(1));

    expect(local.queue(readings).waiting()).toMatchObject([{ body: '2' }, { body: '3' }]);
    expect(local.telemetry('message-failed')).toHaveLength(1);
  });

  it.each([
    ['count each once after a crash', false, 111],
    ['against the advice: count the later ones twice if the first has the sum', true, 221],
  ])('%s', async (_, addsSum, total) => {
    const amounts = defineQueue({
      name: 'amounts',
      schema: z.int(),
      uses: [carts],
      async handleBatch(messages, { done }) {
        const add = (cents: number) => done({ writes: [{ update: carts, key, add: { cents } }] });
        if (!addsSum) return messages.map(({ body }) => add(body));
        const sum = messages.reduce((cents, { body }) => cents + body, 0);
        return messages.map((_, index) => (index === 0 ? add(sum) : undefined));
      },
    });
    await using local = await startLocal({ queues: [amounts] });
    local.faults.crash({ at: 'commit', when: 'after' });

    for (const cents of [1, 10, 100]) await local.queue(amounts).send(cents, group);
    await local.runUntilIdle();

    expect(local.row('carts', key)).toMatchObject({ cents: total });
  });
});

it("against the advice: a renamed queue books yesterday's payment again", async () => {
  const queues = ['payments', 'deposits'].map(
    (name) =>
      loadExample<{ payments: Queue }>('payments.ts', { edits: [["'payments'", `'${name}'`]] })
        .payments,
  );
  await using local = await startLocal({ queues });

  for (const queue of queues) {
    await local.queue(queue).send({ eventId: 'a', accountId: 'ada', cents: 100 }, group);
    await local.clock.advance(days(1));
  }

  expect(local.row('wallets', { ownerId: 'ada' })).toMatchObject({ cents: 200 });
});

describe('a buffer whose first flush fails', () => {
  it.each([
    ['loses nothing', 'handle', ['a', 'b', 'c']],
    ['loses the recorded messages', 'middleware', ['c']],
  ])('%s if it is flushed in %s', async (_, place, expected) => {
    const buffer: string[] = [];
    const sent: string[] = [];
    let flushes = 0;
    async function flush() {
      const ids = buffer.splice(0);
      if (++flushes === 1) throw new Error('the partner is busy');
      sent.push(...ids);
    }
    const clicks = defineQueue({
      name: 'clicks',
      schema: Event,
      uses: [carts],
      async handle({ body }) {
        buffer.push(body.eventId);
        if (place === 'handle') await flush();
      },
    });
    const wrap = (definition: Definition) =>
      middy(createHandler(definition), { timeoutEarlyInMillis: 0 }).after(flush);
    await using local = await startLocal({ queues: [clicks], wrap });

    for (const eventId of ['a', 'b', 'c']) await local.queue(clicks).send({ eventId }, group);
    await local.runUntilIdle();

    expect(sent).toEqual(expected);
  });
});

describe('a stream whose records "active" and "closed" arrive again after a failure of another account', () => {
  it.each([
    ['closed', 'every record'],
    ['active', 'only changes'],
  ])('leaves the account %s if its handler sends %s', async (expected, sends) => {
    const partner = { status: 'active', usedKeys: new Set<string>() };
    const handler = streamHandler({
      source: 'kinesis',
      parse: (text) => text,
      observe() {},
      async handle({ id, key, body }) {
        if (key === 'bob') throw new Error('refused');
        if (sends === 'only changes' && partner.status === body) return;
        if (!partner.usedKeys.has(id)) partner.status = body;
        partner.usedKeys.add(id);
      },
    });
    const Records = (
      [
        ['bob', 'closed'],
        ['ada', 'active'],
        ['ada', 'closed'],
      ] as const
    ).map(([partitionKey, status], index) => ({
      eventID: `shardId-0:${index}`,
      kinesis: { sequenceNumber: `${index}`, partitionKey, data: btoa(status) },
    }));
    const event = { Records } as KinesisStreamEvent;

    const response = await handler(event, contextWithoutDeadline);
    expect(response).toEqual({ batchItemFailures: [{ itemIdentifier: '0' }] });
    expect(partner.status).toBe('closed');
    await handler(event, contextWithoutDeadline);

    expect(partner.status).toBe(expected);
  });
});

describe('the section to which the error of a timeout leads', () => {
  it('warns of each way in which a job can skip, reorder or repeat work', () => {
    const sections = readFileSync('docs/guides/process-a-queue.md', 'utf8').split('\n## ');
    const section = sections.find((each) => each.startsWith('Move work into a job\n'));

    expect(section).toContain('job key that identifies this one piece of work');
    expect(section).toMatch(/don't copy the handler's `retry`.* outlast an idempotency key/);
    expect(section).toMatch(/give the job a `group`.* 'block'.* don't wait.* same `group\.name`/);
    expect(section).toMatch(/repeat the handler's charge.* pause.* failing messages, dead letters/);
    expect(section).toMatch(/queues pause NAME`, wait out the queue's `timeout`, and look up/);
    expect(section).toContain("send that step's `idempotencyKey`");
  });
});
