import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  buildDeadLetter,
  buildRedrivenAttributes,
  parseDeadLetterReason,
  redrivenReason,
} from '../../lib/batch/retries/dead-letter.ts';
import {
  isRedriven,
  type Message,
  parseSqsRecord,
  readDeadLetterReason,
} from '../../lib/batch/sqs-messages.ts';
import { type Failure, permanent } from '../../lib/core/failures/failure.ts';
import { countMessageBytes } from '../../lib/core/ports/sender.ts';
import { sizeLimits } from '../../lib/core/resources/timeouts-and-sizes.ts';
import type { Instant } from '../../lib/core/time.ts';
import { sqsRecord } from '../support/sqs-events.ts';

interface MessageOptions {
  readonly body?: string;
  readonly attributes?: Readonly<Record<string, string>>;
  readonly binaryAttributes?: readonly string[];
  readonly trace?: string | undefined;
}

function createMessage(options: MessageOptions = {}): Message<string> {
  const { body = '{"total":-1}', attributes = {}, binaryAttributes = [] } = options;
  const record = sqsRecord('A10000000000000000007', { id: 'm-1', receives: 4, body });
  record.attributes.AWSTraceHeader = 'trace' in options ? options.trace : 'Root=1-abc';
  for (const name of binaryAttributes)
    record.messageAttributes[name] = { dataType: 'Binary', binaryValue: 'AA==' };
  for (const [name, stringValue] of Object.entries(attributes))
    record.messageAttributes[name] = { dataType: 'String', stringValue };
  return parseSqsRecord(record);
}

const now = 60_000 as Instant;
const failure = permanent('negative-total', 'total is -1, at least 0 is right');
const buildAttributes = (message: Message<string>, cause: Failure) =>
  (buildDeadLetter(message, cause, now).attributes ?? {}) as Record<string, string>;

/** Up to 20 arbitrary characters, repeated up to `maximum` times. */
const repeatedText = (maximum: number) =>
  fc
    .tuple(fc.string({ unit: 'binary', maxLength: 20, size: 'max' }), fc.nat(maximum))
    .map(([letters, times]) => letters.repeat(times));

