// Runs the examples of "Serve many tenants", and checks its advice.

import { readFileSync } from 'node:fs';
import {
  type Duration,
  days,
  hours,
  type Job,
  minutes,
  type Queue,
  seconds,
  type TenantActionInput,
  tenantAction,
} from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type Edit, fakeServer, loadExample, serve } from './examples.ts';

interface Order {
  readonly shopId: string;
  readonly orderId: string;
}
type ShopJobs = Record<'sendOrder' | 'importOrder', Job<string, Order>>;
type SupportPage = { listRecentJobs(shopId: string): Promise<readonly object[]> };

/** Loads the guide's four files. Each edit must match in `order-webhooks.ts` or in the jobs that it imports. */
function loadApp(edits: readonly Edit[]) {
  const exportJobs: Edit = [
    'export const orderWebhooks',
    "export * from './shop-jobs.ts'; export const orderWebhooks",
  ];
  return {
    ...loadExample<{ appEvents: Queue }>('app-events.ts'),
    ...loadExample<ShopJobs & { orderWebhooks: Queue }>('order-webhooks.ts', {
      edits: [exportJobs, ...edits],
    }),
  };
}

/** Starts the guide's app for one test, with as many workers as a job has on AWS. */
async function startApp({ edits = [] as readonly Edit[], seed = 1, latency = seconds(0) } = {}) {
  const { sendOrder, importOrder, appEvents, orderWebhooks } = loadApp(edits);
  const config = { jobs: [sendOrder, importOrder], queues: [appEvents, orderWebhooks] };
  const local = await startLocal({ ...config, seed, workers: 50 });
  onTestFinished(() => local[Symbol.asyncDispose]());

  const requests: (Order & { readonly at: number })[] = [];
  /** The other service's status for an order's id, if it isn't 200. */
  const statuses = new Map<string, number>();
  serve(async (_, init) => {
    const order: Order = JSON.parse(String(init?.body));
    requests.push({ ...order, at: local.clock.now() });
    await local.clock.sleep(latency);
    return Response.json({ id: order.orderId }, { status: statuses.get(order.orderId) ?? 200 });
  });

  return {
    local,
    sendOrder,
    importOrder,
    requests,
    statuses,
    ...loadExample<SupportPage>('support-page.ts', local),
    async receiveOrder(shopId: string, orderId: string) {
      await local.queue(orderWebhooks).send({ shopId, orderId }, { group: shopId });
      await local.clock.advance(seconds(3));
    },
    async receiveEvent(type: string, wait: Duration = minutes(5)) {
      const id = `${type}-${local.clock.now()}`;
      await local.queue(appEvents).send({ id, shopId: 'ada', type }, { group: 'ada' });
      await local.clock.advance(wait);
    },
    getStatus: async () => (await local.jobs.getTenant('ada')).status,
    listDeadLetters: () => local.queue(orderWebhooks).deadLetters(),
  };
}

const toRequest = (shopId: string, orderId: string) => ({
  key: `${shopId}/${orderId}`,
  input: { shopId, orderId },
});

const range = (length: number) => Array.from({ length }, (_, i) => String(i));

