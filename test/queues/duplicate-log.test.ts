import {
  defineConsumer,
  defineJob,
  defineQueue,
  deltaProjection,
  type Message,
  seconds,
} from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { recordDefaultLog } from '../support/default-log.ts';

const schema = z.object({ eventId: z.string(), email: z.string() });
const inbox = { id: ({ body }: Message<z.infer<typeof schema>>) => body.eventId };
const settings = { name: 'payments', schema, inbox };
const doNothing = async () => {};

describe('the default log', () => {
  it.each([
    ['handle', defineQueue({ ...settings, handle: doNothing })],
    ['handleBatch', defineQueue({ ...settings, handleBatch: doNothing })],
  ])('has the inbox id of a duplicate that %s never gets, but not its body', async (_, queue) => {
    const { lines, observe } = recordDefaultLog();
    await using local = await startLocal({ queues: [queue], observe });

    await Promise.all(
      ['evt-1', 'evt-2', 'evt-1'].map((eventId, index) =>
        local
          .queue(queue)
          .send(
            { eventId, email: 'ada@example.com' },
            { group: 'cust-1', dedupId: `send-${index}` },
          ),
      ),
    );
    await local.runUntilIdle();

    expect(lines).toMatchObject([
      { kind: 'message-duplicate', groupId: 'cust-1', inboxId: 'evt-1' },
    ]);
    expect(JSON.stringify(lines)).not.toContain('ada@');
  });

  it('has the inbox id of a duplicate that ran at the same time, and was refused at its commit', async () => {
    const { lines, observe } = recordDefaultLog();
    let runs = 0;
    const queue = defineQueue({
      ...settings,
      async handle(): Promise<void> {
        await local.clock.sleep(seconds(++runs));
      },
    });
    await using local = await startLocal({ queues: [queue], observe });

    await Promise.all(
      ['a', 'b'].map((group) =>
        local.queue(queue).send({ eventId: 'evt-1', email: group }, { group }),
      ),
    );
    await local.runUntilIdle();

    expect(runs).toBe(2);
    expect(lines).toMatchObject([{ kind: 'message-duplicate', inboxId: 'evt-1' }]);
  });

  it("has the id of a repeated event, and nothing for a job's repeated message", async () => {
    const { lines, observe } = recordDefaultLog();
    const invoice = defineJob({ name: 'invoice', input: z.null(), run: doNothing });
    const mail = defineConsumer({ name: 'mail', events: invoice, handle: doNothing });
    await using local = await startLocal({ jobs: [invoice], consumers: [mail], observe });
    local.faults.deliverTwice('job-invoice.fifo');
    local.faults.deliverTwice('mail.fifo');

    await local.jobs.submit(invoice, { key: 'inv-7', input: null });
    await local.runUntilIdle();

    const [event] = local.telemetry('event-duplicate');
    expect(local.telemetry('message-repeated')).toHaveLength(1);
    expect(lines).toMatchObject([{ kind: 'message-duplicate', inboxId: event?.event }]);
  });

  it('has no line for an event that a projection has already applied', async () => {
    const { lines, observe } = recordDefaultLog();
    const invoice = defineJob({ name: 'invoice', input: z.null(), run: doNothing });
    const count = deltaProjection({
      name: 'count',
      events: invoice,
      table: 'counts',
      change: () => ({ kind: 'add', key: { pk: 'all', sk: 'count' }, add: { invoices: 1 } }),
    });
    const totals = defineConsumer({ name: 'totals', events: invoice, projections: [count] });
    await using local = await startLocal({ jobs: [invoice], consumers: [totals], observe });
    local.faults.deliverTwice('totals.fifo');

    await local.jobs.submit(invoice, { key: 'inv-7', input: null });
    await local.runUntilIdle();

    expect(local.telemetry('message-repeated')).toHaveLength(1);
    expect(lines).toEqual([]);
  });
});
