import type { SQSBatchResponse, SQSEvent } from 'aws-lambda';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { exportJob } from '../../functions/export/job.ts';
import wrap from '../../functions/middleware.ts';
import type { Backend, Handler } from '../../lib/index.ts';
import { sendRequest as call, context } from '../project/functions/export/requests.ts';
import { createSqsEvent } from '../support/backend.ts';
import { readJobMessageRecord } from './support/job-message-record.ts';
import { createTestResources } from './support/resources.ts';

describe('the Lambda handlers of the sample on AWS', () => {
  let backend: Backend;
  let worker: Handler<SQSEvent, SQSBatchResponse>;
  beforeAll(async () => {
    const resources = await createTestResources();
    backend = resources.backend;
    const { settings } = resources;
    vi.stubEnv('LANEKEEPER_TABLES', JSON.stringify(settings.tables));
    vi.stubEnv('LANEKEEPER_BUCKET', settings.bucket);
    vi.stubEnv('LANEKEEPER_TARGETS', JSON.stringify(settings.targets));
    worker = wrap(exportJob);
  });
  afterAll(() => {
    vi.unstubAllEnvs();
  });

  it('run a submitted export and redirect to its file', async () => {
    const input = { dataset: 'cars.json', columns: ['Name', 'Horsepower'] };
    const submitted = await call({ method: 'POST', body: { key: 'cars-1', input } });
    const self = String(submitted.headers['location']);
    const early = await call({ path: `${self}/result` });

    const record = await readJobMessageRecord(backend, submitted.body);
    const response = await worker(createSqsEvent(record), context);
    const finished = await call({ path: self });
    const redirect = await call({ path: `${self}/result` });
    const file = await fetch(String(redirect.headers['location']));

    expect(submitted).toMatchObject({ status: 202, body: { status: 'queued' } });
    expect(early).toMatchObject({ status: 409, body: { code: 'result-not-ready' } });
    expect(response).toEqual({ batchItemFailures: [] });
    expect(finished).toMatchObject({ status: 200, body: { status: 'succeeded' } });
    expect(redirect.status).toBe(302);
    expect(file.headers.get('content-type')).toBe('text/csv; charset=utf-8');
    const text = await file.text();
    expect(text).toHaveLength(finished.body.data.bytes);
    expect(text.split('\r\n')).toHaveLength(finished.body.data.rows + 2);
    expect(text).toMatch(/^Name,Horsepower\r\nchevrolet chevelle malibu,130\r\n/);
  });

  it('respond to repeated, conflicting, cancelled and unknown exports as they do locally', async () => {
    const input = { dataset: 'cars.json' };
    await call({ method: 'POST', body: { key: 'a', input } });

    const again = await call({ method: 'POST', body: { key: 'a', input } });
    const conflict = await call({
      method: 'POST',
      body: { key: 'a', input: { dataset: 'x' } },
    });
    const cancelled = await call({ method: 'DELETE', path: '/exports/a' });
    const gone = await call({ path: '/exports/a/result' });
    const missing = await call({ path: '/exports/b' });

    const all = [again, conflict, cancelled, gone, missing];
    expect(all.map(({ status }) => status)).toEqual([200, 409, 200, 410, 404]);
  });
});
