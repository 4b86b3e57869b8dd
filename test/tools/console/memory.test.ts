import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import {
  defineConsumer,
  defineJob,
  defineQueue,
  deltaProjection,
  seconds,
} from '../../../lib/index.ts';
import { listWaitingMessages } from '../../../lib/tools/operations/queues/waiting-messages.ts';
import { listTableRows } from '../../../lib/tools/operations/table-rows.ts';
import { startLocalSource } from '../../support/local-source.ts';

describe('the console of services in memory', () => {
  it('shows the messages of each group in order, and which one is in flight', async () => {
    const payments = defineQueue({
      name: 'payments',
      schema: v.object({ id: v.string() }),
      handle: (): Promise<void> => local.clock.sleep(seconds(5)),
    });
    const started = startLocalSource({ queues: [payments], batchSize: 1 });
    await using local = started.local;
    for (const [index, group] of ['Lisbon', 'Osaka', 'Lisbon', 'Osaka', 'Lisbon'].entries())
      await local.queue(payments).send({ id: `payment-${index + 1}` }, { group });
    await local.clock.advance(seconds(1));

    const source = { ...started.source, memory: started.dev.memory };
    const { items } = await listWaitingMessages(source, { queue: 'payments' });

    expect(items.map(({ messages }) => messages[0]?.group)).toEqual(['Lisbon', 'Osaka']);
    expect(items[0]?.messages).toMatchObject([
      { label: 'payment-1', isInFlight: true },
      { label: 'payment-3', isInFlight: false },
      { label: 'payment-5', isInFlight: false },
    ]);
  });

  it('shows the rows of a projection, without the rows and fields that lanekeeper keeps there', async () => {
    const invoice = defineJob({ name: 'invoice', input: v.number(), async run() {} });
    const totals = deltaProjection({
      events: invoice,
      name: 'totals',
      table: 'revenue',
      change: () => ({ kind: 'add', key: { pk: 'Lisbon', sk: 'total' }, add: { invoices: 1 } }),
    });
    const revenue = defineConsumer({ name: 'revenue', events: invoice, projections: [totals] });
    const started = startLocalSource({ jobs: [invoice], consumers: [revenue] });
    await using local = started.local;

    await local.jobs.submit(invoice, { key: 'a', input: 1250 });
    await local.runUntilIdle();

    expect(listTableRows(started.dev.memory, {})).toMatchObject({
      tables: ['revenue'],
      count: 1,
      columns: ['pk', 'sk', 'invoices'],
      items: [['"Lisbon"', '"total"', '1']],
    });
  });
});
