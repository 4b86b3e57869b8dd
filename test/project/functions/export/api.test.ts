import * as fc from 'fast-check';
import { permanent, seconds } from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { getCallerPrefix } from '../../../../functions/export/api.ts';
import { createExportJob, exportJob } from '../../../../functions/export/job.ts';
import { log } from '../../../../functions/middleware.ts';
import { type ApiRequest, createApiEvent, sendRequest as send } from './requests.ts';

const body = { key: 'a', input: { dataset: 'cars.json' } };
const submit = { method: 'POST', body };
const getStatus = { path: '/exports/a' };
const getResult = { path: '/exports/a/result' };
const cancel = { method: 'DELETE', path: '/exports/a' };

let local: LocalEnvironment;

beforeEach(async () => {
  local = await startLocal({ jobs: [exportJob] });
});
afterEach(async () => {
  vi.restoreAllMocks();
  await local[Symbol.asyncDispose]();
});

async function expectError(request: ApiRequest, status: number, code: string, message = '') {
  expect(await send(request)).toMatchObject({
    status,
    body: { code, message: expect.stringContaining(message) },
  });
}

describe('the API', () => {
  it('creates an export once, and returns its location', async () => {
    const first = await send(submit);

    expect(first).toMatchObject({
      status: 202,
      headers: { location: '/exports/a' },
      body: { status: 'queued' },
    });
    expect(await send(submit)).toEqual({ ...first, status: 200 });
    await expectError(getResult, 409, 'result-not-ready');
  });

  it('rejects a job key that was used with another input', async () => {
    await send(submit);

    await expectError(
      { ...submit, body: { ...body, input: { dataset: 'x' } } },
      409,
      'job-key-conflict',
    );
  });

  it('shows the progress of a running export, and requests its cancellation', async () => {
    local.faults.freeze({ at: 'complete', when: 'before' });
    await send(submit);
    await local.clock.advance(seconds(1));

    expect((await send(getStatus)).body).toMatchObject({
      status: 'running',
      progress: { rows: expect.any(Number) },
    });
    expect(await send(cancel)).toMatchObject({ status: 202, body: { status: 'running' } });
  });

  it('redirects to the file of a successful export, which can no longer be cancelled', async () => {
    await send(submit);
    await local.runUntilIdle();

    expect((await send(getStatus)).body).toEqual({
      id: expect.any(String),
      status: 'succeeded',
      data: { rows: 406, columns: 9, bytes: 22_983, omittedColumns: [] },
    });
    expect(await send(getResult)).toMatchObject({
      status: 302,
      headers: { location: expect.stringContaining('/export.csv?'), 'cache-control': 'no-store' },
    });
    await expectError(cancel, 409, 'job-finished');
  });

  it('shows why an export failed, and lets the caller cancel it', async () => {
    await send({ ...submit, body: { ...body, input: { dataset: 'none.csv' } } });
    await local.runUntilIdle();

    expect((await send(getStatus)).body.failure).toEqual({
      code: 'dataset-missing',
      message: 'there is no CSV, JSON or NDJSON dataset "none.csv"',
    });
    await expectError(getResult, 410, 'no-result', 'failed');
    expect(await send(cancel)).toMatchObject({ status: 200, body: { status: 'cancelled' } });
  });

  it('hides the error of an export that failed unexpectedly', async () => {
    await local[Symbol.asyncDispose]();
    local = await startLocal({ jobs: [createExportJob('secret-folder')] });
    await send(submit);
    await local.runUntilIdle();

    expect((await send(getStatus)).body).toEqual({
      id: expect.any(String),
      status: 'failed',
      failure: { code: 'internal-error', message: 'the export has failed' },
    });
  });

  it('cancels a queued export at once, and accepts the request again', async () => {
    await send(submit);

    const first = await send(cancel);

    expect(first).toMatchObject({ status: 200, body: { status: 'cancelled' } });
    expect(await send(cancel)).toEqual(first);
    await expectError(getResult, 410, 'no-result', 'cancelled');
  });

  it.each<[unknown, string]>([
    [{ ...body, key: undefined }, 'key'],
    [{ ...body, key: 'a/b' }, 'key'],
    [{ ...body, key: '..' }, 'key'],
    [{ ...body, groupId: 'ö' }, 'groupId'],
    [{ ...body, group: 'g' }, 'group'],
    [{ ...body, input: { dataset: 1 } }, 'input.dataset'],
    ['{"key":', 'JSON'],
    [undefined, 'undefined'],
  ])('rejects the body %j and mentions %s', async (body, message) => {
    await expectError({ ...submit, body }, 400, 'input-invalid', message);
    expect(local.telemetry('job-submitted')).toEqual([]);
  });

  it('rejects an input that is too large', async () => {
    const where = [{ column: 'a', is: 'equals', value: 'x'.repeat(6 * 2 ** 20) }];

    await expectError(
      { ...submit, body: { ...body, input: { dataset: 'x', where } } },
      413,
      'input-too-large',
    );
  });

  it.each([getStatus, getResult, cancel, { path: '/' }, { method: 'PUT' }])(
    'finds nothing for %j',
    (request) => expectError(request, 404, 'not-found'),
  );

  it.each([
    Object.assign(new Error('secret table'), { Item: { input: 'private' } }),
    permanent('setting-missing', 'secret setting'),
    'private',
  ])('hides the internal error "%s", and logs it without user data', async (error) => {
    vi.spyOn(local.jobs, 'get').mockRejectedValue(error);
    const logError = vi.spyOn(log, 'error').mockReturnValue();

    expect(await send(getStatus)).toMatchObject({
      status: 500,
      body: { message: 'request request-1 failed. It is safe to send it again' },
    });
    expect(logError).toHaveBeenCalledOnce();
    expect(JSON.stringify(logError.mock.calls)).not.toContain('private');
  });

  it('never responds to a random request with a server error', async () => {
    const text = fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom('a', '%', '\ud800'));
    const input = fc.oneof(fc.record({ dataset: text }), fc.jsonValue());
    const nested = `{"key":"a","input":${'['.repeat(20_000)}${']'.repeat(20_000)}}`;
    const requests = fc.oneof(
      fc.record({
        method: fc.constant('POST'),
        body: fc.oneof(fc.record({ key: text, input }), fc.jsonValue(), fc.constant(nested)),
      }),
      fc.record({
        method: fc.constantFrom('GET', 'DELETE', '__proto__'),
        path: fc
          .tuple(text, fc.constantFrom('', '/result'))
          .map(([key, end]) => `/exports/${key}${end}`),
      }),
    );

    await fc.assert(
      fc.asyncProperty(requests, async (request) => (await send(request)).status < 500),
      {
        numRuns: 400,
        examples: [[{ method: 'POST', body: { key: 'a', input: { dataset: '\ud800' } } }]],
      },
    );
  });
});

