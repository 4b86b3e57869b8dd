// src/shop.ts
import { defineConsumer, defineJob, defineQueue } from 'lanekeeper';
import * as z from 'zod';

const Order = z.object({ id: z.string(), customerId: z.string(), dollars: z.number() });

export const invoice = defineJob({
  name: 'invoice',
  input: Order,
  group: ({ customerId }) => customerId,
  async run(job) {
    console.log(`worker ${job.generation} uploads a candidate`);
    const content = `${job.input.dollars} dollars, by worker ${job.generation}`;
    const file = await job.writeFile('invoice.txt', content, { contentType: 'text/plain' });
    return job.complete({ file }); // saves the result and its event in one write
  },
});

export const orders = defineQueue({
  name: 'orders',
  schema: Order,
  uses: [invoice],
  async handle({ body: order }, { jobs }) {
    await jobs.submit(invoice, { key: order.id, input: order }); // one job for each key
  },
});

export const mailer = defineConsumer({
  name: 'mailer',
  events: invoice,
  async handle(event) {
    console.log(`event: ${event.type} for ${event.job.key}`);
  },
});
