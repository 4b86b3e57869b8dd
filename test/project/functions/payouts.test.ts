import { days } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { payout } from '../../../functions/payouts/payout.ts';
import { fakePartner, type PartnerRequest } from '../../../scripts/demo/partner.ts';
import { payoutRequests } from '../../../scripts/demo/requests.ts';

describe('a payout', () => {
  it('fails if nobody approves it within a week, and only then lets the next one of its customer run', async () => {
    const paid: unknown[] = [];
    using _bank = fakePartner(({ body }) => paid.push(body['reference']) && 200);
    await using local = await startLocal({ jobs: [payout] });
    await local.jobs.submitMany(payout, payoutRequests);

    await local.clock.advance(days(6));
    expect(paid).toEqual(['bob-1']);
    await local.clock.advance(days(2));

    expect(paid).toEqual(['bob-1', 'ada-2']);
    expect(await local.jobs.get(payout, 'ada-1')).toMatchObject({
      failure: { code: 'not-approved' },
    });
  });

  it('sends the same idempotency key again if its worker crashes before the step is saved', async () => {
    const requests: PartnerRequest[] = [];
    using _bank = fakePartner((request) => requests.push(request) && 200);
    await using local = await startLocal({ jobs: [payout] });
    local.faults.crash({ at: 'save', when: 'before' });

    await local.jobs.submit(payout, { key: 'a', input: { customer: 'Ada', dollars: 20 } });
    await local.runUntilIdle();

    expect(requests).toMatchObject([{ idempotencyKey: expect.any(String) }, requests[0]]);
    expect(local.events(payout)).toMatchObject([{ type: 'payout.succeeded' }]);
  });
});
