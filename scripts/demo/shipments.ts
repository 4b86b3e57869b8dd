import { seconds } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { log } from '../../functions/middleware.ts';
import { handler } from '../../functions/shipments/handler.ts';
import { fakePartner } from './partner.ts';

const introduction = `1. A queue handler: if a message fails, only its group waits

Ada and Bob have two shipments each, in one FIFO queue. Ada's first will fail once.

second`;

/** Shows a plain `fifoHandler`, which needs no table. */
export async function runShipments(seed: number, print: (text: string) => void) {
  // The demo tells of the failure in its own words.
  log.setLogLevel('SILENT');
  await using local = await startLocal({
    handlers: { 'shipments.fifo': handler },
    batchSize: 10,
    seed,
  });
  const queue = local.queue('shipments.fifo');
  const start = local.clock.now();

  function tell(text: string): void {
    const second = Math.floor((local.clock.now() - start) / seconds(1));
    print(`${String(second).padStart(6)}  ${text}`);
  }

  const shipped: unknown[] = [];
  const toRefuse = new Set<unknown>(['ada-1']);
  using _carrier = fakePartner(({ body: { id } }) => {
    if (toRefuse.delete(id)) {
      tell(`${id}: fails, because the carrier answers 503.`);
      return 503;
    }
    shipped.push(id);
    tell(`${id}: is shipped.`);
    return 200;
  });

  print(introduction);
  for (const group of ['ada', 'bob'])
    for (const id of [`${group}-1`, `${group}-2`])
      await queue.send({ id, address: '1 Main Street' }, { group });
  await local.clock.advance(seconds(1));
  const waiting = queue.waiting().map(({ body }) => JSON.parse(body).id);
  tell(`${waiting.join(' and ')} wait in the queue.`);
  await local.runUntilIdle();

  const isInOrder = shipped.join() === 'bob-1,bob-2,ada-1,ada-2';
  print(
    isInOrder
      ? "\n✓ Ada's shipments stayed in order, and Bob's didn't wait for them.\n"
      : `\n✗ They were shipped in this order: ${shipped.join(', ')}\n`,
  );
  return { shipped, isInOrder };
}
