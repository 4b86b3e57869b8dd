import { describe, expect, it } from 'vitest';
import { days, hours, type Job, minutes, seconds } from '../../../lib/index.ts';
import { type Edit, loadExample } from './examples.ts';
import { loadLatePayments, startPartner, startShop } from './repairs.ts';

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
    partner,
    getJob: () => local.jobs.get(refund, 'order-1'),
    listPaid: () => partner.list('refunds').map(({ cents }) => cents),
    async answer(which: 'first' | 'second', approved: boolean) {
      const review = partner.list('reviews')[which === 'first' ? 0 : 1];
      await handler({ orderId: 'order-1', reviewId: review?.id, cents: review?.cents, approved });
      await local.clock.advance(hours(1));
    },
    async retry(settings: { from?: string; input?: object } = {}) {
      partner.refusals.clear();
      await local.jobs.retry(refund, 'order-1', { ...settings, reuseNotifications: true });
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
    await expect(lanekeeper('status refund')).rejects.toThrow('retry it with --from ask');
    await retry({ from: 'ask' });
    expect(listPaid()).toEqual([]);
    await answer('second', true);

    expect(listPaid()).toEqual([100]);
  });

  it('against the advice: pays only the old amount if the provider has received that request', async () => {
    const { local, partner, answer, retry, listPaid } = await startRefund();
    partner.refusals.clear();
    partner.lostAnswers.add('refunds');
    await answer('first', true);
    await local.clock.advance(days(2));
    partner.lostAnswers.clear();

    await retry({ from: 'ask', input });
    await answer('second', true);

    expect(listPaid()).toEqual([10]);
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

describe('"Handle a notification that came too late"', () => {
  async function startBooking(...edits: readonly Edit[]) {
    const { booking, refundPayment, latePayments } = loadLatePayments(...edits);
    const { local, operate } = startShop([booking, refundPayment], [latePayments]);
    const partner = startPartner();
    await local.jobs.submit(booking, { key: 'a', input: { seat: '7A' } });
    return {
      local,
      operate,
      getJob: () => local.jobs.get(booking, 'a'),
      pay: (id: string) =>
        local.jobs.notify(booking, 'a', { name: 'payment', id, data: { cents: 100 } } as never),
      listRefunded: () => partner.list('refunds').map(({ paymentId }) => paymentId),
    };
  }

  it('refunds the second payment of a booking that succeeds', async () => {
    const { local, pay, listRefunded } = await startBooking();

    await pay('first');
    await pay('second');
    await local.runUntilIdle();

    expect(listRefunded()).toEqual(['second']);
  });

  it.each(['cancel', 'erase'])(
    'refunds a booking with a bug only after jobs %s',
    async (action) => {
      const { local, operate, pay, listRefunded } = await startBooking([
        'async run(job) {',
        "$& throw new TypeError('a bug');",
      ]);
      await pay('before');
      await local.clock.advance(hours(1));
      await pay('after');
      expect(listRefunded()).toEqual([]);

      await operate(`jobs ${action} booking a --reason request`);

      expect(listRefunded().toSorted()).toEqual(['after', 'before']);
    },
  );

  it("doesn't refund the payment that a cancelled booking has read, and refuses a later one", async () => {
    const { local, operate, pay, listRefunded } = await startBooking([
      '})) return',
      `$& job.sleep('until-the-show', ${days(1)})`,
    ]);
    await pay('read');
    await local.clock.advance(minutes(1));
    await pay('unread');

    await operate('jobs cancel booking a');

    expect(listRefunded()).toEqual(['unread']);
    await expect(pay('later')).rejects.toMatchObject({ code: 'job-ended' });
  });

  it('against the advice: counts a refunded payment as paid after a retry', async () => {
    const { local, operate, pay, listRefunded, getJob } = await startBooking();
    const worker = local.faults.freeze({ at: 'save', when: 'after' });
    await local.clock.advance(seconds(902));
    await pay('late');
    worker.thaw();
    await local.clock.advance(minutes(10));

    await operate('jobs retry booking a --from payment --yes');

    expect(listRefunded()).toEqual(['late']);
    expect(await getJob()).toMatchObject({ status: 'succeeded' });
  });
});
