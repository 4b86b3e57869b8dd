import type { Context } from 'aws-lambda';
import { permanent } from 'lanekeeper';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { handler as api } from '../../../functions/export/api.ts';
import { catalogue } from '../../../functions/export/catalogue.ts';
import { exportJob } from '../../../functions/export/job.ts';
import wrap, { addMiddleware, aws, log } from '../../../functions/middleware.ts';
import { captureJsonLines } from '../../support/capture-json-lines.ts';

const readLines = captureJsonLines();

beforeEach(() => {
  const queue = 'https://sqs.example.com/queue.fifo';
  vi.stubEnv('LANEKEEPER_TABLES', '{"jobs":"jobs","messages":"messages","catalogue":"catalogue"}');
  vi.stubEnv('LANEKEEPER_BUCKET', 'results');
  vi.stubEnv('LANEKEEPER_TARGETS', JSON.stringify({ events: queue, 'dead-letters': queue }));
});

afterEach(() => {
  vi.unstubAllEnvs();
});

function createContext() {
  return { awsRequestId: 'request-1', getRemainingTimeInMillis: () => 60_000 } as Context;
}

describe('a Lambda function of the sample', () => {
  it('is a handler of event and context', () => {
    expect([api, wrap(exportJob), wrap(catalogue)].map(({ length }) => length)).toEqual([2, 2, 2]);
  });

  it("logs lanekeeper's telemetry with the request id", async () => {
    const handler = addMiddleware(async () => {
      aws.observe?.({ kind: 'leftover-files-deleted', at: aws.clock.now(), count: 3 });
    });

    await handler({}, createContext());

    expect(readLines().filter(({ level }) => level)).toMatchObject([
      {
        level: 'WARN',
        service: 'shop',
        function_request_id: 'request-1',
        kind: 'leftover-files-deleted',
        count: 3,
      },
    ]);
  });

  it('never logs its event, even if the environment enables that', async () => {
    // The logger has read POWERTOOLS_LOGGER_LOG_EVENT already. It follows that unless it is given a value.
    vi.spyOn(log, 'shouldLogEvent').mockImplementation((given) => given ?? true);

    await addMiddleware(async () => {})({ body: 'private' }, createContext());

    expect(readLines()).toEqual([]);
  });

  it("passes on the handler's error", async () => {
    const error = permanent('all-failed', 'all records failed');
    const handler = addMiddleware(() => Promise.reject(error));

    await expect(handler({}, createContext())).rejects.toBe(error);
  });
});
