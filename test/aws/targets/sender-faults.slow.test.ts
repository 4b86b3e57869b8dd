import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { explainImportError } from '../../../lib/aws/clients.ts';
import { onAws } from '../../../lib/aws/index.ts';
import type { GroupId } from '../../../lib/core/ids.ts';
import type { OutgoingMessage } from '../../../lib/core/ports/sender.ts';
import { sizeLimits } from '../../../lib/core/resources/timeouts-and-sizes.ts';
import { useFakeCredentials } from '../support/credentials.ts';
import { type StubResponse, startStubEndpoint } from '../support/stub-endpoint.ts';

useFakeCredentials();

const targets = {
  queue: 'http://127.0.0.1/000000000000/jobs.fifo',
  'queue-by-arn': 'arn:aws:sqs:us-east-1:000000000000:jobs.fifo',
  topic: 'arn:aws:sns:us-east-1:000000000000:events.fifo',
  bus: 'arn:aws:events:us-east-1:000000000000:event-bus/events',
};

const createMessage = (
  group: string,
  body = JSON.stringify({ type: 'count.run', subject: group }),
): OutgoingMessage => ({
  id: group,
  groupId: group as GroupId,
  body,
});

/** Sends messages to a target whose endpoint is a stub. */
async function send(
  target: string,
  messages: readonly OutgoingMessage[],
  respond: (body: string) => StubResponse,
) {
  await using endpoint = await startStubEndpoint(respond);
  const { sender } = onAws({ targets, endpoint: endpoint.url });
  const results = await sender.send(target, messages);
  return { results, kinds: results.map(({ kind }) => kind), requests: endpoint.requests };
}

const sqsResponse = (body: object): StubResponse => ({
  headers: { 'content-type': 'application/x-amz-json-1.0' },
  body: JSON.stringify(body),
});

const sqsError = (code: string, status = 400): StubResponse => ({
  ...sqsResponse({ __type: `com.amazonaws.sqs#${code}`, message: 'stubbed' }),
  status,
});

interface SqsRequest {
  readonly Entries: readonly { readonly Id: string; readonly MessageBody: string }[];
}

const sqsEntries = (request: string) => (JSON.parse(request) as SqsRequest).Entries;

const confirmAll = (request: string) =>
  sqsEntries(request).map(({ Id, MessageBody }) => ({
    Id,
    MessageId: Id,
    MD5OfMessageBody: createHash('md5').update(MessageBody).digest('hex'),
  }));

