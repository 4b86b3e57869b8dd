import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { defineJob, defineQueue, minutes, transient } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

/** An input of this size is uploaded to S3, so its submission takes longer than that of a small input. */
const largeText = 'x'.repeat(20_000);

const request = (key: string, { seller = 'ada', text = '' } = {}) => ({
  key,
  input: { seller, text },
});

/** `payout` and `refund` share their groups. The input `slow` takes a minute to validate for the first time. */
async function startShop() {
  const ran: string[] = [];
  let hasSlept = false;
  const settings = {
    input: z.object({ seller: z.string(), text: z.string() }).refine(async ({ text }) => {
      if (text === 'slow' && !hasSlept) {
        hasSlept = true;
        await sleep();
      }
      return text !== 'invalid';
    }),
    group: { name: 'seller', key: ({ seller }: { seller: string }) => seller },
    run: async ({ key }: { key: string }) => void ran.push(key),
  };
  const payout = defineJob({ ...settings, name: 'payout' });
  const refund = defineJob({ ...settings, name: 'refund' });
  const mail = defineJob({ ...settings, name: 'mail', group: ({ seller }) => seller });
  const imports = defineQueue({
    name: 'imports',
    schema: z.null(),
    uses: [payout],
    async handle(_, { jobs }) {
      const requests = [request('1', { text: largeText }), request('2'), request('3')];
      await Promise.all(requests.map((each) => jobs.submit(payout, each)));
    },
  });
  const local = await startLocal({ jobs: [payout, refund, mail], queues: [imports] });
  function sleep(): Promise<void> {
    return local.clock.sleep(minutes(1));
  }
  return {
    local,
    ran,
    payout,
    refund,
    mail,
    imports,
    /** Runs all jobs, and returns the error code of each call, or `ok`. */
    async finish(...calls: Promise<unknown>[]) {
      const results = Promise.allSettled(calls);
      await local.clock.advance(minutes(5));
      return (await results).map((each) => (each.status === 'rejected' ? each.reason.code : 'ok'));
    },
    /** Calls `interfere` before the job with this key is first written. */
    beforeWriting(key: string, interfere: () => Promise<void>) {
      const { store } = local.backend;
      const commit = store.commit.bind(store);
      let isPending = true;
      vi.spyOn(store, 'commit').mockImplementation(async (...args) => {
        if (isPending && JSON.stringify(args[0]).includes(`"key":"${key}"`)) {
          isPending = false;
          await interfere();
        }
        return commit(...args);
      });
    },
    sleep,
    [Symbol.asyncDispose]: () => local[Symbol.asyncDispose](),
  };
}

describe('submissions to a group that start together', () => {
  it.each([
    ['upload', largeText],
    ['validate', 'slow'],
  ])('keep their order if the first takes longer to %s', async (_, text) => {
    await using shop = await startShop();
    const { jobs } = shop.local;

    await shop.finish(
      jobs.submit(shop.payout, request('1', { text })),
      jobs.submit(shop.refund, request('2')),
      jobs.submit(shop.payout, request('3')),
    );

    expect(shop.ran).toEqual(['1', '2', '3']);
  });

  it('keep their order beside a list for several groups', async () => {
    await using shop = await startShop();
    const { jobs } = shop.local;
    shop.beforeWriting('1', shop.sleep);

    await shop.finish(
      jobs.submit(shop.payout, request('1', { text: largeText })),
      jobs.submitMany(shop.payout, [request('bob', { seller: 'bob' }), request('2'), request('3')]),
      jobs.submitMany(shop.payout, []),
      jobs.submit(shop.payout, request('4')),
    );

    expect(shop.ran.filter((key) => key !== 'bob')).toEqual(['1', '2', '3', '4']);
  });

  it("keep their order when a handler's first submission fails, and its message is retried", async () => {
    await using shop = await startShop();
    shop.local.faults.outage('s3', minutes(1));

    await shop.local.queue(shop.imports).send(null, { group: 'g' });
    await shop.local.runUntilIdle();

    expect(shop.ran).toEqual(['1', '2', '3']);
  });

  it('submit nothing behind a submission that the caller will repeat', async () => {
    await using shop = await startShop();
    const { jobs } = shop.local;
    shop.beforeWriting('1', () => Promise.reject(transient('no-answer', 'DynamoDB is down')));

    const codes = await shop.finish(
      jobs.submit(shop.payout, request('1', { text: largeText })),
      jobs.submit(shop.payout, request('2')),
      jobs.submit(shop.payout, request('3')),
      jobs.submit(shop.payout, request('bob', { seller: 'bob' })),
    );

    expect(codes).toEqual(['no-answer', 'submit-unconfirmed', 'submit-unconfirmed', 'ok']);
    expect(shop.ran).toEqual(['bob']);
  });

  it('continue in order after an invalid input and a conflict', async () => {
    await using shop = await startShop();
    const { jobs } = shop.local;

    const codes = await shop.finish(
      jobs.submit(shop.payout, request('1', { text: 'slow' })),
      jobs.submit(shop.payout, request('2', { text: 'invalid' })),
      jobs.submit(shop.payout, request('1', { text: 'another' })),
      jobs.submit(shop.payout, request('3')),
    );

    expect(codes).toEqual(['ok', 'input-invalid', 'job-key-conflict', 'ok']);
    expect(shop.ran).toEqual(['1', '3']);
  });
});

describe('a slow submission', () => {
  it("doesn't delay another group, or a call that starts later", async () => {
    await using shop = await startShop();
    const { jobs } = shop.local;
    shop.beforeWriting('slow', shop.sleep);

    const slow = jobs.submit(shop.payout, request('slow'));
    await jobs.submit(shop.payout, request('bob', { seller: 'bob' }));
    await jobs.submit(shop.payout, request('later'));
    await shop.finish(slow);

    expect(shop.ran.at(-1)).toBe('slow');
  });

  it("doesn't delay a job with another group name while it is validated", async () => {
    await using shop = await startShop();
    const { jobs } = shop.local;

    await shop.finish(
      jobs.submit(shop.payout, request('slow', { text: 'slow' })),
      jobs.submit(shop.mail, request('mail')),
    );

    expect(shop.ran).toEqual(['mail', 'slow']);
  });
});
