import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { type Attempt, defineJob, hours, minutes, permanent } from '../../../lib/index.ts';
import { createCli } from '../../support/cli.ts';
import { startOperator } from './on-call.ts';

const common = { input: z.null(), retry: { maxAttempts: 1 } };
const request = (key: string) => ({ key, input: null });

/** A bug makes each purchase fail until `world.isFixed` is set. A purchase with the key `slow` first takes two hours. */
function defineJobs() {
  const world = { isFixed: false, shipped: [] as string[] };
  const purchase = defineJob({
    ...common,
    name: 'purchase',
    async run(job) {
      if (job.key === 'slow') await job.sleep('backorder', hours(2));
      if (!world.isFixed) throw new TypeError('a bug');
      world.shipped.push(job.key);
    },
  });
  const basket = defineJob({
    ...common,
    name: 'basket',
    uses: [purchase],
    run: (job) => job.call('buy', purchase, request('a')),
  });
  return { world, purchase, basket };
}

type Jobs = Omit<ReturnType<typeof defineJobs>, 'world'>;
type OrderAttempt = Attempt<null, Jobs[keyof Jobs]>;
type Run = (job: OrderAttempt, jobs: Jobs) => Promise<unknown>;

/** Runs an order for an hour, in which its purchases fail, and then fixes their bug. */
async function failOrder(run: Run) {
  const { world, ...jobs } = defineJobs();
  const uses = [jobs.purchase, jobs.basket];
  const order = defineJob({
    ...common,
    name: 'order',
    uses,
    run: async (job) => {
      const result = await run(job, jobs);
      // `job.all` returns an object with a method, which can't be an output.
      return ('results' in Object(result) ? null : result) as null;
    },
  });
  const { local, source } = startOperator({ jobs: [order, ...uses] });
  await local.jobs.submit(order, request('o-1'));
  await local.clock.advance(hours(1));
  world.isFixed = true;
  async function retry(flags = '--status failed --yes', ask?: () => Promise<string>) {
    const { code, stdout, stderr } = await createCli(source, ask)(`jobs retry purchase ${flags}`);
    await local.clock.advance(minutes(1));
    return { code, text: stdout + stderr, shipped: world.shipped.toSorted() };
  }
  return { local, source, order, retry };
}

const refund = (job: OrderAttempt) => job.step('refund', () => {});
const buy: Run = (job, { purchase }) => job.call('buy', purchase, request('a'));
const buyAll = (job: OrderAttempt, { purchase }: Jobs, keys: readonly string[]) =>
  job.all('buy', purchase, keys.map(request), { allowFailures: true });
const buyOrRefund: Run = (job, jobs) => buy(job, jobs).catch(() => refund(job));

