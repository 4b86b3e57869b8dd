import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { HandlerFactory } from '../../lib/batch/sqs-handler.ts';
import { createHandler } from '../../lib/definitions/create-handler.ts';
import { defineConsumer, defineJob, fifoHandler } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import {
  contextWithoutDeadline,
  QueueBackend,
  sqsRecord,
  standardQueue,
} from '../support/sqs-events.ts';

const job = defineJob({
  name: 'step',
  input: v.string(),
  run: async () => {},
});
const parking = { poison: 'park', handle: async () => {} } as const;
const consumer = { name: 'audit', events: job };
const refusal = {
  code: 'fifo-queue-needed',
  message: expect.stringContaining('needs a FIFO queue, but "orders" is a standard queue'),
};

describe.each<[string, HandlerFactory]>([
  ['a fifoHandler that parks', (backend) => fifoHandler({ ...parking, parse: String }, backend)],
  [
    'a consumer that parks',
    (backend) => createHandler(defineConsumer({ ...parking, ...consumer }), backend),
  ],
])('%s on a standard queue', (_, createHandler) => {
  it('is refused when the local environment starts', async () => {
    await expect(startLocal({ handlers: { orders: createHandler } })).rejects.toMatchObject(
      refusal,
    );
  });

  it('fails the whole invocation if only the event shows the queue', async () => {
    await using local = await startLocal({});
    const handler = createHandler({ ...local.backend, sender: new QueueBackend().sender });
    const Records = [sqsRecord('A1', { queue: standardQueue })];

    await expect(handler({ Records }, contextWithoutDeadline)).rejects.toMatchObject(refusal);
  });
});