describe('a failed request to a queue', () => {
  it.each([
    'BatchRequestTooLong',
    'InvalidMessageContents',
    'InvalidParameterValue',
    'InvalidParameterValueException',
    'MissingParameter',
  ])('is split up after %s, so that only the invalid message is refused', async (code) => {
    const messages = [createMessage('A'), createMessage('B', 'invalid'), createMessage('C')];

    const { results, requests } = await send('queue', messages, (body) =>
      body.includes('invalid') ? sqsError(code) : sqsResponse({ Successful: confirmAll(body) }),
    );

    expect(results).toEqual([
      { kind: 'sent' },
      { kind: 'refused', reason: expect.stringContaining(code) },
      { kind: 'sent' },
    ]);
    expect(requests.map((body) => sqsEntries(body).length)).toEqual([3, 1, 1, 1]);
  });

  it.each<[string, StubResponse]>([
    [
      'an error code in the header of the query protocol',
      {
        ...sqsError('BatchRequestTooLong'),
        headers: { 'x-amzn-query-error': 'AWS.SimpleQueueService.BatchRequestTooLong;Sender' },
      },
    ],
    [
      'an error code with the prefix of the query protocol',
      sqsError('AWS.SimpleQueueService.BatchRequestTooLong'),
    ],
    ['status 413 without a code', { status: 413, body: '' }],
  ])('is split up after %s', async (_, response) => {
    const { kinds } = await send(
      'queue',
      [createMessage('A'), createMessage('B', 'invalid')],
      (body) =>
        body.includes('invalid') ? response : sqsResponse({ Successful: confirmAll(body) }),
    );

    expect(kinds).toEqual(['sent', 'refused']);
  });

  it.each([
    ['AccessDeniedException', 403],
    ['QueueDoesNotExist', 400],
    ['KmsAccessDenied', 400],
    ['OverLimit', 403],
  ])('is an outage for all its messages after %s, without a retry', async (code, status) => {
    const { results, requests } = await send(
      'queue',
      [createMessage('A'), createMessage('B')],
      () => sqsError(code, status),
    );

    expect(results).toEqual([
      { kind: 'outage', reason: expect.stringContaining(code) },
      { kind: 'outage', reason: expect.stringContaining(code) },
    ]);
    expect(requests).toHaveLength(1);
  });

  it.each([
    ['RequestThrottled', 400],
    ['InternalFailure', 500],
    ['ServiceUnavailable', 503],
  ])('is an outage for all its messages after %s, and is not split up', async (code, status) => {
    const { kinds, requests } = await send('queue', [createMessage('A'), createMessage('B')], () =>
      sqsError(code, status),
    );

    expect(kinds).toEqual(['outage', 'outage']);
    expect(requests.every((body) => sqsEntries(body).length === 2)).toBe(true);
  });

  it('is an outage if the endpoint is unreachable', async () => {
    const { sender } = onAws({ targets, endpoint: 'http://127.0.0.1:1' });

    const results = await sender.send('queue', [createMessage('A')]);

    expect(results).toEqual([{ kind: 'outage', reason: expect.any(String) }]);
  });

  it('stops the later requests, whose messages count as an outage', async () => {
    const largeBody = 'x'.repeat(sizeLimits.sqsMessage * 0.6);
    const messages = ['A', 'B', 'C'].map((group) => createMessage(group, `${group}${largeBody}`));

    const { kinds, requests } = await send('queue', messages, (body) =>
      sqsEntries(body)[0]?.MessageBody.startsWith('B')
        ? sqsError('AccessDeniedException', 403)
        : sqsResponse({ Successful: confirmAll(body) }),
    );

    expect(kinds).toEqual(['sent', 'outage', 'outage']);
    expect(requests).toHaveLength(2);
  });

  it('is an outage if no queue has the ARN', async () => {
    const { kinds } = await send('queue-by-arn', [createMessage('A')], () =>
      sqsError('QueueDoesNotExist'),
    );

    expect(kinds).toEqual(['outage']);
  });
});

describe('a queue that is given by its ARN', () => {
  it('has its URL resolved only once', async () => {
    await using endpoint = await startStubEndpoint((body) =>
      body.includes('QueueName')
        ? sqsResponse({ QueueUrl: targets.queue })
        : sqsResponse({ Successful: confirmAll(body) }),
    );
    const { sender } = onAws({ targets, endpoint: endpoint.url });

    await sender.send('queue-by-arn', [createMessage('A')]);
    await sender.send('queue-by-arn', [createMessage('B')]);

    expect(endpoint.requests.map((body) => body.includes('QueueName'))).toEqual([
      true,
      false,
      false,
    ]);
  });
});

describe('a message in a request to a queue', () => {
  it('counts as sent only if the response lists it as successful', async () => {
    const { results } = await send('queue', [createMessage('A'), createMessage('B')], (body) =>
      sqsResponse({ Successful: confirmAll(body).slice(1) }),
    );

    expect(results).toEqual([
      {
        kind: 'outage',
        reason:
          'AWS did not confirm that it received this message, so lanekeeper treats the message as not sent',
      },
      { kind: 'sent' },
    ]);
  });

  it.each([
    ['refused', 'InvalidMessageContents', true],
    ['refused', 'InvalidMessageContents', false],
    ['refused', 'NeverHeardOf', true],
    ['outage', 'NeverHeardOf', false],
    ['outage', 'InternalError', false],
    ['outage', 'RequestThrottled', true],
    ['outage', 'KMS.ThrottlingException', true],
    ['outage', 'KmsAccessDenied', true],
    ['outage', 'AccessDenied', true],
  ])(
    'has the result "%s" for the code %s if SenderFault is %s',
    async (kind, Code, SenderFault) => {
      const { results } = await send('queue', [createMessage('A'), createMessage('B')], (body) =>
        sqsResponse({
          Successful: confirmAll(body).slice(0, 1),
          Failed: [{ Id: '1', Code, SenderFault, Message: 'stubbed' }],
        }),
      );

      expect(results).toEqual([{ kind: 'sent' }, { kind, reason: `${Code}: stubbed` }]);
    },
  );
});