describe('"Serve many tenants"', () => {
  it('has at most 1,500 words, including its code', () => {
    const page = readFileSync('docs/guides/serve-many-tenants.md', 'utf8');

    expect(page.trim().split(/\s+/).length).toBeLessThanOrEqual(1_500);
  });

  it.each<[string, Edit[], string[], string[]]>([
    ['with the shop in the job key', [], ['ada', 'bob'], []],
    ['without it', [[/\$\{body\.shopId\}\//, '']], ['ada'], ['job-key-conflict']],
  ])('receives the same order id from two shops %s', async (_, edits, shops, errors) => {
    const app = await startApp({ edits });

    await app.receiveOrder('ada', '1001');
    await app.receiveOrder('bob', '1001');
    await app.local.runUntilIdle();

    expect(app.requests.map(({ shopId }) => shopId)).toEqual(shops);
    expect(app.listDeadLetters().map(({ code }) => code)).toEqual(errors);
  });
});

describe('"Keep an import from delaying paying tenants"', () => {
  interface Import {
    readonly job: keyof ShopJobs;
    readonly shops: number;
    readonly orders: number;
    readonly edits?: readonly Edit[];
  }

  /**
   * Returns the longest wait of a paying shop's five orders for each of three seeds, in seconds. Each request takes 20
   * seconds, so an order that finds no free worker waits for more than 10, however lucky it is in the queue.
   */
  async function measureWaits({ job, shops, orders, edits = [] }: Import) {
    const waits = [];
    for (const seed of [1, 2, 3]) {
      const app = await startApp({ edits, seed, latency: seconds(20) });
      const { jobs, clock } = app.local;
      const backlog = range(shops).flatMap((shop) =>
        range(orders).map((order) => toRequest(`trial-${shop}`, order)),
      );
      await jobs.submitMany(app[job], backlog);
      await clock.advance(seconds(5));

      const submittedAt = clock.now();
      const paid = range(5).map((order) => toRequest('paying', order));
      await jobs.submitMany(app.sendOrder, paid);
      await clock.advance(minutes(1));

      const starts = app.requests.filter(({ shopId }) => shopId === 'paying').map(({ at }) => at);
      expect(starts).toHaveLength(5);
      waits.push((Math.max(...starts) - submittedAt) / 1_000);
    }
    return waits;
  }

  it.each<[string, Import]>([
    ["one shop's backlog in the same job", { job: 'sendOrder', shops: 1, orders: 60 }],
    ['imports that occupy all workers of their job', { job: 'importOrder', shops: 30, orders: 3 }],
  ])('starts new orders immediately despite %s', async (_, bulk) => {
    expect(Math.max(...(await measureWaits(bulk)))).toBeLessThan(2);
  });

  it.each<[string, Import]>([
    ['no limit', { job: 'sendOrder', shops: 1, orders: 60, edits: [[/^ {2}limit: .*$/m, '']] }],
    ['ten imports in the same job', { job: 'sendOrder', shops: 10, orders: 6 }],
  ])('against the advice: delays new orders with %s', async (_, bulk) => {
    expect(Math.min(...(await measureWaits(bulk)))).toBeGreaterThan(10);
  });
});

describe('"List a tenant\'s jobs"', () => {
  it("shows only the shop's jobs, newest first, with their times and errors", async () => {
    const app = await startApp();
    app.statuses.set('refused', 422).set('retried', 503);
    const submittedAt = app.local.clock.now();
    await app.local.jobs.submit(app.importOrder, toRequest('ada', 'old'));
    await app.local.clock.advance(seconds(1));
    await app.receiveOrder('ada', 'refused');
    await app.receiveOrder('bob', 'other');
    await app.receiveOrder('ada', 'retried');

    const endedAt = expect.any(Number);
    expect(await app.listRecentJobs('ada')).toMatchObject([
      { key: 'ada/retried', status: 'waiting', endedAt: undefined, error: 'http-503' },
      { key: 'ada/refused', status: 'failed', endedAt, error: 'http-422' },
      { name: 'import-order', status: 'succeeded', submittedAt, endedAt, error: undefined },
    ]);
  });

  it('stops after 50 jobs', async () => {
    const app = await startApp();
    const requests = range(51).map((order) => toRequest('ada', order));
    await app.local.jobs.submitMany(app.importOrder, requests);

    expect(await app.listRecentJobs('ada')).toHaveLength(50);
  });
});

describe('"Close, erase and reopen a tenant"', () => {
  /** Lets the shop uninstall the app while its order 1 is being retried. */
  async function uninstall(...edits: readonly Edit[]) {
    const app = await startApp({ edits });
    app.statuses.set('1', 503).set('refused', 422);
    await app.receiveOrder('ada', 'refused');
    await app.receiveOrder('ada', '1');
    await app.receiveEvent('uninstall');
    app.statuses.clear();
    app.requests.length = 0;
    return app;
  }

  it('cancels an unfinished job at uninstall, but not a failed one', async () => {
    const app = await uninstall();

    expect(await app.getStatus()).toBe('closed');
    expect(await app.listRecentJobs('ada')).toMatchObject([
      { status: 'cancelled' },
      { status: 'failed' },
    ]);
    expect(app.local.events(app.sendOrder).at(-1)?.type).toBe('send-order.cancelled');
  });

  it("drops a late webhook without a dead letter, and still serves another shop's", async () => {
    const app = await uninstall();

    await app.receiveOrder('ada', 'late');
    await app.receiveOrder('bob', 'new');

    expect(await app.local.runUntilIdle()).toEqual({ kind: 'idle' });
    expect(app.requests).toMatchObject([{ shopId: 'bob' }]);
    expect(app.listDeadLetters()).toEqual([]);
  });

  it('against the advice: makes a dead letter of a late webhook without the setting', async () => {
    const app = await uninstall(['tenant: ({ body }) => body.shopId,', '']);

    await app.receiveOrder('ada', 'late');

    expect(app.listDeadLetters()).toMatchObject([{ code: 'tenant-closed' }]);
  });

  it("also drops a webhook whose submission is in the handler's writes", async () => {
    const app = await uninstall(
      ['{ jobs }', '{ done }'],
      [
        /await jobs\.submit\(sendOrder, \{(.*)\}\);/,
        'return done({ writes: [{ submit: sendOrder, $1 }] });',
      ],
    );

    await app.receiveOrder('ada', 'late');

    expect(app.listDeadLetters()).toEqual([]);
    expect(app.local.telemetry('message-dropped')).toMatchObject([{ tenant: 'ada' }]);
  });

  it('lets a closed shop return within a minute, but refuses the key of a cancelled job', async () => {
    const app = await uninstall();

    await app.receiveEvent('install', minutes(1));
    await app.receiveOrder('ada', '2');
    await app.receiveOrder('ada', '1');
    await app.local.runUntilIdle();

    expect(app.requests).toMatchObject([{ orderId: '2' }]);
    expect(app.listDeadLetters()).toMatchObject([{ code: 'job-key-conflict' }]);
  });

  it('reopens a shop only after its erasure, and then runs an old key again', async () => {
    const app = await uninstall();

    await app.receiveEvent('delete');
    await app.receiveEvent('install', hours(25));
    expect(await app.getStatus()).toBe('erasing');
    await app.local.clock.advance(hours(22));
    expect(await app.getStatus()).toBe('open');
    expect(await app.listRecentJobs('ada')).toEqual([]);

    await app.receiveOrder('ada', '1');
    expect(app.requests).toMatchObject([{ orderId: '1' }]);
  });

  it('against the advice: keeps a returning shop closed if its erasure has a startAt', async () => {
    const app = await uninstall();
    const startAt = new Date(app.local.clock.now() + days(30));
    const input = { tenant: 'ada', action: 'erase' } as const;
    await app.local.jobs.submit(tenantAction, { key: 'later', input, startAt });

    await app.receiveEvent('install', hours(1));

    expect(await app.getStatus()).toBe('closed');
  });

  it('leaves a shop open at its first installation', async () => {
    const app = await startApp();

    await app.receiveEvent('install');

    expect(await app.getStatus()).toBe('open');
    expect(app.local.events(tenantAction)).toMatchObject([{ type: 'lanekeeper-tenant.succeeded' }]);
  });
});

describe('"Erase a tenant from your own systems"', () => {
  /** Submits an erasure and then a return of the same shop. The other service answers the deletion with `status`. */
  async function eraseAndReopen(status = 200) {
    const { sendOrder } = loadApp([]);
    const { shopAction } = loadExample<{ shopAction: Job<string, TenantActionInput> }>(
      'shop-action.ts',
    );
    const local = await startLocal({ jobs: [sendOrder, shopAction] });
    onTestFinished(() => local[Symbol.asyncDispose]());
    const requests = fakeServer(Response.json({ id: 'deletion-1' }, { status }));
    for (const action of ['erase', 'reopen'] as const)
      await local.jobs.submit(shopAction, { key: action, input: { tenant: 'ada', action } });
    const getStatus = async () => (await local.jobs.getTenant('ada')).status;
    return { local, shopAction, requests, getStatus };
  }

  it('deletes the data after the erasure, and then reopens the shop', async () => {
    const { local, shopAction, requests, getStatus } = await eraseAndReopen();

    await local.clock.advance(hours(25));
    expect(requests).toEqual([]);
    await local.clock.advance(hours(22));

    expect(requests).toMatchObject([{ id: 'deletions', body: '{"tenant":"ada"}' }]);
    expect(await local.jobs.get(shopAction, 'erase')).toMatchObject({
      output: { notErased: expect.arrayContaining([expect.stringContaining('Dead letters')]) },
    });
    expect(await getStatus()).toBe('open');
  });

  it('keeps the shop closed while the deletion has failed', async () => {
    const { local, requests, getStatus } = await eraseAndReopen(422);

    await local.clock.advance(days(3));

    expect(requests).toHaveLength(1);
    expect(await getStatus()).toBe('erased');
  });

  it("deletes the job, which has the shop's id, after its retention", async () => {
    const { local, shopAction } = await eraseAndReopen();

    await local.clock.advance(days(35));
    expect(await local.jobs.get(shopAction, 'erase')).toMatchObject({ status: 'succeeded' });
    await local.clock.advance(days(5));

    expect(await local.jobs.get(shopAction, 'erase')).toBeUndefined();
  });
});
