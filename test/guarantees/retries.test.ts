import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import {
  type Attempt,
  type Duration,
  days,
  defineJob,
  hours,
  type Job,
  minutes,
  permanent,
  seconds,
} from 'lanekeeper';
import { crashWorker, type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

const notifications = { payment: z.object({ cents: z.number() }) };

type Order = Attempt<string, never, typeof notifications>;
type Settings = {
  readonly group?: { key: () => string; onFailure: 'block' | 'continue' };
  readonly limit?: { concurrency: number; rate: { count: number; per: Duration } };
  readonly retention?: Duration;
};

const bug = () => permanent('bug', 'there is a bug');

/** Submits the order `a`, and runs it until it ends or waits. */
async function submitOrder(
  run: (job: Order) => Promise<unknown>,
  settings: Settings = {},
  runOn: 'lambda' | 'container' = 'lambda',
) {
  const order = defineJob({ name: 'order', input: z.string(), notifications, run, ...settings });
  const local = await startLocal({ jobs: [order], runOn });
  await local.jobs.submit(order, { key: 'a', input: 'first' });
  await local.runUntilIdle();
  return Object.assign(local, {
    order,
    read: () => local.jobs.get(order, 'a'),
    pay: (id: string) => local.jobs.notify(order, 'a', { name: 'payment', id, data: { cents: 5 } }),
    async retry(options?: { from?: string; force?: boolean; input?: string }) {
      await local.jobs.retry(order, 'a', options);
      await local.clock.advance(minutes(2));
      return local.jobs.get(order, 'a');
    },
  });
}

/** Charges, ships, and refunds if that fails. `calls` has the name and the idempotency key of each step that ran. */
function createShop() {
  const shop = {
    hasBug: true,
    calls: [] as [name: string, key: string][],
    listNames: () => shop.calls.map(([name]) => name).join(' '),
    countKeys: (step: string) =>
      new Set(shop.calls.filter(([name]) => name === step).map(([, key]) => key)).size,
    async run(job: Order) {
      if (job.key !== 'a') return void shop.calls.push([job.key, '']);
      const step = (name: string) =>
        job.step(name, ({ idempotencyKey }) => {
          shop.calls.push([name, idempotencyKey]);
          if (name === 'ship' && shop.hasBug && job.input === 'first') throw bug();
        });
      await step('charge');
      try {
        await step('ship');
      } catch (error) {
        await step('refund');
        throw error;
      }
    },
  };
  return shop;
}

describe('a retry of a job that has caught the error of a step', () => {
  it('is refused with the steps to choose from, and changes nothing', async () => {
    await using local = await submitOrder(createShop().run);
    const before = await local.read();

    await expect(local.retry()).rejects.toMatchObject({
      code: 'retry-needs-step',
      message: expect.stringMatching(
        /error of "ship".*"charge", "ship", "refund".*undone.*"force"/,
      ),
    });
    expect((await local.read())?.version).toBe(before?.version);
  });

  it.each(['lambda', 'container'] as const)(
    'charges again with a new key from "charge", and ships with the old one (%s)',
    async (runOn) => {
      const shop = createShop();
      await using local = await submitOrder(shop.run, {}, runOn);
      shop.hasBug = false;

      expect(await local.retry({ from: 'charge' })).toMatchObject({ status: 'succeeded' });
      expect(shop.listNames()).toBe('charge ship refund charge ship');
      expect(['charge', 'ship'].map(shop.countKeys)).toEqual([2, 1]);
      expect(await local.jobs.readStep(local.order, 'a', 'charge')).toMatchObject({
        idempotencyKey: shop.calls[3]?.[1],
      });
    },
  );

  it('only ships from "ship"', async () => {
    const shop = createShop();
    await using local = await submitOrder(shop.run);
    shop.hasBug = false;

    expect(await local.retry({ from: 'ship' })).toMatchObject({ status: 'succeeded' });
    expect(shop.listNames()).toBe('charge ship refund ship');
    expect(shop.countKeys('ship')).toBe(1);
  });

  it('gives each charge and each refund its own key if it fails again and again', async () => {
    const shop = createShop();
    await using local = await submitOrder(shop.run);

    await local.retry({ from: 'charge' });
    await local.retry({ from: 'charge' });

    expect(['charge', 'ship', 'refund'].map(shop.countKeys)).toEqual([3, 1, 3]);
    await expect(local.retry()).rejects.toMatchObject({ code: 'retry-needs-step' });
  });

  it('forgets nothing with force', async () => {
    const shop = createShop();
    await using local = await submitOrder(shop.run);
    shop.hasBug = false;

    expect(await local.retry({ force: true })).toMatchObject({ failure: { code: 'bug' } });
    expect(shop.listNames()).toBe('charge ship refund');
  });

  it('needs the step with a corrected input too', async () => {
    await using local = await submitOrder(createShop().run);

    await expect(local.retry({ input: 'second' })).rejects.toMatchObject({
      code: 'retry-needs-step',
    });
    expect(await local.retry({ input: 'second', from: 'charge' })).toMatchObject({
      status: 'succeeded',
    });
  });

  it.each<[string, (job: Order) => unknown]>([
    ['bug', () => Promise.reject(bug())],
    ['step-not-json', () => new Date(0)],
    ['crashed-too-often', () => crashWorker()],
  ])('needs no step if it then fails with %s in a step with a long name', async (code, fail) => {
    let hasBug = true;
    await using local = await submitOrder(async (job) => {
      await job.step('optional', () => Promise.reject(bug())).catch(() => {});
      await job.step('x'.repeat(200), async () => (hasBug ? await fail(job) : null) as null);
    });
    await local.clock.advance(hours(4));
    expect(await local.read()).toMatchObject({ failure: { code } });
    hasBug = false;

    expect(await local.retry()).toMatchObject({ status: 'succeeded' });
  });
});

describe('a retry from a step', () => {
  it.each(['chrage', '', 7, null])(
    'refuses the name %j, and lists the right ones',
    async (from) => {
      await using local = await submitOrder(createShop().run);

      await expect(local.retry({ from: from as string })).rejects.toMatchObject({
        code: 'step-missing',
        message: expect.stringContaining(
          `${JSON.stringify(from)}. Its last steps and waits were "charge", "ship", "refund"`,
        ),
      });
    },
  );

  it('refuses a job that has not ended, even with force', async () => {
    await using local = await submitOrder(async (job) => {
      await job.step('charge', () => {});
      await job.sleep('pause', days(1));
    });

    await expect(local.retry({ from: 'charge', force: true })).rejects.toMatchObject({
      code: 'job-unfinished',
    });
  });

  it('recovers a job that a saved value has led to its failure', async () => {
    const answers = [{ declined: true }, { declined: false }];
    await using local = await submitOrder(async (job) => {
      if ((await job.step('charge', () => answers.shift()))?.declined) throw bug();
    });

    expect(await local.retry()).toMatchObject({ status: 'failed' });
    expect(await local.retry({ from: 'charge' })).toMatchObject({ status: 'succeeded' });
  });

  it('repeats the steps of a parallel branch that ended later, and begins its open waits anew', async () => {
    const calls: string[] = [];
    let hasBug = true;
    await using local = await submitOrder(async (job) => {
      const step = (name: string) => job.step(name, () => void calls.push(name));
      const left = step('early')
        .then(() => job.sleep('short', seconds(5)))
        .then(() => step('late'));
      const right = job.sleep('shorter', seconds(2)).then(() => step('chosen'));
      const paid = job.waitFor('payment', { timeout: hours(1) });
      await Promise.all([left, right]);
      if (hasBug) throw bug();
      await paid;
    });
    await local.clock.advance(days(1));
    hasBug = false;

    expect(await local.retry({ from: 'chosen' })).toMatchObject({ reason: 'notification' });
    expect(calls).toEqual(['early', 'chosen', 'late', 'chosen', 'late']);
  });

  it('forgets more steps than one update can remove', async () => {
    let calls = 0;
    await using local = await submitOrder(async (job) => {
      await job.step('first', () => {});
      await Promise.all([...Array(250).keys()].map((n) => job.step(`${n}`, () => void calls++)));
      if (calls === 250) throw bug();
    });

    expect(await local.retry({ from: 'first' })).toMatchObject({ status: 'succeeded' });
    expect(calls).toBe(500);
  });

  it('runs once although the response to its write is lost', async () => {
    const shop = createShop();
    await using local = await submitOrder(shop.run);
    local.faults.loseResponse('commit');

    const retrying = local.jobs.retry(local.order, 'a', { from: 'charge' });
    await local.clock.advance(minutes(2));
    await retrying;

    expect(shop.listNames()).toBe('charge ship refund charge ship refund');
  });

  it.each([
    ['block', 'charge ship refund charge ship b'],
    ['continue', 'charge ship refund b charge ship'],
  ] as const)('keeps to its group with %s, its limit and its rate', async (onFailure, names) => {
    const shop = createShop();
    const limit = { concurrency: 1, rate: { count: 1, per: seconds(20) } };
    await using local = await submitOrder(shop.run, {
      group: { key: () => 'g', onFailure },
      limit,
    });
    await local.jobs.submit(local.order, { key: 'b', input: '' });
    shop.hasBug = false;

    expect(await local.retry({ from: 'charge' })).toMatchObject({ status: 'succeeded' });
    expect(shop.listNames()).toBe(names);
  });

  it('leaves no file of a forgotten step once the retention is over', async () => {
    await using local = await submitOrder(
      async (job) => {
        if (job.generation === 1)
          await job.step('draw', () => job.writeFile('a.txt', 'a', plainText));
        throw bug();
      },
      { retention: days(3) },
    );
    await local.retry({ from: 'draw' });
    await local.clock.advance(days(4));

    expect(await listFiles(local)).toEqual([]);
  });
});

const plainText = { contentType: 'text/plain' };

const listFiles = (local: Pick<LocalEnvironment, 'backend'>) =>
  Readable.from(local.backend.bucket.list('results/')).toArray();

describe('a payment that arrives after its timeout', () => {
  /** The payment arrives while the job releases the seat. */
  async function payLate() {
    const local = await submitOrder(async (job) => {
      const payment = await job.waitFor('payment', { timeout: minutes(10) });
      if (payment) return payment.id;
      await job.sleep('release', minutes(5));
      throw permanent('unpaid', 'no payment arrived');
    });
    await local.clock.advance(minutes(12));
    await local.pay('p'.repeat(100));
    await local.clock.advance(minutes(5));
    return local;
  }

  it('is listed as unread, and a later one is refused', async () => {
    await using local = await payLate();

    await expect(local.pay('later')).rejects.toMatchObject({ code: 'job-ended' });
    expect(await local.read()).toMatchObject({
      status: 'failed',
      unread: [{ name: 'payment', id: 'p'.repeat(100), data: { cents: 5 } }],
    });
  });

  it('is taken after a retry from the wait, which a plain retry asks for', async () => {
    await using local = await payLate();

    await expect(local.retry()).rejects.toMatchObject({
      code: 'retry-needs-step',
      message: expect.stringContaining('timeout of "payment"'),
    });
    expect(await local.retry({ from: 'payment' })).toMatchObject({
      output: 'p'.repeat(100),
      unread: [],
    });
  });
});

describe('a cancelled child', () => {
  /** Sends four invoices, of which an operator cancels the third while it sleeps. */
  async function cancelInvoice({ hasFinally = false, hasKeys = false } = {}) {
    const sent: string[] = [];
    const invoice = defineJob({
      name: 'invoice',
      input: z.number(),
      retention: days(5),
      async run(job) {
        const page = await job.step('render', () => String(job.input).repeat(5_000));
        const file = await job.step('print', () => job.writeFile('invoice.txt', page, plainText));
        if (job.input === 3) await job.sleep('slow', hours(1));
        await job.step('send', () => void sent.push(page.slice(0, 1)));
        return job.complete({ file });
      },
    });
    const requests = [1, 2, 3, 4].map((input) => ({
      input,
      ...(hasKeys && { key: `may-${input}` }),
    }));
    const billing = defineJob({
      name: 'billing',
      input: z.null(),
      uses: [invoice],
      async run(job) {
        try {
          await job.all('invoices', invoice, requests);
        } finally {
          if (hasFinally) await job.step('unlock', () => {});
        }
      },
    });
    const local = await startLocal({ jobs: [invoice, billing] });
    await local.jobs.submit(billing, { key: 'may', input: null });
    await local.runUntilIdle();
    const [{ key = '' } = {}] = await local.jobs.list(invoice, { status: 'waiting' }).toArray();
    await local.jobs.cancel(invoice, key);
    await local.runUntilIdle();
    return Object.assign(local, { invoice, billing, key, sent });
  }

  it.each([
    { hasFinally: false, hasKeys: false },
    { hasFinally: false, hasKeys: true },
    { hasFinally: true, hasKeys: false },
  ])(
    'is retried with force and then its parent, and each invoice is sent once: %j',
    async (options) => {
      await using local = await cancelInvoice(options);
      const { invoice, billing, key } = local;
      await expect(local.jobs.retry(invoice, key)).rejects.toMatchObject({
        code: 'job-ended',
        message: expect.stringContaining('force: true'),
      });

      await local.jobs.retry(invoice, key, { force: true });
      await local.clock.advance(hours(2));
      if (options.hasFinally)
        await expect(local.jobs.retry(billing, 'may')).rejects.toMatchObject({
          code: 'retry-needs-step',
        });
      await local.jobs.retry(billing, 'may', options.hasFinally ? { from: 'invoices' } : {});
      await local.runUntilIdle();

      expect(await local.jobs.get(billing, 'may')).toMatchObject({ status: 'succeeded' });
      expect(local.sent.toSorted()).toEqual(['1', '2', '3', '4']);
    },
  );

  it('still has the file and the large value of its steps more than a day later', async () => {
    await using local = await cancelInvoice();
    await local.clock.advance(hours(26));

    await local.jobs.retry(local.invoice, local.key, { force: true });
    await local.runUntilIdle();

    const view = await local.jobs.get(local.invoice, local.key);
    const file = view?.status === 'succeeded' ? view.file : undefined;
    expect(file && (await text(file.open()))).toBe('3'.repeat(5_000));
  });

  it('loses its files when its retention is over', async () => {
    await using local = await cancelInvoice();
    await local.jobs.cancel(local.billing, 'may');

    await local.clock.advance(days(6));

    expect(await listFiles(local)).toEqual([]);
  });

  it('that never ran still waits for its start time, and then begins with the current code', async () => {
    const child = defineJob({
      name: 'child',
      input: z.null(),
      codeVersion: 2,
      run: async (job) => job.codeVersion,
    });
    await using local = await startParent(child, (startAt) => ({ key: 'c', input: null, startAt }));
    await local.jobs.cancel(child, 'c');

    expect(await local.jobs.retry(child, 'c', { force: true })).toMatchObject({ reason: 'time' });
    await local.clock.advance(hours(2));
    expect(await local.jobs.get(child, 'c')).toMatchObject({ output: 2 });
  });

  it('keeps its own children beyond their retention, because its retry reads them', async () => {
    const leaf = defineJob({
      name: 'leaf',
      input: z.null(),
      retention: days(1),
      run: async () => 'leaf',
    });
    const child = defineJob({
      name: 'child',
      input: z.null(),
      uses: [leaf],
      async run(job) {
        const leaves = await job.all('leaves', leaf, [{ input: null }]);
        await job.sleep('pause', hours(1));
        return (await leaves.results().toArray()).length;
      },
    });
    await using local = await startParent(child, () => ({ key: 'c', input: null }), leaf);
    await local.jobs.cancel(child, 'c');
    await local.clock.advance(hours(26));

    await local.jobs.retry(child, 'c', { force: true });
    await local.runUntilIdle();

    expect(await local.jobs.get(child, 'c')).toMatchObject({ output: 1 });
  });
});

/** Starts the job `parent` with the key `p`. It calls a child, and then fails. */
async function startParent(
  child: Job,
  createRequest: (inAnHour: Date) => { key: string; input: null },
  ...others: Job[]
) {
  const parent: Job = defineJob({
    name: 'parent',
    input: z.number(),
    uses: [child],
    async run(job) {
      await job.step('charge', () => {});
      await job.call('work', child, createRequest(new Date(job.input)));
      throw bug();
    },
  });
  const local = await startLocal({ jobs: [parent, child, ...others] });
  await local.jobs.submit(parent, { key: 'p', input: local.clock.now() + hours(1) });
  await local.runUntilIdle();
  return Object.assign(local, { parent });
}

it('refuses to repeat a step whose child has succeeded, and with force starts no job twice', async () => {
  let runs = 0;
  const child = defineJob({ name: 'child', input: z.null(), run: async () => ++runs });
  await using local = await startParent(child, () => ({ key: 'c', input: null }));

  await expect(local.jobs.retry(local.parent, 'p', { from: 'charge' })).rejects.toMatchObject({
    code: 'step-started-jobs',
    message: expect.stringContaining('step "work"'),
  });
  await local.jobs.retry(local.parent, 'p', { from: 'charge', force: true });
  await local.runUntilIdle();

  expect(runs).toBe(1);
  expect(local.events(local.parent).map(({ data }) => data)).toMatchObject([
    { code: 'bug' },
    { code: 'bug' },
  ]);
});

describe('the cancel of a failed job', () => {
  const group = { key: () => 'g', onFailure: 'block' } as const;

  it('publishes both events with the reason, lets the group go on, and is final', async () => {
    const shop = createShop();
    await using local = await submitOrder(shop.run, { group });
    await local.jobs.submit(local.order, { key: 'b', input: '' });

    await local.jobs.cancel(local.order, 'a', { reason: 'paid by hand' });
    await local.runUntilIdle();

    expect(local.events(local.order)).toMatchObject([
      { type: 'order.failed', sequence: 1 },
      { type: 'order.cancelled', sequence: 2, data: { reason: 'paid by hand' } },
      { type: 'order.succeeded' },
    ]);
    expect(await local.jobs.list(local.order, { status: 'failed' }).toArray()).toEqual([]);
    for (const options of [{}, { force: true }, { from: 'charge', force: true }])
      await expect(local.retry(options)).rejects.toMatchObject({
        code: 'job-ended',
        message: expect.stringContaining('new key'),
      });
  });

  it('begins its retention anew', async () => {
    await using local = await submitOrder(createShop().run, { retention: days(2) });
    await local.clock.advance(hours(36));

    await local.jobs.cancel(local.order, 'a');

    await local.clock.advance(hours(36));
    expect(await local.read()).toMatchObject({ status: 'cancelled' });
  });

  it('has room for its event when the row is too full for another retry', async () => {
    await using local = await submitOrder(() =>
      Promise.reject(permanent('bug', 'x'.repeat(4_000))),
    );
    const retryUntilFull = async () => {
      for (;;) await local.jobs.retry(local.order, 'a').then(() => local.runUntilIdle());
    };
    await expect(retryUntilFull()).rejects.toMatchObject({ code: 'events-full' });

    await local.jobs.cancel(local.order, 'a', { reason: '\u0001'.repeat(4_096) });
    await local.runUntilIdle();

    expect(local.events(local.order).at(-1)).toMatchObject({ type: 'order.cancelled' });
  });

  it('neither wakes its parent nor changes its counts', async () => {
    const child = defineJob({
      name: 'child',
      input: z.boolean(),
      run: (job) => (job.input ? job.sleep('slow', hours(1)) : Promise.reject(bug())),
    });
    const parent = defineJob({
      name: 'parent',
      input: z.null(),
      uses: [child],
      async run(job) {
        const requests = [false, true].map((input) => ({ key: String(input), input }));
        const { failed, results } = await job.all('both', child, requests, { allowFailures: true });
        return { failed, statuses: (await results().toArray()).map(({ status }) => status) };
      },
    });
    await using local = await startLocal({ jobs: [parent, child] });
    await local.jobs.submit(parent, { key: 'p', input: null });
    await local.runUntilIdle();

    await local.jobs.cancel(child, 'false');
    await local.clock.advance(hours(2));

    expect(await local.jobs.get(parent, 'p')).toMatchObject({
      generation: 2,
      output: { failed: 1, statuses: ['cancelled', 'succeeded'] },
    });
  });

  it('cancels its failed child too', async () => {
    const child = defineJob({ name: 'child', input: z.null(), run: () => Promise.reject(bug()) });
    await using local = await startParent(child, () => ({ key: 'c', input: null }));

    await local.jobs.cancel(local.parent, 'p');
    await local.runUntilIdle();

    expect(local.events(child).map(({ type }) => type)).toEqual([
      'child.failed',
      'child.cancelled',
    ]);
    expect(local.events(local.parent).map(({ type }) => type)).toEqual([
      'parent.failed',
      'parent.cancelled',
    ]);
  });
});
