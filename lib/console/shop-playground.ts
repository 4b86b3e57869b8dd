import * as v from 'valibot';
import type { HandlerFactory } from '../batch/sqs-handler.ts';
import { defineConsumer } from '../consumers/define-consumer.ts';
import { deltaProjection } from '../consumers/delta-projection.ts';
import { permanent } from '../core/failure.ts';
import type { Issue, Schema } from '../core/schema.ts';
import { days, seconds } from '../core/time.ts';
import { defineJob } from '../jobs/define-job.ts';
import { fifoHandler } from '../queue/fifo-handler.ts';
import type { Playground, Sample } from './playground.ts';
import { poisonAmount, shopTutorials, validAmount } from './shop-tutorials.ts';

/** The input of an invoice, order, payment or refund. `amount` is the text that a person typed. */
type Charge = { readonly shop: string; readonly amount: string };

const shops = ['Lisbon', 'Nairobi', 'Osaka', 'Quito'] as const;

/** Creates the default playground: four shops with invoices, orders, payments and refunds. Each shop is a message group. */
export function createShopPlayground(): Playground {
  const parser = new AmountParser();
  const invoiceJob = defineInvoiceJob(parser);
  return {
    name: 'playground',
    bug: parser,
    settings: {
      jobs: [invoiceJob, defineOrderJob(parser)],
      consumers: [defineRevenueConsumer(invoiceJob)],
      handlers: {
        'payments.fifo': createChargeHandler(parser, 'park'),
        'refunds.fifo': createChargeHandler(parser, 'dead-letter'),
      },
      timeout: seconds(10),
      workers: 2,
      batchSize: 1,
    },
    samples: [
      {
        target: 'invoice',
        keyPrefix: 'invoice',
        groups: [],
        createInput: createCharge,
        poisonInput: createCharge(0, poisonAmount),
      },
      { target: 'order', keyPrefix: 'order', groups: [], createInput: createCharge },
      createQueueSample('payments.fifo', 'payment'),
      createQueueSample('refunds.fifo', 'refund'),
    ],
    tutorials: shopTutorials,
  };
}

/** Contains the playground's deliberate bug: it rejects a decimal comma until `fix` is called. */
class AmountParser {
  isFixed = false;

  fix(): void {
    this.isFixed = true;
  }

  parseCents(amount: string): number {
    const text = this.isFixed ? amount.replace(',', '.') : amount;
    if (/^\d+(\.\d\d)?$/.test(text)) return Math.round(Number(text) * 100);
    throw permanent('amount-invalid', `expected an amount such as ${validAmount}, got ${amount}`);
  }
}

function defineInvoiceJob(parser: AmountParser) {
  return defineJob({
    name: 'invoice',
    input: chargeSchema,
    group: ({ shop }) => shop,
    schedules: { nightly: { cron: '30 2 * * *', input: createCharge(0) } },
    async run({ input, generation, writeFile, complete }) {
      const cents = parser.parseCents(input.amount);
      const text = `${input.shop} owes ${input.amount}. Written by generation ${generation}.\n`;
      const file = await writeFile('invoice.txt', text, { contentType: 'text/plain' });
      return complete({ file, output: { cents } });
    },
  });
}

/** Charges an order, and ships it if it is approved within two days. */
function defineOrderJob(parser: AmountParser) {
  return defineJob({
    name: 'order',
    input: chargeSchema,
    notifications: { approval: v.object({}) },
    async run(job) {
      const cents = await job.step('charge', () => parser.parseCents(job.input.amount));
      const approval = await job.waitFor('approval', { timeout: days(2) });
      if (approval === undefined) {
        await job.step('refund', () => cents);
        throw permanent('not-approved', 'the order was not approved within 2 days');
      }
      await job.step('ship', () => `parcel-${job.key}`);
    },
  });
}

/** Adds up the invoices of each shop. */
function defineRevenueConsumer(invoiceJob: ReturnType<typeof defineInvoiceJob>) {
  const totals = deltaProjection({
    events: invoiceJob,
    name: 'totals',
    table: 'revenue',
    change(event) {
      if (event.type !== 'invoice.succeeded') return { kind: 'skip' };
      const key = { pk: event.job.groupId, sk: 'total' };
      return { kind: 'add', key, add: { invoices: 1, cents: event.data.cents } };
    },
  });
  return defineConsumer({ name: 'revenue', events: invoiceJob, projections: [totals] });
}

/** Handles a payment or refund. It takes two seconds, and fails if it can't parse the amount. */
function createChargeHandler(parser: AmountParser, poison: 'park' | 'dead-letter'): HandlerFactory {
  return (backend) =>
    fifoHandler(
      {
        schema: chargeSchema,
        poison,
        async handle({ body }, { signal }) {
          await backend.clock.sleep(seconds(2), signal);
          parser.parseCents(body.amount);
        },
      },
      backend,
    );
}

function createQueueSample(target: string, keyPrefix: string): Sample {
  return {
    target,
    keyPrefix,
    groups: shops,
    createInput: (index) => ({ id: `${keyPrefix}-${index + 1}`, ...createCharge(index) }),
    poisonInput: { id: `${keyPrefix}-bad`, ...createCharge(0, poisonAmount) },
  };
}

function createCharge(index: number, amount: string = validAmount): Charge {
  return { shop: shops[index % shops.length] ?? shops[0], amount };
}

/** This schema is written by hand, so that the message for a missing field also shows an example. */
const chargeSchema: Schema<Charge, Charge> = {
  '~standard': {
    version: 1,
    vendor: 'lanekeeper',
    validate(value) {
      const { shop, amount } = Object(value) as Partial<Charge>;
      const issues: Issue[] = [];
      if (typeof shop !== 'string' || shop === '')
        issues.push({ path: ['shop'], message: `expected a name such as ${shops[0]}` });
      if (typeof amount !== 'string')
        issues.push({ path: ['amount'], message: `expected a string such as "${validAmount}"` });
      return issues.length === 0 ? { value: value as Charge } : { issues };
    },
  },
};
