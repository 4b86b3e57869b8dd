// The entry point of a WorkerProcess. It runs a job handler that the test controls with IPC messages.

import type { Context, SQSBatchResponse, SQSEvent } from 'aws-lambda';
import * as v from 'valibot';
import { onAws } from '../../../lib/aws/index.ts';
import { type Duration, defineJob, seconds } from '../../../lib/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { withMargin } from '../../support/margin.ts';
import { mebibytes } from './fixtures.ts';

export type WorkerCommand =
  | {
      readonly kind: 'invoke';
      readonly event: SQSEvent;
      readonly timeoutMs: number;
      /** How far the clock of account-worker-main.ts runs ahead. */
      readonly clockOffset?: Duration;
    }
  /** Lets the job write its result and complete. */
  | { readonly kind: 'continue' };

export interface WorkerMessage {
  readonly kind: 'ready' | 'running' | 'responded';
  readonly response?: SQSBatchResponse;
}

const waitingJobs: (() => void)[] = [];

const countJob = defineJob({
  name: 'count',
  input: v.object({ size: v.number() }),
  async run(job) {
    notifyTest({ kind: 'running' });
    await new Promise<void>((resolve) => waitingJobs.push(resolve));
    const contentType = 'application/octet-stream';
    const result = await job.writeFile('file', mebibytes(job.input.size), { contentType });
    return job.complete({ file: result, output: { winner: 'process' } });
  },
});

const backend = onAws({ ...JSON.parse(process.env['WORKER_SETTINGS'] ?? '{}'), observe() {} });
const handler = createHandlerOn(countJob, withMargin(backend, seconds(1)));

process.on('message', (command: WorkerCommand) => {
  if (command.kind === 'continue') waitingJobs.shift()?.();
  // An unhandled rejection ends the process, which fails the test.
  else void invoke(command.event, command.timeoutMs);
});
notifyTest({ kind: 'ready' });

async function invoke(event: SQSEvent, timeoutMs: number): Promise<void> {
  const end = Date.now() + timeoutMs;
  const context = { awsRequestId: 'request', getRemainingTimeInMillis: () => end - Date.now() };
  notifyTest({ kind: 'responded', response: await handler(event, context as Context) });
}

function notifyTest(message: WorkerMessage): void {
  process.send?.(message);
}