const snsResponse = (body: string, status = 200): StubResponse => ({
  status,
  headers: { 'content-type': 'text/xml' },
  body,
});

const snsError = (code: string, status = 400): StubResponse =>
  snsResponse(
    `<ErrorResponse xmlns="http://sns.amazonaws.com/doc/2010-03-31/"><Error><Type>Sender</Type><Code>${code}</Code><Message>stubbed</Message></Error><RequestId>1</RequestId></ErrorResponse>`,
    status,
  );

const snsResult = (sentIds: readonly string[], formatFailure = ''): StubResponse =>
  snsResponse(
    `<PublishBatchResponse xmlns="http://sns.amazonaws.com/doc/2010-03-31/"><PublishBatchResult><Failed>${formatFailure}</Failed><Successful>${sentIds
      .map((id) => `<member><Id>${id}</Id><MessageId>${id}</MessageId></member>`)
      .join('')}</Successful></PublishBatchResult></PublishBatchResponse>`,
  );

describe('a request to a topic', () => {
  it('contains the group and the deduplication id of each message', async () => {
    const { kinds, requests } = await send('topic', [createMessage('A')], () => snsResult(['0']));

    const request = new URLSearchParams(requests[0]);
    expect(kinds).toEqual(['sent']);
    expect(request.get('PublishBatchRequestEntries.member.1.MessageGroupId')).toBe('A');
    expect(request.get('PublishBatchRequestEntries.member.1.MessageDeduplicationId')).toBe('A');
  });

  it.each(['InvalidParameter', 'ParameterValueInvalid', 'BatchRequestTooLong', 'ValidationError'])(
    'is split up after %s',
    async (code) => {
      const messages = [createMessage('A'), createMessage('B', 'invalid')];

      const { kinds, requests } = await send('topic', messages, (body) =>
        body.includes('invalid') ? snsError(code) : snsResult(['0']),
      );

      expect(kinds).toEqual(['sent', 'refused']);
      expect(requests).toHaveLength(3);
    },
  );

  it.each([
    ['NotFound', 404],
    ['AuthorizationError', 403],
    ['KMSDisabled', 400],
  ])('is an outage for all its messages after %s, without a retry', async (code, status) => {
    const { kinds, requests } = await send('topic', [createMessage('A'), createMessage('B')], () =>
      snsError(code, status),
    );

    expect(kinds).toEqual(['outage', 'outage']);
    expect(requests).toHaveLength(1);
  });

  it('refuses an invalid message, but counts a throttled or unlisted one as an outage', async () => {
    const formatFailure = (id: number, code: string) =>
      `<member><Id>${id}</Id><Code>${code}</Code><Message>stubbed</Message><SenderFault>true</SenderFault></member>`;

    const { kinds } = await send(
      'topic',
      ['A', 'B', 'C', 'D'].map((group) => createMessage(group)),
      () => snsResult(['0'], formatFailure(1, 'InvalidParameter') + formatFailure(2, 'Throttled')),
    );

    expect(kinds).toEqual(['sent', 'refused', 'outage', 'outage']);
  });
});

const busResponse = (results: readonly object[], status = 200): StubResponse => ({
  status,
  headers: { 'content-type': 'application/x-amz-json-1.1' },
  body: JSON.stringify({ FailedEntryCount: 0, Entries: results }),
});

