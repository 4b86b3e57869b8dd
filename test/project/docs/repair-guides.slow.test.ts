import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  type Backend,
  defineConsumer,
  defineJob,
  deltaProjection,
  hours,
  minutes,
} from '../../../lib/index.ts';
import { replayEvents } from '../../../lib/jobs/outbox/replay.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { startLocalSource } from '../../support/local-source.ts';

describe('"Deploy a change"', () => {
  it('repairs a forgotten codeVersion in two deployments, and repeats no step', async () => {
    const steps: string[] = [];
    const definePurchase = (codeVersion: number, checksFrom: number) =>
      defineJob({
        name: 'purchase',
        input: z.null(),
        codeVersion,
        async run(job) {
          const step = (name: string) =>
            job.step(name, () => void steps.push(`${name} ${job.key}`));
          if (job.codeVersion >= checksFrom) await step('check');
          await step('charge');
          await job.sleep('cool-off', minutes(30));
          await step('ship');
        },
      });
    let deployed = definePurchase(1, 2);
    const purchase = {
      ...deployed,
      '~createHandler': (backend: Backend) => (event: never, context: never) =>
        createHandlerOn(deployed, backend)(event, context),
    };
    await using local = await startLocal({ jobs: [purchase] });
    await local.jobs.submit(purchase, { key: 'old', input: null });
    await local.clock.advance(minutes(20));
    deployed = definePurchase(1, 1);
    await local.jobs.submit(purchase, { key: 'new', input: null });
    await local.clock.advance(minutes(20));

    for (const [key, checksFrom] of [
      ['old', 2],
      ['new', 1],
    ] as const) {
      expect(await local.jobs.get(purchase, key)).toMatchObject({
        failure: { code: 'steps-changed' },
      });
      deployed = definePurchase(2, checksFrom);
      await local.jobs.retry(purchase, key);
      await local.clock.advance(hours(1));
    }

    expect(steps).toEqual(['charge old', 'check new', 'charge new', 'ship old', 'ship new']);
  });
});

describe('"Restore from a backup"', () => {
  const payout = defineJob({
    name: 'payout',
    input: z.null(),
    run: (job) => job.sleep('hold', minutes(20)),
  });
  const totalKey = { pk: 'all', sk: 'total' };
  const total = deltaProjection({
    name: 'total',
    events: payout,
    table: 'sellers',
    change: ({ type }) =>
      type === 'payout.succeeded'
        ? { kind: 'add', key: totalKey, add: { paid: 1 } }
        : { kind: 'skip' },
  });
  const overview = defineConsumer({ name: 'overview', events: payout, projections: [total] });

  it.each([
    [
      'all tables',
      ['messages', 'sellers'],
      { since: '2026-01-01T00:05:00Z' },
      { for: ['overview'] },
      2,
    ],
    [
      'one job',
      [],
      { name: 'payout', since: '2026-01-01T01:00:00Z' },
      { for: ['ledger'], as: 'restore' },
      1,
    ],
  ])(
    'lets a consumer hear once of each success after a restore of %s',
    async (_, tables, events, replay, paid) => {
      const heard: string[] = [];
      const ledger = defineConsumer({
        name: 'ledger',
        events: payout,
        handle: async ({ job, type }) => void heard.push(`${job.key} ${type}`),
      });
      const started = startLocalSource({ jobs: [payout], consumers: [ledger, overview] });
      await using local = started.local;
      const { store } = started.parts;
      const copyRows = (table: string) =>
        store.rawRows(table).map(({ pk, sk, ...fields }) => ({
          table,
          key: { pk: String(pk), sk: String(sk) },
          when: [],
          fields,
        }));
      await local.jobs.submit(payout, { key: 'old', input: null });
      await local.clock.advance(minutes(5));
      const backup = ['jobs', ...tables].flatMap(copyRows);
      await local.jobs.cancel(payout, 'old');
      await local.jobs.submit(payout, { key: 'new', input: null });
      await local.clock.advance(hours(1));

      for (const row of tables.flatMap(copyRows)) await store.commit([{ ...row, kind: 'delete' }]);
      for (const row of backup) await store.commit([{ ...row, kind: 'put' }]);
      await local.clock.advance(hours(1));
      await Promise.all([
        replayEvents(local.backend, events, replay),
        local.clock.advance(hours(1)),
      ]);

      expect(heard).toEqual([
        'old payout.cancelled',
        'new payout.succeeded',
        'old payout.succeeded',
      ]);
      expect(local.row('sellers', totalKey)).toMatchObject({ paid });
    },
  );
});
