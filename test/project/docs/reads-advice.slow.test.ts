// The last two rules of "Read and change a row", followed and then broken.

import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import {
  defineJob,
  type Job,
  permanent,
  type Queue,
  seconds,
  type Table,
} from '../../../lib/index.ts';
import { type LocalEnvironment, simulate } from '../../../lib/local/index.ts';
import { type Edit, loadExample } from './examples.ts';

const { wallets } = loadExample<{ wallets: Table }>('wallets.ts');
const { payments } = loadExample<{ payments: Queue }>('payments.ts');
const ada = { ownerId: 'ada' };
const advice = { hasGroup: true, readsInStep: false };
const failedFor = (reason: string) => ({ kind: 'failed', reason: expect.stringContaining(reason) });

/** Another writer adds a cent to the same row, once a second. */
async function pay(local: LocalEnvironment, ...eventIds: readonly string[]) {
  for (const eventId of eventIds) {
    await local.queue(payments).send({ eventId, accountId: 'ada', cents: 1 }, { group: 'ada' });
    await local.clock.advance(seconds(1));
  }
}

describe('two jobs that store a value and then send it, beside payments', () => {
  /** Loads the page's first job, but lets it multiply by 10 and submit the given job. */
  function loadAddInterest(announce: unknown, readsInStep: boolean): Job {
    const edits: Edit[] = [
      [/export const announce.*?^\}\);/ms, "import { announce } from './announce.ts';"],
      ['* 1.1', '* 10'],
      ['job.tables.get(wallets, key)', readsInStep ? "job.step('read', () => $&)" : '$&'],
    ];
    const packages = { './announce.ts': { announce } };
    return loadExample<{ addInterest: Job }>('add-interest.ts', { edits, packages }).addInterest;
  }

  function simulateSends({ hasGroup, readsInStep }: typeof advice) {
    let local: LocalEnvironment;
    const sent = new Map<string, number>();
    const announce = defineJob({
      name: 'announce',
      input: z.object({ ownerId: z.string(), cents: z.number() }),
      ...(hasGroup && { group: () => 'ada' }),
      run: (job) =>
        job.step('send', async ({ idempotencyKey, signal }) => {
          const isFirstValue = job.input.cents < 10_000;
          if (isFirstValue) await local.clock.sleep(seconds(10), signal);
          sent.set(idempotencyKey, job.input.cents);
        }),
    });
    const addInterest = loadAddInterest(announce, readsInStep);
    return simulate({
      jobs: [addInterest, announce],
      queues: [payments],
      seeds: 100,
      async scenario(started) {
        local = started;
        sent.clear();
        await local.tables.commit([{ put: wallets, item: { ...ada, cents: 100 } }]);
        await Promise.all(
          ['a', 'b'].map((key) => local.jobs.submit(addInterest, { key, input: ada })),
        );
        await pay(local, 'x', 'y', 'z');
      },
      async check() {
        const [first = 0, second = 0] = sent.values();
        const balance = Number(local.row('wallets', ada)?.['cents']);
        expect(sent.size, 'not sent once').toBe(2);
        expect(first, 'out of order').toBeLessThan(second);
        // Each job multiplies by 10, so the values tell how many payments came before, between and after them.
        const counts = [first / 10 - 100, second / 10 - first, balance - second];
        expect(
          counts.reduce((a, b) => a + b),
          'lost a change',
        ).toBe(3);
      },
    });
  }

  it('send each stored value once, in order', async () => {
    expect(await simulateSends(advice)).toMatchObject({ kind: 'passed' });
  });

  it.each([
    ['send out of order without a group', { hasGroup: false }, 'out of order'],
    ['can fail for good if they read in a step', { readsInStep: true }, 'not sent once'],
  ])('%s', async (_, mistake, reason) => {
    expect(await simulateSends({ ...advice, ...mistake })).toMatchObject(failedFor(reason));
  });
});

describe("two jobs that copy a bank's total into a wallet, beside payments", () => {
  type Trouble = 'gets a slow answer' | 'fails, and an operator retries it';

  function simulateCopies({ hasGroup, readsInStep }: typeof advice, trouble: Trouble) {
    let local: LocalEnvironment;
    let total = 0;
    let hasBug = false;
    async function fetchTotal() {
      const answer = total;
      if (answer === 1) await local.clock.sleep(seconds(10));
      return answer;
    }
    const copy = defineJob({
      name: 'copy',
      input: z.null(),
      ...(hasGroup && { group: () => 'ada' }),
      uses: [wallets],
      async run(job) {
        await job.step('log in', async () => {});
        const paidOut = await (readsInStep ? job.step('fetch', fetchTotal) : fetchTotal());
        if (hasBug && job.key === 'older') throw permanent('bug', 'a bad release');
        return job.complete({ writes: [{ update: wallets, key: ada, set: { paidOut } }] });
      },
    });
    return simulate({
      jobs: [copy],
      queues: [payments],
      seeds: 100,
      async scenario(started) {
        [local, total, hasBug] = [started, 0, trouble !== 'gets a slow answer'];
        await local.tables.commit([{ put: wallets, item: { ...ada, cents: 0 } }]);
        for (const key of ['older', 'newer']) {
          total += 1;
          await local.jobs.submit(copy, { key, input: null });
          await pay(local, key);
        }
        if (!hasBug) return;
        await local.runUntilIdle();
        hasBug = false;
        await local.jobs.retry(copy, 'older');
      },
      async check() {
        expect(await local.jobs.get(copy, 'older')).toMatchObject({ status: 'succeeded' });
        expect(local.row('wallets', ada)?.['cents'], 'lost a payment').toBe(2);
        expect(local.row('wallets', ada)?.['paidOut'], 'an old answer').toBe(total);
      },
    });
  }

  describe.each<[Trouble, string, Partial<typeof advice>]>([
    ['gets a slow answer', 'without a group', { hasGroup: false }],
    ['fails, and an operator retries it', 'if they fetch in a step', { readsInStep: true }],
  ])('if the older one %s', (trouble, title, mistake) => {
    it('keep the newest total', async () => {
      expect(await simulateCopies(advice, trouble)).toMatchObject({ kind: 'passed' });
    });

    it(`overwrite it ${title}`, async () => {
      const result = await simulateCopies({ ...advice, ...mistake }, trouble);

      expect(result).toMatchObject(failedFor('an old answer'));
    });
  });
});
