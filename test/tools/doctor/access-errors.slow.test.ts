import type { IncomingMessage } from 'node:http';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { DoctorSettings } from '../../../lib/aws/settings.ts';
import { runDoctor } from '../../../lib/tools/doctor/doctor.ts';
import { startServer, startStubEndpoint } from '../../aws/support/stub-endpoint.ts';

const checkResources = async (settings: DoctorSettings = {}) =>
  (await runDoctor(settings)).findings.filter(({ level }) => level === 'error');

interface ErrorResponse {
  readonly status: number;
  readonly code: string;
}

type Service = 'dynamodb' | 'sqs' | 's3' | 'sns' | 'events';

/** Starts an endpoint that responds to every request with an error in the format of its service. */
function startFailingEndpoint(responses: Readonly<Record<Service, ErrorResponse>>) {
  return startStubEndpoint((_, request) => {
    const service = detectService(request);
    const { status, code } = responses[service];
    return {
      status,
      headers: buildHeaders(service, code),
      body: buildBody(service, code),
    };
  });
}

function detectService({ headers, method }: IncomingMessage): Service {
  const target = String(headers['x-amz-target'] ?? '');
  if (target.startsWith('DynamoDB')) return 'dynamodb';
  if (target.startsWith('AmazonSQS')) return 'sqs';
  if (target.startsWith('AWSEvents')) return 'events';
  return method === 'POST' ? 'sns' : 's3';
}

function buildHeaders(service: Service, code: string): Record<string, string> {
  if (service === 's3' || service === 'sns') return { 'content-type': 'application/xml' };
  const json = { 'content-type': 'application/x-amz-json-1.0' };
  return service === 'sqs' ? { ...json, 'x-amzn-query-error': `${code};Sender` } : json;
}

function buildBody(service: Service, code: string): string {
  if (service === 's3')
    return `<?xml version="1.0" encoding="UTF-8"?><Error><Code>${code}</Code><Message>no</Message></Error>`;
  if (service === 'sns')
    return `<ErrorResponse><Error><Type>Sender</Type><Code>${code}</Code><Message>no</Message></Error></ErrorResponse>`;
  return JSON.stringify({ __type: `com.amazon.coral.service#${code}`, message: 'no' });
}

/** DynamoDB and EventBridge use the status 400 for all client errors. */
const buildErrors = (status: number, codes: Readonly<Record<Service, string>>) => ({
  dynamodb: { status: 400, code: codes.dynamodb },
  sqs: { status, code: codes.sqs },
  s3: { status, code: codes.s3 },
  sns: { status, code: codes.sns },
  events: { status: 400, code: codes.events },
});

const denied = buildErrors(403, {
  dynamodb: 'AccessDeniedException',
  sqs: 'AccessDenied',
  s3: 'AccessDenied',
  sns: 'AuthorizationError',
  events: 'AccessDeniedException',
});

async function checkAgainst(responses: Readonly<Record<Service, ErrorResponse>>) {
  await using server = await startFailingEndpoint(responses);
  const failures = await checkResources({
    endpoint: server.url,
    tables: { jobs: 'my-jobs', messages: 'my-messages' },
    bucket: 'my-results',
    targets: {
      'job-count': `${server.url}/000000000000/my-jobs.fifo`,
      events: 'arn:aws:sns:eu-central-1:000000000000:my-events.fifo',
      bus: 'arn:aws:events:eu-central-1:000000000000:event-bus/mine',
    },
  });
  return failures.map(({ code, message }) => ({ code, message }));
}

