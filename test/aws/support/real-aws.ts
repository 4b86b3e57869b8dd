// `npm run test:aws` runs the contract suites on AWS, where a change takes a moment to show. An emulator needs no pause.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '../../../lib/index.ts';

/** For code whose type demands an emulator. It is undefined on AWS, and the SDK then finds the endpoints itself. */
export const endpoint = process.env['AWS_ENDPOINT_URL'] as string;

/** Without long polling, SQS asks only some of its servers, and may miss messages. */
export const shortestPollSeconds = endpoint ? 0 : 1;

export async function pauseOnAws(duration: Duration): Promise<void> {
  if (!endpoint) await sleep(duration);
}
