import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { createJobs } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import { startWorker } from 'lanekeeper/worker';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { exportJob } from '../../functions/export/job.ts';
import { addMiddleware } from '../../functions/middleware.ts';
import { readJobMessageRecord } from './support/job-message-record.ts';
import { countMessages, createFifoQueue } from './support/queues.ts';
import { createTestResources } from './support/resources.ts';

afterEach(() => void vi.unstubAllEnvs());

describe('the sample in a worker', () => {
  it('runs an export inside middy and Powertools', async () => {
    const { backend, settings } = await createTestResources();
    vi.stubEnv('LANEKEEPER_TABLES', JSON.stringify(settings.tables));
    vi.stubEnv('LANEKEEPER_BUCKET', settings.bucket);
    vi.stubEnv('LANEKEEPER_TARGETS', JSON.stringify({ 'dead-letters': await createFifoQueue() }));
    const jobs = createJobs(backend);
    await jobs.submit(exportJob, { key: 'a', input: { dataset: 'cars.json' } });
    const job = (await jobs.get(exportJob, 'a')) ?? expect.unreachable();
    const { body } = await readJobMessageRecord(backend, job);
    const QueueUrl = await createFifoQueue();
    const ids = { MessageGroupId: 'a', MessageDeduplicationId: 'a' };
    await new SQSClient({}).send(new SendMessageCommand({ QueueUrl, MessageBody: body, ...ids }));
    const stop = new AbortController();

    await startWorker({
      queues: { [QueueUrl]: exportJob },
      wrap(definition) {
        const handler = addMiddleware(createHandler(definition));
        return (event, context) => handler(event, context).finally(() => stop.abort());
      },
      concurrency: 1,
      signal: stop.signal,
    });

    expect(await jobs.get(exportJob, 'a')).toMatchObject({
      status: 'succeeded',
      output: { rows: 406 },
    });
    expect(await countMessages(QueueUrl)).toBe(0);
  });
});
