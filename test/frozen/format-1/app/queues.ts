import {
  defineConsumer,
  defineQueue,
  deltaProjection,
  minutes,
  snapshotProjection,
} from 'lanekeeper';
import * as z from 'zod';
import type { defineOrderedJobs } from './jobs.ts';
import type { Outside } from './outside.ts';
import { accounts } from './tables.ts';

export function defineQueues(outside: Outside) {
  const webhooks = defineQueue({
    name: 'webhooks',
    schema: z.object({ eventId: z.string() }),
    inbox: { id: ({ body }) => body.eventId },
    retry: { maxAttempts: 2, baseDelay: minutes(5) },
    handle: async ({ body }) => outside.call(`handle ${body.eventId}`),
  });

  const deposits = defineQueue({
    name: 'deposits',
    schema: z.object({ account: z.string(), cents: z.number() }),
    uses: [accounts],
    poison: 'block',
    retry: { maxAttempts: 1 },
    async handle({ body: { account, cents } }, { done }) {
      outside.call(`deposit ${cents} for ${account}`);
      return done({ writes: [{ update: accounts, key: { id: account }, add: { cents } }] });
    },
  });

  return { webhooks, deposits };
}

export function defineConsumers(
  outside: Outside,
  { invoice }: ReturnType<typeof defineOrderedJobs>,
) {
  const mailer = defineConsumer({
    name: 'mailer',
    events: invoice,
    handle: async (event) => outside.call(`mail ${event.type} ${event.job.key}`, event.id),
  });

  const list = snapshotProjection({
    name: 'list',
    events: invoice,
    table: 'customers',
    change(event) {
      const key = { pk: event.job.groupId, sk: event.job.key };
      if (event.type === 'invoice.cancelled') return { kind: 'remove', key };
      return { kind: 'put', key, fields: { state: event.type } };
    },
  });

  const total = deltaProjection({
    name: 'total',
    events: invoice,
    table: 'customers',
    change(event) {
      if (event.type !== 'invoice.succeeded') return { kind: 'skip' };
      const key = { pk: event.job.groupId, sk: 'total' };
      return { kind: 'add', key, add: { cents: event.data.cents } };
    },
  });

  const overview = defineConsumer({
    name: 'overview',
    events: invoice,
    projections: [list, total],
  });

  return { mailer, overview };
}
