import { setTimeout as sleep } from 'node:timers/promises';
import type { Context } from 'aws-lambda';
import { permanent } from 'lanekeeper';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { catalogue } from '../../../functions/export/catalogue.ts';
import { exportJob } from '../../../functions/export/job.ts';
import { createLambda } from '../../../functions/export/lambda.ts';

import wrap from '../../../functions/export/wrap.ts';

let output: string[];

beforeEach(() => {
  output = [];
  const capture = (line: string | Uint8Array) => output.push(String(line)) > 0;
  vi.spyOn(process.stdout, 'write').mockImplementation(capture);
  vi.spyOn(process.stderr, 'write').mockImplementation(capture);
  const queue = 'https://sqs.example.com/queue.fifo';
  vi.stubEnv('LANEKEEPER_TABLES', '{"jobs":"jobs","messages":"messages","catalogue":"catalogue"}');
  vi.stubEnv('LANEKEEPER_BUCKET', 'results');
  vi.stubEnv('LANEKEEPER_TARGETS', JSON.stringify({ events: queue, 'dead-letters': queue }));
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

function createContext(remaining = 60_000) {
  return { awsRequestId: 'request-1', getRemainingTimeInMillis: () => remaining } as Context;
}

describe('a Lambda function of the sample', () => {
  it('is a handler of event and context', async () => {
    const { handler: api } = await import('../../../functions/export/api.ts');

    expect([api, wrap(exportJob), wrap(catalogue)].map(({ length }) => length)).toEqual([2, 2, 2]);
  });

  it("logs lanekeeper's telemetry with the request id", async () => {
    const handler = createLambda('test', ({ observe, clock }) => async () => {
      observe?.({ kind: 'orphans-collected', at: clock.now(), count: 3 });
    });

    await handler({}, createContext());

    expect(output.map((line) => JSON.parse(line)).filter(({ level }) => level)).toMatchObject([
      {
        level: 'WARN',
        service: 'test',
        function_request_id: 'request-1',
        kind: 'orphans-collected',
        count: 3,
      },
    ]);
  });

  it('never logs its event, even if the environment enables that', async () => {
    vi.stubEnv('POWERTOOLS_LOGGER_LOG_EVENT', 'true');

    await createLambda('test', () => async () => {})({ body: 'private' }, createContext());

    expect(output).toEqual([]);
  });

  it.each([3, 0, Number.NaN])('still returns its response with %d ms left', async (remaining) => {
    const handler = createLambda('test', () => () => sleep(20, 'response'));

    expect(await handler({}, createContext(remaining))).toBe('response');
  });

  it("passes on the handler's error", async () => {
    const error = permanent('all-failed', 'all records failed');
    const handler = createLambda('test', () => () => Promise.reject(error));

    await expect(handler({}, createContext())).rejects.toBe(error);
  });
});
