import { describe, expect, it } from 'vitest';
import { days, hours, type Job } from '../../../lib/index.ts';
import { type Edit, loadExample } from './examples.ts';
import { startPartner, startShop } from './repairs.ts';

/** Asks for a refund of 10 cents. The bank refuses to pay until the first retry. */
async function startRefund(...edits: readonly Edit[]) {
  const { refund } = loadExample<{ refund: Job }>('refund-request.ts', { edits });
  const { local, lanekeeper } = startShop([refund]);
  const { handler } = loadExample<{ handler(request: object): Promise<unknown> }>(
    'review.ts',
    local,
  );
  const partner = startPartner();
  partner.refusals.set('refunds', 500);
  await local.jobs.submit(refund, { key: 'order-1', input: { customerId: 'ada', cents: 10 } });
  await local.clock.advance(hours(1));
  return {
    local,
    lanekeeper,
    getJob: () => local.jobs.get(refund, 'order-1'),
    listPaid: () => partner.list('refunds').map(({ cents }) => cents),
    async answer(which: 'first' | 'second', approved: boolean) {
      const review = partner.list('reviews')[which === 'first' ? 0 : 1];
      await handler({ orderId: 'order-1', reviewId: review?.id, cents: review?.cents, approved });
      await local.clock.advance(hours(1));
    },
    async retry(settings: { from?: string; input?: object } = {}) {
      partner.refusals.clear();
      await local.jobs.retry(refund, 'order-1', settings);
      await local.clock.advance(hours(1));
    },
  };
}

describe('"Check that an answer belongs to its question"', () => {
  const input = { customerId: 'ada', cents: 100 };

  it('needs no second answer after a plain retry', async () => {
    const { answer, retry, listPaid } = await startRefund();
    await answer('first', true);

    await retry();

    expect(listPaid()).toEqual([10]);
  });

  it.each([
    [true, true, [100]],
    [true, false, []],
    [false, true, [100]],
  ])('skips the old answer %s, and follows the new answer %s', async (first, second, paid) => {
    const { answer, retry, listPaid } = await startRefund();
    await answer('first', first);

    await retry({ from: 'ask', input });
    expect(listPaid()).toEqual([]);
    await answer('second', second);

    expect(listPaid()).toEqual(paid);
  });

  it('against the advice: pays 100 without an answer if the job takes any approval', async () => {
    const { answer, retry, listPaid } = await startRefund([/answer\.[\w.]+ !== [\w.]+/g, 'false']);
    await answer('first', true);

    await retry({ from: 'ask', input });

    expect(listPaid()).toEqual([100]);
  });

  it('fails after a new input without --from, and status says how to ask again', async () => {
    const { lanekeeper, answer, retry, listPaid } = await startRefund();
    await answer('first', true);

    await retry({ input });
    await expect(lanekeeper('status refund')).rejects.toThrow('Retry with --from ask');
    await retry({ from: 'ask' });
    expect(listPaid()).toEqual([]);
    await answer('second', true);

    expect(listPaid()).toEqual([100]);
  });

  it('skips a late answer to the old review, which restarts the timeout', async () => {
    const { local, answer, retry, getJob } = await startRefund();
    await local.clock.advance(days(3));
    await retry({ from: 'ask' });
    await local.clock.advance(days(1));

    await answer('first', true);
    await local.clock.advance(hours(46));
    expect(await getJob()).toMatchObject({ status: 'waiting' });
    await local.clock.advance(hours(2));

    expect(await getJob()).toMatchObject({ failure: { code: 'not-reviewed' } });
  });
});
