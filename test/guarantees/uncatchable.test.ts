// A job that refunds in its `catch` must not refund every order because lanekeeper refuses something that its code does.

import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { onAws } from '../../lib/aws/index.ts';
import {
  type Attempt,
  createJobs,
  days,
  declareJob,
  defineJob,
  defineQueue,
  defineTable,
  hours,
  permanent,
  seconds,
} from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';

const jobs = createJobs(onAws());
const Parcel = z.object({ id: z.string() });
const withCard = (): z.input<typeof Parcel> => Object.assign({ id: 'a' }, { card: '4242' });
const members = defineTable({
  name: 'members',
  item: Parcel.extend({ credits: z.int().default(3) }),
  partitionKey: 'id',
});
const ship = defineJob({
  name: 'ship',
  input: Parcel,
  notifications: { packed: Parcel },
  run: (job) => job.sleep('wait', days(1)),
});
const submitShip = () => jobs.submit(ship, { key: 'b', input: withCard() });
const buy = { update: members, key: { id: 'a' }, add: { credits: 20 } } as const;
const creditCard = defineJob({
  name: 'credit',
  input: z.null(),
  uses: [members],
  retry: { classify: () => permanent('any', 'every error is final') },
  run: async (job) => job.complete({ writes: [{ put: members, item: withCard() }] }),
});
let refunds = 0;
const refund = () => void ++refunds;
const uses = [members, ship, creditCard];
type Job = Attempt<null, (typeof uses)[number]>;