describe('the doctor, when AWS responds with errors', () => {
  beforeEach(() => {
    vi.stubEnv('AWS_REGION', 'eu-central-1');
    vi.stubEnv('AWS_ACCESS_KEY_ID', 'x');
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'x');
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    vi.useRealTimers();
  });

  it.each<[string, Record<Service, string>, string]>([
    [
      'an unknown key',
      {
        dynamodb: 'UnrecognizedClientException',
        sqs: 'InvalidClientTokenId',
        s3: 'InvalidAccessKeyId',
        sns: 'InvalidClientTokenId',
        events: 'UnrecognizedClientException',
      },
      'AWS refused the credentials (UnrecognizedClientException). Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, or AWS_PROFILE',
    ],
    [
      'a wrong secret',
      {
        dynamodb: 'InvalidSignatureException',
        sqs: 'InvalidSignatureException',
        s3: 'SignatureDoesNotMatch',
        sns: 'SignatureDoesNotMatch',
        events: 'InvalidSignatureException',
      },
      'AWS refused the credentials (InvalidSignatureException). Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, or AWS_PROFILE',
    ],
    [
      'an expired session',
      {
        dynamodb: 'ExpiredTokenException',
        sqs: 'ExpiredTokenException',
        s3: 'ExpiredToken',
        sns: 'ExpiredToken',
        events: 'ExpiredTokenException',
      },
      'AWS refused the credentials (ExpiredTokenException). They have expired, so sign in again',
    ],
    [
      'an invalid token',
      {
        dynamodb: 'UnrecognizedClientException',
        sqs: 'InvalidSecurity',
        s3: 'InvalidToken',
        sns: 'InvalidClientTokenId',
        events: 'MissingAuthenticationTokenException',
      },
      'AWS refused the credentials (UnrecognizedClientException). Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, or AWS_PROFILE',
    ],
  ])('reports refused credentials only once: %s', async (_, codes, message) => {
    expect(await checkAgainst(buildErrors(403, codes))).toEqual([
      { code: 'credentials-refused', message },
    ]);
  });

  it('names the missing permission for each resource', async () => {
    const failures = await checkAgainst(denied);

    expect(failures.map(({ code }) => code)).toEqual(new Array(6).fill('access-denied'));
    expect(
      failures.map(({ message }) => /Allow (.*) for the user or role/.exec(message)?.[1]),
    ).toEqual([
      'dynamodb:DescribeTable',
      'dynamodb:DescribeTable',
      's3:ListBucket',
      'sqs:GetQueueAttributes and sqs:GetQueueUrl',
      'sns:GetTopicAttributes',
      'events:DescribeEventBus',
    ]);
    expect(failures[0]?.message).toMatch(
      /^the table "my-jobs" \(configured as "jobs"\) can't be checked \(AccessDeniedException\)\. /,
    );
  });

  it('recognizes a missing resource by the error code of each service', async () => {
    const failures = await checkAgainst(
      buildErrors(404, {
        dynamodb: 'ResourceNotFoundException',
        sqs: 'AWS.SimpleQueueService.NonExistentQueue',
        s3: 'NoSuchBucket',
        sns: 'NotFound',
        events: 'ResourceNotFoundException',
      }),
    );

    expect(failures.map(({ code }) => code)).toEqual([
      'table-missing',
      'table-missing',
      'bucket-missing',
      'queue-missing',
      'topic-missing',
      'bus-missing',
    ]);
    // A topic without subscribers would accept the waiting events, and drop them.
    expect(failures[4]?.message).toMatch(
      /no subscriptions.* repeat this check, which covers only.* outbox replay/,
    );
  });

  it('names an endpoint that accepts requests but never responds', async () => {
    await using server = await startServer(() => {});
    const endpoint = server.url;
    const settings = { endpoint, tables: { jobs: 'my-jobs' }, bucket: 'my-results', targets: {} };
    // The SDK would wait three times for 5 seconds.
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const fastForward = setInterval(() => vi.advanceTimersByTime(250), 2);

    const failures = await checkResources(settings).finally(() => clearInterval(fastForward));

    expect(failures).toMatchObject([
      { code: 'endpoint-unreachable', message: expect.stringContaining(`${endpoint} (ETIMEDOUT)`) },
    ]);
  });

  it('passes an unknown error on', async () => {
    const failures = await checkAgainst({ ...denied, sqs: { status: 400, code: 'KmsDisabled' } });

    expect(failures[3]).toMatchObject({
      code: 'check-failed',
      message: expect.stringMatching(/configured as "job-count".*KmsDisabled/),
    });
  });
});
