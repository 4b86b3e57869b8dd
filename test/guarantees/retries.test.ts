import { days, defineJob, hours, minutes, permanent, seconds } from 'lanekeeper';
import { crashWorker } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  bug,
  createShop,
  listFiles,
  type Order,
  plainText,
  startParent,
  submitOrder,
} from '../support/orders.ts';

describe('a retry of a job that has caught the error of a step', () => {
  it('is refused with the steps to choose from, and changes nothing', async () => {
    await using local = await submitOrder(createShop().run);
    const before = await local.read();

    await expect(local.retry()).rejects.toMatchObject({
      code: 'retry-needs-step',
      message: expect.stringMatching(
        /"ship" has failed and that result is saved.*"charge", "ship", "refund".*charge that was refunded.*undone.*"force"/,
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
      message: expect.stringContaining('"payment" has timed out and that result is saved'),
    });
    expect(await local.retry({ from: 'payment' })).toMatchObject({
      output: 'p'.repeat(100),
      unread: [],
    });
  });
});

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
