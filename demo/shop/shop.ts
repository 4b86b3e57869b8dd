import {
  days,
  defineConsumer,
  defineJob,
  defineQueue,
  deltaProjection,
  permanent,
} from 'lanekeeper';
import * as v from 'valibot';

export const validAmount = '12.50';
/** The shop's handlers reject this amount until their bug is fixed. */
export const poisonAmount = '12,50';

/** The input of an invoice, order, payment or refund. `amount` is the text that a person typed. */
const Charge = v.object({ id: v.optional(v.string()), shop: v.string(), amount: v.string() });

export type Shop = ReturnType<typeof defineShop>;

/** Defines a company with invoices, orders, payments and refunds. Each of its shops is a group. */
export function defineShop() {
  let isFixed = false;

  /** This is the deliberate bug: it rejects a decimal comma until `deployFix` is called. */
  function parseCents(amount: string): number {
    const text = isFixed ? amount.replace(',', '.') : amount;
    if (/^\d+(\.\d\d)?$/.test(text)) return Math.round(Number(text) * 100);
    throw permanent('amount-invalid', `expected an amount such as ${validAmount}, got ${amount}`);
  }

  const invoice = defineInvoice(parseCents);
  return {
    invoice,
    order: defineOrder(parseCents),
    revenue: defineRevenue(invoice),
    payments: defineChargeQueue('payments', 'park', parseCents),
    refunds: defineChargeQueue('refunds', 'dead-letter', parseCents),
    deployFix(): void {
      isFixed = true;
    },
  };
}

type ParseCents = (amount: string) => number;

function defineInvoice(parseCents: ParseCents) {
  return defineJob({
    name: 'invoice',
    input: Charge,
    group: ({ shop }) => shop,
    schedules: { nightly: { cron: '30 2 * * *', input: { shop: 'Lisbon', amount: validAmount } } },
    async run({ input, generation, writeFile, complete }) {
      const cents = parseCents(input.amount);
      const text = `${input.shop} owes ${input.amount}. Written by generation ${generation}.\n`;
      const file = await writeFile('invoice.txt', text, { contentType: 'text/plain' });
      return complete({ file, output: { cents } });
    },
  });
}

/** Charges an order, and ships it if it is approved within two days. */
function defineOrder(parseCents: ParseCents) {
  return defineJob({
    name: 'order',
    input: Charge,
    notifications: { approval: v.object({}) },
    async run(job) {
      const cents = await job.step('charge', () => parseCents(job.input.amount));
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
function defineRevenue(invoice: ReturnType<typeof defineInvoice>) {
  const totals = deltaProjection({
    events: invoice,
    name: 'totals',
    table: 'revenue',
    change(event) {
      if (event.type !== 'invoice.succeeded') return { kind: 'skip' };
      const key = { pk: event.job.groupId, sk: 'total' };
      return { kind: 'add', key, add: { invoices: 1, cents: event.data.cents } };
    },
  });
  return defineConsumer({ name: 'revenue', events: invoice, projections: [totals] });
}

function defineChargeQueue(name: string, poison: 'park' | 'dead-letter', parseCents: ParseCents) {
  return defineQueue({
    name,
    schema: Charge,
    poison,
    async handle({ body }) {
      parseCents(body.amount);
    },
  });
}