describe('a retry of many jobs', () => {
  it.each<[string, Run, string]>([
    [
      'has caught the failure and refunded',
      buyOrRefund,
      'parent order o-1 has continued with the step "refund"',
    ],
    [
      'has refunded after allowFailures, and now sleeps',
      async (job, jobs) => {
        await buyAll(job, jobs, ['a']);
        await refund(job);
        await job.sleep('later', hours(9));
      },
      'has continued with the step "refund"',
    ],
    [
      'has failed in its refund, which may have taken effect',
      (job, jobs) =>
        buy(job, jobs).catch(() =>
          job.step('refund', () => Promise.reject(permanent('lost', 'no answer'))),
        ),
      'has caught the failure',
    ],
    [
      'has failed in its refund after allowFailures',
      (job, jobs) =>
        buyAll(job, jobs, ['a']).then(() =>
          job.step('refund', () => Promise.reject(new Error('no answer'))),
        ),
      'has continued without it',
    ],
    [
      'has submitted other work in job.complete after allowFailures',
      async (job, jobs) => {
        await buyAll(job, jobs, ['a']);
        return job.complete({
          writes: [{ submit: jobs.basket, ...request('later'), startAt: new Date('2100-01-01') }],
        });
      },
      'has completed with writes',
    ],
    [
      'has caught the failure and succeeded',
      (job, jobs) => buy(job, jobs).catch(() => {}),
      'has succeeded without it',
    ],
    [
      'has refunded at a deadline, before all children had ended',
      async (job, jobs) => {
        await Promise.race([buyAll(job, jobs, ['a', 'slow']), job.sleep('deadline', minutes(30))]);
        await refund(job);
        await job.sleep('later', hours(9));
      },
      'has continued with the step "refund"',
    ],
    [
      'has passed the failure on to a job that refunded',
      (job, { basket }) => job.call('fill', basket, request('b')).catch(() => refund(job)),
      'ancestor order o-1 has continued with the step "refund"',
    ],
  ])('leaves out a child whose parent %s', async (_, run, why) => {
    const { retry } = await failOrder(run);

    const { code, text, shipped } = await retry();

    expect({ code, shipped }).toEqual({ code: 1, shipped: [] });
    expect(text).toContain(why);
    expect(text).toMatch(/leaves out 1 child job .*--include-handled only if no parent has undone/);
  });

  it.each<[string, Run]>([
    ['has failed with it', buy],
    ['has only counted the failures', (job, jobs) => buyAll(job, jobs, ['a'])],
    ['still waits for another child', (job, jobs) => buyAll(job, jobs, ['a', 'slow'])],
    [
      "doesn't wait for it",
      (job, { purchase }) => job.submit('buy', purchase, request('a')).then(() => refund(job)),
    ],
    [
      'and grandparent have failed with it',
      (job, { basket }) => job.call('fill', basket, request('b')),
    ],
    [
      'has only saved steps before it and beside it',
      async (job, jobs) => {
        await job.sleep('first', minutes(1));
        await job.step('before', () => {});
        await Promise.all([buy(job, jobs), job.step('beside', () => {})]);
      },
    ],
  ])('includes a child whose parent %s', async (_, run) => {
    const { retry } = await failOrder(run);

    expect(await retry()).toMatchObject({ code: 0, shipped: ['a'] });
  });

  it.each(['--status failed --include-handled --yes', 'a'])(
    'retries a handled child with "%s"',
    async (flags) => {
      const { retry } = await failOrder(buyOrRefund);

      expect(await retry(flags)).toMatchObject({ code: 0, shipped: ['a'] });
    },
  );

  it("leaves out a child whose parent's steps were erased", async () => {
    const { local, order, retry } = await failOrder(buyOrRefund);
    await local.jobs.erase(order, 'o-1');

    expect(await retry()).toMatchObject({
      text: expect.stringContaining('is erased'),
      shipped: [],
    });
  });

  it('leaves out a child whose parent refunds while the operator reads the question', async () => {
    const { local, retry } = await failOrder((job, jobs) =>
      buyAll(job, jobs, ['a', 'slow']).then(() => refund(job)),
    );

    const result = await retry('--status failed', () =>
      local.clock.advance(hours(2)).then(() => 'y'),
    );

    expect(result).toMatchObject({ code: 1, shipped: ['slow'] });
    expect(result.text).toContain('Its failure may have been handled');
  });

  it('reads a parent once for the preview, however many children it has', async () => {
    const { source, retry } = await failOrder((job, jobs) => buyAll(job, jobs, ['a', 'b', 'c']));
    const read = vi.spyOn(source.backend.store, 'read');

    await retry('--status failed --dry-run');

    expect(read.mock.calls.filter(([, key]) => JSON.stringify(key).includes('order'))).toHaveLength(
      1,
    );
  });
});

it("keeps a group's order by leaving out the jobs behind a handled child", async () => {
  const run = () => Promise.reject(new TypeError('a bug'));
  const entry = defineJob({ ...common, name: 'entry', group: () => 'ada', run });
  const order = defineJob({
    ...common,
    name: 'order',
    uses: [entry],
    run: (job) => job.call('book', entry, request('first')).catch(() => job.step('undo', () => {})),
  });
  const { local, source, settle } = startOperator({ jobs: [order, entry] });
  await local.jobs.submit(order, request('o-1'));
  await settle();
  await local.jobs.submit(entry, request('second'));
  await settle();

  const { stdout } = await createCli(source)('jobs retry entry --status failed --yes');

  expect(stdout).toMatch(/no job to retry.*1 child job.*also leaves out 1 later job/s);
});
