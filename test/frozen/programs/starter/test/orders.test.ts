import { startLocal } from 'lanekeeper/local';
import { logObserver } from 'lanekeeper/telemetry';
import { expect, it } from 'vitest';
import wrap from '../functions/middleware.ts';
import { orders } from '../functions/orders.ts';
import { receipt } from '../functions/receipt.ts';
import config from '../lanekeeper.config.ts';

it("writes a customer's receipts in order, although a worker crashes", async () => {
  // The observer logs the errors of your handlers and jobs. `npm test` prints that log only if the test fails.
  await using local = await startLocal({ ...config, wrap, observe: logObserver(console) });
  local.faults.crash({ at: 'complete', when: 'before' });

  await local.queue(orders).send({ id: 'o-1', customerId: 'c-1', cents: 500 }, { group: 'c-1' });
  await local.queue(orders).send({ id: 'o-2', customerId: 'c-1', cents: 700 }, { group: 'c-1' });
  await local.runUntilIdle();

  expect(local.triggeredFaults()).toMatchObject([{ kind: 'crash', target: 'job-receipt 1' }]);
  expect(local.events(receipt)).toMatchObject([
    { type: 'receipt.succeeded', data: { cents: 500 } },
    { type: 'receipt.succeeded', data: { cents: 700 } },
  ]);
});
