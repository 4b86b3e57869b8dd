import { type Duration, hours, minutes, seconds, tenantAction } from 'lanekeeper';
import { createJobId } from '../../../../lib/core/stored/job-keys.ts';
import type { LocalEnvironment } from '../../../../lib/local/index.ts';
import type { ConsoleSource } from '../../../../lib/tools/console/source.ts';
import type { Source } from '../../../../lib/tools/operations/source.ts';
import { startLocalSource } from '../../../support/local-source.ts';
import { backup } from '../../cli/schedules.config.ts';
import { sync } from '../../cli/tenants.config.ts';
import { defineMarketplace } from './scene-jobs.ts';

/** An address for each page. */
export const sceneAddresses = {
  overview: 'overview',
  failures: 'failures',
  jobs: 'jobs',
  job: `job?id=${createJobId('month-end', '2026-11')}`,
  search: 'search?text=seller-4821',
  groups: 'groups',
  group: 'group?name=seller&key=seller-4821',
  'message-group': 'group?name=webhooks&key=seller-4821',
  limits: 'limits',
  queues: 'queues',
  queue: 'queue?name=webhooks',
  'dead-letters': 'queue?name=mails',
  schedules: 'schedules',
  schedule: 'schedule?name=backup&key=seller-4821',
  events: 'events',
  limit: 'limit?name=bank',
  tables: 'tables',
  tenant: 'tenant?tenant=seller-7001',
} as const;

export type Scene = Awaited<ReturnType<typeof startScene>>;

/**
 * Runs a marketplace in memory until it has every kind of problem. Its clock then stands still.
 *
 * @param options.hasTenants - adds a tenant that is being erased, and another with a schedule. The addresses `tenant`
 * and `schedule` need these
 */
export async function startScene({ hasTenants = false } = {}) {
  const market = defineMarketplace(
    (duration): Promise<void> => local.backend.clock.sleep(duration),
  );
  const { local, dev } = startLocalSource({
    jobs: [...Object.values(market.jobs), ...(hasTenants ? [sync, backup] : [])],
    queues: Object.values(market.queues),
    workers: 4,
    now: new Date('2026-12-01T16:52:00Z'),
  });
  await causeProblems(local, market);
  if (hasTenants) {
    await eraseTenant(local, 'seller-7001');
    const times = { cron: '30 2 * * *', timeZone: 'Europe/Berlin' };
    await local.jobs.schedule(backup, {
      key: 'seller-4821',
      ...times,
      input: { shop: 'seller-4821' },
    });
  }

  const { queues, catalog } = dev.getSource();
  const place = { account: '123456789012', region: 'eu-central-1' };
  const deployment: Source = {
    ...dev.getSource(),
    kind: 'deployment',
    name: 'payouts-prod',
    catalog: {
      ...catalog,
      queues: catalog.queues.map((queue) => ({
        ...queue,
        logGroup: `payouts-prod-LanekeeperQueue${queue.name}FunctionLogs5E1F0A7C-x3Tq9LmZp2Rk`,
      })),
    },
    queues: {
      ...queues,
      async describe(address) {
        if (!address.includes('exports')) return queues.describe(address);
        throw new Error('AccessDenied: your role lacks sqs:GetQueueAttributes');
      },
    },
    program: 'lanekeeper',
    commandOptions: ['--stack', 'payouts-prod'],
    aws: { region: place.region },
    readAlarms: async () => [],
  };
  const sources = {
    readOnly: { getSource: () => deployment, canWrite: false, ...place },
    writable: { getSource: () => deployment, canWrite: true, ...place },
    dev: {
      ...dev,
      getLoadState: () => ({ loadedAt: local.clock.now() - minutes(2), loadError: undefined }),
    },
  } satisfies Record<string, ConsoleSource>;
  return {
    local,
    jobs: market.jobs,
    ...sources,
    [Symbol.asyncDispose]: () => local[Symbol.asyncDispose](),
  };
}

async function eraseTenant(local: LocalEnvironment<string>, tenant: string) {
  await local.jobs.submit(sync, { key: 'sync-1', input: { shop: tenant } });
  for (const action of ['erase', 'reopen'] as const)
    await local.jobs.submit(tenantAction, { key: action, input: { tenant, action } });
  await local.clock.advance(seconds(1));
}

async function causeProblems(
  local: LocalEnvironment<string>,
  { jobs, queues }: ReturnType<typeof defineMarketplace>,
) {
  async function pay(key: string, sellerId: string, then: Duration, change = {}) {
    const input = { sellerId, cents: 4_200, iban: 'DE02120300000000202051', ...change };
    await local.jobs.submit(key.startsWith('rf') ? jobs.refund : jobs.payout, { key, input });
    await local.clock.advance(then);
  }

  // A payout waits for a confirmation, whose webhook blocks its group. The seller's later payouts wait behind it.
  await pay('po-20874', 'seller-4821', minutes(1));
  await pay('po-20931', 'seller-4821', minutes(6), { cents: 250_000 });
  for (const ref of ['T-po-20931', 'T-po-20874'])
    await local.queue<unknown>(queues.webhooks).send({ ref }, { group: 'seller-4821' });
  await local
    .queue<unknown>(queues.mails)
    .send({ to: 'ada@example.com' }, { group: 'seller-0112' });
  for (const key of ['po-21017', 'po-21102', 'po-21188', 'rf-0412', 'po-21266'])
    await pay(key, 'seller-4821', hours(5));

  // A failed payout blocks its group.
  await pay('po-21340', 'seller-0377', minutes(5), { iban: 'DE00' });
  for (const key of ['po-21371', 'po-21388']) await pay(key, 'seller-0377', minutes(10));

  // A partner is down, and a deployment makes invoices throw.
  for (let number = 1; number <= 6; number++) {
    await local.jobs.submit(jobs.syncCrm, { key: `acct-${number}`, input: {} });
    await local.jobs.submit(jobs.invoice, { key: `inv-${number}`, input: {} });
  }

  // The end of the month has failed children, and an upload that fails, loses its worker, and fails again.
  for (const month of ['2026-11', '2026-12'])
    await local.jobs.submit(jobs.monthEnd, {
      key: month,
      input: { month, currency: 'EUR', minimumCents: 500 },
    });
  await local.clock.advance(minutes(16));
  await local.jobs.notify(jobs.monthEnd, '2026-11', {
    name: 'approval',
    id: 'a',
    data: { by: 'Ada' },
  });
  await local.clock.advance(seconds(5));
  const frozen = local.faults.freeze({
    at: 'claim',
    when: 'after',
    functionName: 'job-month-end',
  });
  await local.clock.advance(minutes(10));
  frozen.thaw();

  // The bank's limit is full, and the topic refuses events.
  local.faults.outage('events', hours(1));
  await pay('po-21402', 'seller-5530', seconds(5));
  for (const number of [0, 1, 2, 3, 4])
    await pay(`rf-042${number}`, `seller-915${number}`, seconds(20));
  await pay('po-21410', 'seller-9154', minutes(2));
}
