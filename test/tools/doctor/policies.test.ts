import { describe, expect, it } from 'vitest';
import { addDelivery, allowsDelivery, type Delivery } from '../../../lib/tools/doctor/policies.ts';

const createDelivery = (topic: string): Delivery => ({
  service: 'sns',
  action: 'sqs:SendMessage',
  targetArn: 'arn:aws:sqs:eu-west-1:123456789012:work.fifo',
  sourceArn: `arn:aws:sns:eu-west-1:123456789012:${topic}.fifo`,
});

describe('a policy that doctor has repaired twice', () => {
  it('allows both deliveries, and has another id for each statement', () => {
    const deliveries = [createDelivery('events'), createDelivery('orders')];

    const policy = deliveries.reduce(addDelivery, '');

    const ids = JSON.parse(policy).Statement.map(({ Sid }: { readonly Sid: string }) => Sid);
    expect(deliveries.map((delivery) => allowsDelivery(policy, delivery))).toEqual([true, true]);
    expect(ids).toEqual([expect.stringMatching(/^\w+$/), expect.stringMatching(/^\w+$/)]);
    expect(ids[0]).not.toBe(ids[1]);
  });
});
