import { formatDeployedJobs } from '../../../lib/aws/deployed-jobs.ts';
import { onAws } from '../../../lib/aws/index.ts';
import type { Backend, Duration, Job } from '../../../lib/index.ts';
import { describeJobs } from '../../../lib/jobs/definition/deployed-jobs.ts';
import { timerHandler } from '../../../lib/jobs/outbox/timer-handler.ts';
import { hasTenants } from '../../../lib/plan/config/tenants.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { stopClock } from './clocks.ts';
import { context } from './fixtures.ts';
import { QueueSource } from './queue-source.ts';
import { createFifoQueue, createStandardQueue, readQueueArn } from './queues.ts';
import { createTestResources } from './resources.ts';

/** Creates the resources of some jobs, which share one queue. No function runs unless the test invokes it. */
export async function createJobStack(jobs: readonly Job[]) {
  const resources = await createTestResources({ hasTenants: hasTenants(jobs) });
  const [jobMessages, events] = [await createFifoQueue(), await createFifoQueue()];
  const targets = {
    ...resources.settings.targets,
    ...Object.fromEntries(jobs.map(({ name }) => [`job-${name}`, jobMessages])),
    events,
    'wake-ups': await createStandardQueue(),
  };
  const settings = { ...resources.settings, targets, jobs: formatDeployedJobs(describeJobs(jobs)) };
  const backend = onAws({ ...settings, observe() {} });
  const queue = { url: jobMessages, arn: await readQueueArn(jobMessages) };
  const source = new QueueSource(process.env['AWS_ENDPOINT_URL'] ?? '', queue, 0);
  const receiveJobMessages = async () => [...(await source.receive(new AbortController().signal))];
  return {
    settings,
    backend,
    queues: { jobMessages, events },
    receiveJobMessages,
    /** Runs the timer's work of one minute, `offset` from now. */
    runTimer: (offset: Duration) => timerHandler(stopClock(backend, offset))({}, context),
    /** Gives the job messages to a worker until the queue is empty. */
    async runJobMessages(workerBackend: Backend = stopClock(backend)): Promise<void> {
      const handler = createHandlerOn(jobs, workerBackend);
      for (let Records = await receiveJobMessages(); Records.length > 0;) {
        const { batchItemFailures } = await handler({ Records }, context);
        if (batchItemFailures.length > 0) throw new Error('the worker has returned a job message');
        await source.delete(Records);
        Records = await receiveJobMessages();
      }
    },
  };
}

export type JobStack = Awaited<ReturnType<typeof createJobStack>>;
