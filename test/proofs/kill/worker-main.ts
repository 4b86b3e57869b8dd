// A worker of the kill test. It runs the sample's export job and a consumer of its events, and reports what they do.
import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { SQSRecord } from 'aws-lambda';
import { exportJob } from '../../../functions/export/job.ts';
import { onAws } from '../../../lib/aws/index.ts';
import { seconds } from '../../../lib/index.ts';
import { getDefinition, wrapRun } from '../../../lib/jobs/definition/job-definition.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { runWorkerProcess } from '../../../lib/worker/start-worker.ts';
import type { QueueHandler } from '../../../lib/worker/worker.ts';
import { leaseDuration, type Report, reportDescriptor } from './workers.ts';

const [jobQueue = '', eventQueue = ''] = process.argv.slice(2);

/** The write is synchronous, so a kill can't lose a report. */
const report = (entry: Report) => writeSync(reportDescriptor, `${JSON.stringify(entry)}\n`);

const job = wrapRun(getDefinition(exportJob), async (attempt, run) => {
  const { id, generation, signal } = attempt;
  // The pauses let signals arrive before the upload, and between the upload and the completion.
  const pause = () => sleep(200 + Math.random() * 600, undefined, { signal });
  report({ kind: 'started', id, generation, time: Date.now() });
  // This leaves an orphan for the sweeper, however the attempt ends.
  await attempt.writeFile('scratch.txt', id, { contentType: 'text/plain' });
  await pause();
  const outcome = await run(attempt);
  await pause();
  return outcome;
});
const runJob = createHandlerOn(job, onAws());

const handleJobMessage: QueueHandler = (event, context) => {
  const { body } = event.Records[0] as SQSRecord;
  const id: string = JSON.parse(body).subject;
  report({ kind: 'job-message', id });
  // The job's code can't report this, because a step never returns once its attempt is over.
  return runJob(event, context).finally(() => report({ kind: 'returned', id }));
};

const handleEvent: QueueHandler = ({ Records }) => {
  for (const { body } of Records) report({ kind: 'event', id: JSON.parse(body).id });
};

// The worker must not outlive a test that was killed itself.
process.on('disconnect', () => process.exit(1)).channel?.unref();

const queues = { [jobQueue]: handleJobMessage, [eventQueue]: handleEvent };
await runWorkerProcess({ queues, shutdownTimeout: seconds(0.2) }, { leaseDuration });
