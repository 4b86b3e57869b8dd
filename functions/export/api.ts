// The HTTP API of the exports. Requests must be signed, for example with `curl --aws-sigv4`:
//
//   POST   /exports             {"key":"cars-1","input":{"dataset":"cars.json"}} submits an export
//   GET    /exports/KEY         returns its status
//   GET    /exports/KEY/result  redirects to its file
//   DELETE /exports/KEY         cancels it
//
// Each caller sees only its own exports, but can read all datasets. The ARN of an assumed role includes the session
// name, so restrict `sts:RoleSessionName` if people who share a role must not see each other's exports.

import { createHash } from 'node:crypto';
import router from '@middy/http-router';
import type {
  APIGatewayProxyEventV2WithIAMAuthorizer as ApiEvent,
  APIGatewayProxyStructuredResultV2 as ApiResponse,
  Context,
} from 'aws-lambda';
import { createJobs, isFailure, type JobView, permanent } from 'lanekeeper';
import * as v from 'valibot';
import { addMiddleware, aws, log } from '../middleware.ts';
import { exportInput } from './input.ts';
import { exportJob } from './job.ts';

/** Such an id needs no escaping in a URL, and fits into an SQS group id with the caller's prefix. */
const id = v.pipe(v.string(), v.regex(/^[\w-]{1,80}$/, 'use 1 to 80 letters, digits, "_" or "-"'));
const submission = v.strictObject({ key: id, groupId: v.optional(id), input: exportInput });

/** The failures that callers may see. Any other error is logged and becomes a 500. */
const statusByCode: Readonly<Record<string, number>> = {
  'input-invalid': 400,
  'identity-missing': 401,
  'not-found': 404,
  'job-key-conflict': 409,
  'job-finished': 409,
  'result-not-ready': 409,
  'no-result': 410,
  'input-too-large': 413,
};

const jobs = createJobs(aws);

const route = router<ApiEvent, ApiResponse>({
  routes: [
    { method: 'POST', path: '/exports', handler: submit },
    { method: 'GET', path: '/exports/{key}', handler: getStatus },
    { method: 'GET', path: '/exports/{key}/result', handler: getResult },
    { method: 'DELETE', path: '/exports/{key}', handler: cancel },
  ],
  notFoundResponse: () => {
    throw permanent('not-found', 'there is no such route');
  },
});

/** The handler for an HTTP API with an IAM authorizer and payload version 2.0. */
export const handler = addMiddleware(
  async (event: ApiEvent, context: Context): Promise<ApiResponse> => {
    try {
      return await route(event, context);
    } catch (error) {
      const status = isFailure(error) && statusByCode[error.code];
      if (status) return respond(status, { code: error.code, message: error.message });
      // Only the stack is logged, because an error of the AWS SDK can carry a row with user data.
      log.error('request failed', { stack: error instanceof Error ? error.stack : typeof error });
      const message = `request ${context.awsRequestId} failed. It is safe to send it again`;
      return respond(500, { code: 'internal-error', message });
    }
  },
  // lanekeeper doesn't stop an HTTP handler before the function times out, so this one keeps middy's default timeout.
  { timeoutEarlyInMillis: 5 },
);

async function submit(event: ApiEvent) {
  const prefix = getCallerPrefix(event);
  const body = v.safeParse(v.pipe(v.string(), v.parseJson(), submission), event.body);
  if (!body.success) throw permanent('input-invalid', v.summarize(body.issues));
  const { key, groupId = key, input } = body.output;
  const request = { key: prefix + key, input: { ...input, groupId: prefix + groupId } };
  const job = await jobs.submit(exportJob, request);
  return respond(job.created ? 202 : 200, describeJob(job), { location: `/exports/${key}` });
}

async function getStatus(event: ApiEvent) {
  return respond(200, describeJob(await requireJob(event)));
}

async function getResult(event: ApiEvent) {
  const job = await requireJob(event);
  if (!job.ended) throw permanent('result-not-ready', 'the export has not finished');
  if (job.status === 'succeeded' && job.file)
    return respond(302, {}, { location: await job.file.url() });
  throw permanent('no-result', `the export has no file. Its status is "${job.status}"`);
}

async function cancel(event: ApiEvent) {
  // The library's own errors show the whole job key, with its prefix, so the caller gets others.
  const job = await jobs.cancel(exportJob, getJobKey(event)).catch((error) => {
    if (isFailure(error, 'job-missing')) throw notFoundFailure();
    if (isFailure(error, 'job-ended'))
      throw permanent('job-finished', 'the export has already finished');
    throw error;
  });
  return respond(job.ended ? 200 : 202, describeJob(job));
}

async function requireJob(event: ApiEvent) {
  const job = await jobs.get(exportJob, getJobKey(event));
  if (job === undefined) throw notFoundFailure();
  return job;
}

const notFoundFailure = () => permanent('not-found', 'you have no export with this key');

function getJobKey(event: ApiEvent): string {
  return getCallerPrefix(event) + event.pathParameters?.['key'];
}

/** Job keys and group ids start with this prefix, so callers can't reach each other's jobs or block their groups. */
export function getCallerPrefix(event: ApiEvent): string {
  const iam = event.requestContext.authorizer?.iam;
  // The users of a Cognito identity pool share one ARN.
  const poolUser = iam?.cognitoIdentity as { identityId?: string } | null | undefined;
  const identity = poolUser?.identityId || iam?.userArn;
  if (!identity) throw permanent('identity-missing', 'sign the request with AWS credentials');
  return `${createHash('sha256').update(identity).digest('hex').slice(0, 32)}:`;
}

function describeJob(job: JobView<unknown>) {
  const { id, status } = job;
  if (status === 'running') return { id, status, progress: job.progress };
  if (status === 'succeeded') return { id, status, data: job.output };
  if (status !== 'failed') return { id, status };
  const { code, message, expected } = job.failure;
  if (expected) return { id, status, failure: { code, message } };
  // Any other error may quote a secret, such as a URL with its password.
  return { id, status, failure: { code: 'internal-error', message: 'the export has failed' } };
}

function respond(statusCode: number, body: object, extraHeaders = {}): ApiResponse {
  const headers = { 'content-type': 'application/json', 'cache-control': 'no-store' };
  return { statusCode, headers: { ...headers, ...extraHeaders }, body: JSON.stringify(body) };
}