describe("a refusal of the job's own code", () => {
  // biome-ignore format: each case is easier to compare on one line.
  it.each<[string, string, (job: Job) => Promise<unknown>]>([
    ['a put', 'item-invalid', (job) => job.commit('save', [{ put: members, item: withCard() }])],
    ['an add', 'item-invalid', (job) => job.commit('buy', [buy])],
    ['job.call', 'input-invalid', (job) => job.call('ship', ship, { input: withCard() })],
    ['job.jobs.notify', 'notification-invalid', (job) => job.jobs.notify(ship, 'a', { name: 'packed', id: '1', data: withCard() })],
    ['a client outside a step', 'input-invalid', submitShip],
    ['a step that wraps the error', 'input-invalid', (job) => job.step('ship', () => submitShip().then(() => {}, () => Promise.reject(permanent('no-ship', 'no'))))],
    ['a catch inside a step', 'input-invalid', (job) => job.step('ship', () => submitShip().then(() => {}, refund))],
    ['a call that a step forgets to await', 'notification-invalid', (job) => job.step('notify', () => void job.jobs.notify(ship, 'a', { name: 'packed', id: '1', data: withCard() }))],
    ['the child of job.call', 'child-failed', (job) => job.call('credit', creditCard, { input: null })],
    ['a child that may fail', 'child-failed', (job) => job.all('credit', creditCard, [{ input: null }], { allowFailures: true })],
  ])('fails the job instead of reaching its catch, for %s', async (_, code, work) => {
    refunds = 0;
    const order = defineJob({
      name: 'order',
      input: z.null(),
      uses,
      async run(job) {
        await work(job).catch(() => refund());
      },
    });
    await using local = await startLocal({ jobs: [order, ship, creditCard] });

    await local.jobs.submit(order, { key: 'a', input: null });
    await local.clock.advance(hours(1));

    expect(await local.jobs.get(order, 'a')).toMatchObject({ status: 'failed', failure: { code } });
    expect(refunds).toBe(0);
    expect(await local.jobs.readStep(order, 'a', 'ship')).toMatchObject({ kind: 'unsaved' });
  });

  it("still lets the catch handle an input that the child's schema refuses", async () => {
    const order = defineJob({
      name: 'order',
      input: z.null(),
      uses: [ship],
      run: (job) => job.call('ship', ship, { input: {} as never }).catch(() => 'caught'),
    });
    await using local = await startLocal({ jobs: [order, ship] });

    await local.jobs.submit(order, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(await local.jobs.get(order, 'a')).toMatchObject({ output: 'caught' });
  });

  it("doesn't fail a job whose message has caused it in a queue's handler", async () => {
    const orders = defineQueue({
      name: 'orders',
      schema: z.null(),
      uses: [ship],
      handle: async () => void (await submitShip()),
    });
    const sender = defineJob({
      name: 'sender',
      input: z.null(),
      run: (job): Promise<void> =>
        job.step('send', async () => {
          await local.queue(orders).send(null, { group: 'a' });
          await local.clock.sleep(seconds(10));
        }),
    });
    await using local = await startLocal({ jobs: [sender, ship], queues: [orders] });

    await local.jobs.submit(sender, { key: 'a', input: null });
    await local.clock.advance(hours(1));

    expect(local.telemetry('message-dead-lettered')).toHaveLength(1);
    expect(await local.jobs.get(sender, 'a')).toMatchObject({ status: 'succeeded' });
  });
});

describe('a refusal that code outside a job catches', () => {
  const ignore = () => {};

  it("is reported for a batch, without repeating the batch's other messages", async () => {
    const handled: string[] = [];
    const orders = defineQueue({
      name: 'orders',
      schema: z.string(),
      uses: [ship],
      async handleBatch(messages, context) {
        for (const { body: key } of messages) {
          const input = key === 'b' ? withCard() : { id: key };
          await context.jobs.submit(ship, { key, input }).catch(ignore);
          handled.push(key);
        }
      },
    });
    await using local = await startLocal({ jobs: [ship], queues: [orders] });

    for (const key of ['a', 'b', 'c']) await local.queue(orders).send(key, { group: 'a' });
    await local.runUntilIdle();

    expect(local.telemetry('call-refused')).toMatchObject([{ failure: { code: 'input-invalid' } }]);
    expect(handled).toEqual(['a', 'b', 'c']);
  });

  it("isn't confused with an input that the job's schema refuses", async () => {
    await using local = await startLocal({ jobs: [ship] });

    const submission = jobs.submit(ship, { key: 'a', input: {} as never });

    await expect(submission).rejects.toMatchObject({ code: 'input-invalid' });
    expect(local.telemetry('call-refused')).toEqual([]);
  });

  it("is logged for an API, without the field's value", async () => {
    await using local = await startLocal({ jobs: [ship] });

    await submitShip().catch(ignore);

    const messages = local.telemetry('call-refused').map(({ failure }) => failure.message);
    expect(messages).toEqual([expect.stringContaining('input.card')]);
    expect(messages.join()).not.toContain('4242');
  });
});

it("finishes a family after a child's output with an unlisted field, without repeating or undoing work", async () => {
  const work: string[] = [];
  let output = withCard();
  const child = defineJob(declareJob({ name: 'child', input: z.null(), output: Parcel }), {
    async run(job) {
      await job.step('express', () => Promise.reject(permanent('full', 'no'))).catch(() => {});
      await job.step('ship', () => work.push('ship'));
      return output;
    },
  });
  const parent = defineJob({
    name: 'parent',
    input: z.null(),
    uses: [child],
    run: (job) =>
      job
        .call('child', child, { key: 'a', input: null })
        .catch(() => job.step('refund', () => work.push('refund'))),
  });
  await using local = await startLocal({ jobs: [parent, child] });
  await local.jobs.submit(parent, { key: 'a', input: null });
  await local.runUntilIdle();
  expect(await local.jobs.get(child, 'a')).toMatchObject({
    failure: { code: 'output-invalid', message: expect.stringContaining('output.card') },
  });
  expect(await local.jobs.get(parent, 'a')).toMatchObject({
    failure: { message: expect.stringContaining('retry the child, and then retry this job') },
  });

  output = { id: 'a' };
  await local.jobs.retry(child, 'a');
  await local.runUntilIdle();
  await local.jobs.retry(parent, 'a');
  await local.runUntilIdle();

  expect(await local.jobs.get(parent, 'a')).toMatchObject({ output });
  expect(work).toEqual(['ship']);
});