describe('a request to an event bus', () => {
  it.each([
    ['refused', 'MalformedDetail'],
    ['refused', 'InvalidArgument'],
    ['refused', 'NotAuthorizedForSourceException'],
    ['refused', 'NotAuthorizedForDetailTypeException'],
    ['refused', 'RedactionFailure'],
    ['outage', 'ThrottlingException'],
    ['outage', 'InternalFailure'],
    ['outage', 'AccessDeniedException'],
    ['outage', 'InvalidAccountIdException'],
    ['outage', 'NeverHeardOf'],
  ])(
    'has the result "%s" for an entry with %s, and "sent" for one with an event id',
    async (kind, ErrorCode) => {
      const { results } = await send(
        'bus',
        [createMessage('A'), createMessage('B'), createMessage('C')],
        () => busResponse([{ EventId: '1' }, { ErrorCode, ErrorMessage: 'stubbed' }]),
      );

      expect(results).toEqual([
        { kind: 'sent' },
        { kind, reason: `${ErrorCode}: stubbed` },
        {
          kind: 'outage',
          reason:
            'AWS did not confirm that it received this message, so lanekeeper treats the message as not sent',
        },
      ]);
    },
  );

  it('is split up after a validation error, so that only the invalid message is refused', async () => {
    const invalid = createMessage('B', '{"type":"invalid"}');

    const { kinds, requests } = await send('bus', [createMessage('A'), invalid], (body) =>
      body.includes('invalid')
        ? { ...busResponse([], 400), body: '{"__type":"ValidationException","message":"stubbed"}' }
        : busResponse([{ EventId: '1' }]),
    );

    expect(kinds).toEqual(['sent', 'refused']);
    expect(requests).toHaveLength(3);
  });

  it('is not sent for a message that is not a JSON object', async () => {
    const { kinds, requests } = await send('bus', [createMessage('A', 'one two')], () =>
      busResponse([]),
    );

    expect(kinds).toEqual(['refused']);
    expect(requests).toEqual([]);
  });

  it.each([
    ['01', 'Root=1-4bf92f35-77b34da6a3ce929d0e0e4736;Parent=00f067aa0ba902b7;Sampled=1'],
    ['00', 'Root=1-4bf92f35-77b34da6a3ce929d0e0e4736;Parent=00f067aa0ba902b7;Sampled=0'],
    ['', undefined],
  ])('carries the trace as an X-Ray header (flags "%s")', async (flags, header) => {
    const traceparent = `00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-${flags}`;
    const traced = createMessage('A', JSON.stringify({ type: 'count.run', traceparent }));

    const { requests } = await send('bus', [traced], () => busResponse([{ EventId: '1' }]));

    const [request = '{}'] = requests;
    expect(JSON.parse(request).Entries[0].TraceHeader).toBe(header);
  });
});

describe('the address of a target', () => {
  it.each(['my-queue', 'arn:aws:s3:::bucket', 'arn:aws:events:us-east-1:000000000000:rule/x', ''])(
    'is rejected on first use if it is %j, with its name and value',
    (value) => {
      const backend = onAws({ targets: { events: value } });

      const getSender = () => backend.sender;

      expect(getSender).toThrow(
        expect.objectContaining({
          code: 'setting-malformed',
          message: expect.stringContaining(`"events"`),
          facts: { target: 'events', value },
        }),
      );
      expect(getSender).toThrow(JSON.stringify(value));
    },
  );
});

describe('importing an optional package', () => {
  it('fails with the name of the package if it is not installed', async () => {
    const name: string = '@aws-sdk/client-of-nothing';

    const loading = import(name).catch((error) => explainImportError(error, [name]));

    await expect(loading).rejects.toMatchObject({
      code: 'package-missing',
      message: expect.stringContaining(name),
    });
  });

  it('passes on an error that the package throws', () => {
    const own = new Error('broken inside');

    expect(() => explainImportError(own, ['own'])).toThrow(own);
  });

  it.each([
    ['@aws-sdk/client-sns', targets.topic],
    ['@aws-sdk/client-eventbridge', targets.bus],
  ])('shows the error of a broken %s, instead of advising to install it', (name, address) => {
    // This runs in its own process, because the other tests need the real package.
    const program = `
      import { registerHooks } from 'node:module';
      import { onAws } from 'lanekeeper/aws';
      const broken = { url: 'data:text/javascript,throw new Error("broken inside")', shortCircuit: true };
      registerHooks({ resolve: (name, context, next) => (name === '${name}' ? broken : next(name, context)) });
      await onAws({ targets: { events: '${address}' } })
        .sender.send('events', [${JSON.stringify(createMessage('A'))}])
        .catch((error) => console.log(error.message));`;

    const output = execFileSync(
      process.execPath,
      ['--conditions=lanekeeper-source', '--input-type=module', '--eval', program],
      { encoding: 'utf8' },
    );

    expect(output).toBe('broken inside\n');
  });
});
