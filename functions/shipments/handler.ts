import { fifoHandler, minutes, seconds } from 'lanekeeper';
import { exponentialBackoff } from 'lanekeeper/aws';
import { logObserver } from 'lanekeeper/telemetry';
import * as z from 'zod';
import { addMiddleware, log } from '../middleware.ts';
import { postToPartner } from '../partner.ts';

/** Hands shipments to the carrier. The message group is the customer, so a failure delays only that customer. */
export const handler = addMiddleware(
  fifoHandler({
    schema: z.object({ id: z.string().regex(/^[\w-]+$/), address: z.string() }),
    // A message gets ten receives. With these delays, it outlasts an outage of 50 minutes.
    backoff: exponentialBackoff({ minDelay: seconds(10), maxDelay: minutes(15) }),
    observe: logObserver(log),
    async handle({ body: shipment }, { signal }) {
      await postToPartner('/shipments', shipment, { idempotencyKey: shipment.id, signal });
    },
  }),
);
