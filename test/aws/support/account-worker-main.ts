// An entry point of a WorkerProcess. It runs the jobs of account-jobs.ts, with the clock that the test asks for.

import { onAws } from '../../../lib/aws/index.ts';
import { zero } from '../../../lib/core/time.ts';
import { createJobs, type Observer } from '../../../lib/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { defineAccountJobs, getKind } from './account-jobs.ts';
import { runAhead } from './clocks.ts';
import { context } from './fixtures.ts';
import type { WorkerCommand, WorkerMessage } from './worker-main.ts';

let clockOffset = zero;
let key = '';

/** The job's end is saved at this point, but its event isn't published and its group lock isn't passed on. */
const observe: Observer = ({ kind }) => {
  if (kind === 'job-succeeded' && key.endsWith('killed-after-end'))
    process.kill(process.pid, 'SIGKILL');
};

const aws = onAws({ ...JSON.parse(process.env['WORKER_SETTINGS'] ?? '{}'), observe });
const backend = runAhead(aws, () => clockOffset);
const jobs = createJobs(backend);
const kinds = defineAccountJobs(
  async (key): Promise<boolean> =>
    (await jobs.get(kinds[getKind(key)], key))?.status === 'succeeded',
);
const handler = createHandlerOn(Object.values(kinds), backend);

// An unhandled rejection ends the process, which fails the test.
process.on('message', async (command: WorkerCommand) => {
  if (command.kind !== 'invoke') return;
  clockOffset = command.clockOffset ?? zero;
  key = JSON.parse(command.event.Records[0]?.body ?? '{}').key;
  notifyTest({ kind: 'responded', response: await handler(command.event, context) });
});
notifyTest({ kind: 'ready' });

function notifyTest(message: WorkerMessage): void {
  process.send?.(message);
}