describe('a dead letter', () => {
  it('keeps the body and group, and adds the reason, attempt, origin and time', () => {
    const deadLetter = buildDeadLetter(createMessage(), failure, now);

    expect(deadLetter).toMatchObject({ id: 'dead:m-1', groupId: 'A', body: '{"total":-1}' });
    expect(readDeadLetterReason(deadLetter.attributes ?? {})).toEqual({
      code: 'negative-total',
      reason: 'total is -1, at least 0 is right',
      attempt: 4,
      queue: 'orders.fifo',
      messageId: 'm-1',
      sequenceNumber: '10000000000000000007',
      sentAt: '1970-01-01T00:00:00.000Z',
      failedAt: '1970-01-01T00:01:00.000Z',
      trace: 'Root=1-abc',
    });
  });

  it.each(['', 'no', 'total is -1, at least 0 is right'])(
    'keeps a short error message unchanged: %j',
    (reason) => {
      const deadLetter = buildDeadLetter(createMessage(), permanent('bad', reason), now);

      expect(readDeadLetterReason(deadLetter.attributes ?? {})).toMatchObject({
        code: 'bad',
        reason,
        attempt: 4,
      });
    },
  );

  it('keeps all of ten attributes and the trace header, and leaves out the reason instead', () => {
    const nine = Object.fromEntries(Array.from({ length: 9 }, (_, i) => [`a${i}`, 'value']));
    const message = createMessage({ attributes: nine, binaryAttributes: ['photo'] });

    const { attributes, traceHeader } = buildDeadLetter(message, failure, now);

    expect(attributes).toEqual({ ...nine, photo: { dataType: 'Binary', binaryValue: 'AA==' } });
    expect(traceHeader).toBe('Root=1-abc');
  });

  it('counts a binary attribute by its bytes when it looks for space', () => {
    const used = 'photoBinary'.length + 1 + 'lanekeeperString{"code":"negative-total"}'.length;
    const listNames = (size: number) => {
      const message = createMessage({ binaryAttributes: ['photo'], body: 'x'.repeat(size) });
      return Object.keys(buildAttributes(message, failure));
    };

    expect(listNames(sizeLimits.sqsMessage - used)).toEqual(['photo', 'lanekeeper']);
    expect(listNames(sizeLimits.sqsMessage - used + 1)).toEqual(['photo']);
  });

  it('goes back without its mark if the mark is longer than the reason and does not fit', () => {
    const attributes = { lanekeeper: '{"code":"x"}' };
    const body = 'x'.repeat(sizeLimits.sqsMessage - countMessageBytes({ body: '', attributes }));

    expect(buildRedrivenAttributes(body, attributes)).toEqual({});
    expect(buildRedrivenAttributes('x', attributes)).toEqual({ lanekeeper: redrivenReason });
  });

  it('keeps the tenant of a message from a standard queue', () => {
    const record = { ...sqsRecord('A1'), eventSourceARN: 'arn:aws:sqs:local:000000000000:mails' };

    expect(buildDeadLetter(parseSqsRecord(record), failure, now).tenantId).toBe('A');
  });

  it('replaces an earlier reason without losing another attribute', () => {
    const nine = Object.fromEntries(Array.from({ length: 9 }, (_, i) => [`a${i}`, 'value']));
    const before = { ...buildAttributes(createMessage(), permanent('first', 'first')), ...nine };

    const deadLetter = buildDeadLetter(createMessage({ attributes: before }), failure, now);

    expect(deadLetter.attributes).toMatchObject(nine);
    expect(readDeadLetterReason(deadLetter.attributes ?? {})).toMatchObject({
      code: 'negative-total',
    });
  });

  it('shrinks its reason to the code or leaves it out if the message would get too large', () => {
    const attributes = buildAttributes(createMessage(), permanent('first', 'first'));
    const buildWithFreeBytes = (freeBytes: number) =>
      buildDeadLetter(
        createMessage({ attributes, body: 'x'.repeat(sizeLimits.sqsMessage - freeBytes) }),
        failure,
        now,
      );
    const code = 'lanekeeper'.length + 'String'.length + '{"code":"negative-total"}'.length;

    expect(readDeadLetterReason(buildWithFreeBytes(code).attributes ?? {})).toEqual({
      code: 'negative-total',
    });
    expect(buildWithFreeBytes(code - 1)).toMatchObject({ id: 'dead:m-1', attributes: {} });
    expect(buildWithFreeBytes(code - 1).attributes).toEqual({});
  });

  it('shortens the error message only if the reason would exceed 2 KB', () => {
    const buildWithLength = (length: number) =>
      buildAttributes(createMessage(), permanent('bad', 'x'.repeat(length)));
    const freeBytes = sizeLimits.deadLetterReason - (buildWithLength(0)['lanekeeper']?.length ?? 0);

    expect(readDeadLetterReason(buildWithLength(freeBytes))['reason']).toBe('x'.repeat(freeBytes));
    expect(readDeadLetterReason(buildWithLength(freeBytes + 1))['reason']).toMatch(
      /^x{1000,} \.\.\.$/,
    );
  });

  it('keeps the error message despite a long trace header', () => {
    const long = { trace: 't'.repeat(9_000) };

    expect(readDeadLetterReason(buildAttributes(createMessage(long), failure))['reason']).toBe(
      'total is -1, at least 0 is right',
    );
  });

  it('has only the code if the other fields are too large once they are escaped', () => {
    const code = 'ä'.repeat(128);
    const message = createMessage({ trace: 'ä'.repeat(256) });

    expect(readDeadLetterReason(buildAttributes(message, permanent(code, 'bad')))).toEqual({
      code,
    });
  });

  it('has a reason of at most 2 KB in ASCII, whatever was thrown', async () => {
    await fc.assert(
      fc.property(repeatedText(300), repeatedText(15), (message, code) => {
        const deadLetter = buildDeadLetter(createMessage(), permanent(code, message), now);
        const text = String(deadLetter.attributes?.['lanekeeper'] ?? '');

        expect(text).toMatch(/^[ -~]+$/);
        expect(text.length).toBeLessThanOrEqual(2_048);
        expect(countMessageBytes(deadLetter)).toBeLessThanOrEqual(sizeLimits.sqsMessage);
        expect(readDeadLetterReason({ lanekeeper: text })['code']).toBe(code.slice(0, 128));
      }),
    );
  });

  it.each(['not json', '[]', '"text"', 'null'])(
    'has no reason if the attribute is malformed: %s',
    (text) => {
      expect(readDeadLetterReason({ lanekeeper: text })['code']).toBeUndefined();
    },
  );

  it('has no reason if lanekeeper did not send it', () => {
    expect(readDeadLetterReason({})).toEqual({});
  });

  it('shows operators its reason, or else that SQS moved it', () => {
    expect(parseDeadLetterReason(buildAttributes(createMessage(), failure))).toEqual({
      error: 'negative-total',
      reason: 'total is -1, at least 0 is right',
      attempt: 4,
    });
    for (const lanekeeper of ['{}', '{"code":1,"reason":null,"attempt":"4"}'])
      expect(parseDeadLetterReason({ lanekeeper })).toEqual({
        error: 'received-too-often',
        reason:
          "the message probably reached its queue's maxReceiveCount, so SQS moved it here. Look for the cause in the handler's log. If the queue subscribes to an SNS topic, also check whether SNS failed to deliver the message",
        attempt: undefined,
      });
  });

  it('is built for a record whose messageAttributes are null', () => {
    const message = parseSqsRecord({ ...sqsRecord('A1'), messageAttributes: null as never });

    expect(Object.keys(buildAttributes(message, failure))).toEqual(['lanekeeper']);
  });

  it('has no trace if the message had none', () => {
    expect(
      readDeadLetterReason(buildAttributes(createMessage({ trace: undefined }), failure)),
    ).not.toHaveProperty('trace');
  });
});

describe('a redriven message', () => {
  const arn = 'arn:aws:sqs:eu-central-1:000000000000:orders.fifo';
  const withReason = (stringValue?: string) => ({
    eventSourceARN: arn,
    messageAttributes: { lanekeeper: { dataType: 'String', stringValue } },
  });

  it.each([
    ['it is marked as redriven', withReason(redrivenReason), true],
    ['its reason names the queue that it comes from', withReason('{"queue":"orders.fifo"}'), true],
    ['its reason names another queue', withReason('{"queue":"old-orders.fifo"}'), false],
    ['its reason names the end of the queue’s name', withReason('{"queue":"fifo"}'), false],
    ['its reason names none', withReason('{"redriven":false}'), false],
    ['its attribute is not a string', withReason(), false],
    ['it has other attributes', { eventSourceARN: arn, messageAttributes: {} }, false],
    ['it has no attributes', { eventSourceARN: arn }, false],
  ])('is recognized by its attribute: %s', (_, record, expected) => {
    expect(isRedriven(record as Parameters<typeof isRedriven>[0])).toBe(expected);
  });
});