describe.each([
  ['IAM users', (name: string) => ({ iam: { userArn: `user/${name}` } })],
  [
    'users of a Cognito identity pool',
    (identityId: string) => ({ iam: { userArn: 'pool', cognitoIdentity: { identityId } } }),
  ],
])('two %s', (_, createAuthorizer) => {
  const owner = { authorizer: createAuthorizer('one') };
  const stranger = { authorizer: createAuthorizer('two') };

  it.each([getStatus, getResult, cancel])(
    "cannot reach each other's exports with %j",
    async (request) => {
      const unknown = await send({ ...request, ...stranger });
      await send({ ...submit, ...owner });
      const path = request.path.replace('/a', `/${getCallerPrefix(createApiEvent(owner))}a`);

      expect(unknown.status).toBe(404);
      expect(await send({ ...request, ...stranger })).toEqual(unknown);
      expect(await send({ ...request, ...stranger, path })).toEqual(unknown);
      expect((await send({ ...getStatus, ...owner })).body.status).toBe('queued');
    },
  );

  it.each(['g'.repeat(80), undefined])(
    'get separate jobs and groups for the same key and the group id %s',
    async (groupId) => {
      const groupIds = new Set<unknown>();
      for (const [index, caller] of [owner, stranger].entries()) {
        const input = { dataset: `${index}.csv` };
        expect(
          (await send({ ...submit, ...caller, body: { ...body, groupId, input } })).status,
        ).toBe(202);
        const job = await local.jobs.get(exportJob, `${getCallerPrefix(createApiEvent(caller))}a`);
        groupIds.add(job?.groupId);
      }

      expect(groupIds.size).toBe(2);
    },
  );
});

describe('a request without an identity', () => {
  it.each([null, {}, { iam: { userArn: '' } }])(
    'is rejected on every route (authorizer: %j)',
    async (authorizer) => {
      for (const request of [submit, getStatus, getResult, cancel])
        await expectError({ ...request, authorizer }, 401, 'identity-missing');
    },
  );
});
