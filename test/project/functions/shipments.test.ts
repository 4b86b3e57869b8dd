import { startLocal } from 'lanekeeper/local';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { handler } from '../../../functions/shipments/handler.ts';
import { fakePartner } from '../../../scripts/demo/partner.ts';

const address = '1 Main Street';
let logged: string;

beforeEach(() => {
  logged = '';
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation((line) => {
      logged += line;
      return true;
    });
});
afterEach(() => vi.restoreAllMocks());

describe('the handler for shipments', () => {
  it('delays only the customer whose shipment fails, and logs the failure without the address', async () => {
    const keys: unknown[] = [];
    using _carrier = fakePartner(({ idempotencyKey }) =>
      keys.push(idempotencyKey) === 1 ? 503 : 200,
    );
    await using local = await startLocal({ handlers: { 'shipments.fifo': handler } });

    for (const id of ['ada-1', 'ada-2', 'bob-1'])
      await local.queue('shipments.fifo').send({ id, address }, { group: id.slice(0, 3) });
    await local.runUntilIdle();

    expect(keys).toEqual(['ada-1', 'bob-1', 'ada-1', 'ada-2']);
    expect(logged).toContain('http-503');
    expect(logged).not.toContain(address);
  });

  it('leaves a bad message to the dead-letter queue, and then continues with its group', async () => {
    const keys: unknown[] = [];
    using _carrier = fakePartner(({ idempotencyKey }) => keys.push(idempotencyKey) && 200);
    await using local = await startLocal({ handlers: { 'shipments.fifo': handler }, batchSize: 1 });
    const queue = local.queue('shipments.fifo');

    await queue.send({ id: 'ada-1' }, { group: 'ada' });
    await queue.send({ id: 'ada-2', address }, { group: 'ada' });
    await local.runUntilIdle();

    expect(queue.deadLetters()).toMatchObject([{ body: '{"id":"ada-1"}' }]);
    expect(keys).toEqual(['ada-2']);
  });
});
