import type { SQSEvent } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import { fifoHandler } from '../../lib/index.ts';
import { contextWithoutDeadline, sqsRecord, standardQueue } from '../support/sqs-events.ts';

const parse = (text: string): unknown => JSON.parse(text);

describe('an event', () => {
  it.each<[string, { event: unknown; expectedText: string }]>([
    ['is not an SQS event', { event: {}, expectedText: 'got undefined' }],
    ['is undefined', { event: undefined, expectedText: 'got undefined' }],
    ['has no list of records', { event: { Records: 'x' }, expectedText: 'got string' }],
    [
      'has a record without an id',
      {
        event: { Records: [sqsRecord('A1'), { body: '{}' }] },
        expectedText: 'Records[1] has none',
      },
    ],
    [
      'has a record with an empty id',
      { event: { Records: [sqsRecord('A1', { id: '' })] }, expectedText: 'Records[0] has none' },
    ],
  ])('is refused before any message runs if it %s', async (_, { event, expectedText }) => {
    const started: string[] = [];
    const handler = fifoHandler({
      parse,
      async handle({ id }) {
        started.push(id);
      },
    });

    await expect(handler(event as SQSEvent, contextWithoutDeadline)).rejects.toMatchObject({
      code: 'event-invalid',
      message: expect.stringContaining(expectedText),
    });
    expect(started).toEqual([]);
  });
});

describe('a message', () => {
  it('has the id, group, attempt and time of its record', async () => {
    const seen: unknown[] = [];
    const handler = fifoHandler({
      parse,
      async handle({ record: _, ...message }) {
        seen.push(message);
      },
    });
    const records = [
      sqsRecord('A1', { receives: 3, sentAt: 1_700_000_000_000 }),
      sqsRecord('A2', { queue: standardQueue }),
    ];

    await handler({ Records: records.slice(0, 1) }, contextWithoutDeadline);
    await handler({ Records: records.slice(1) }, contextWithoutDeadline);

    expect(seen).toEqual([
      {
        id: 'A1',
        body: { name: 'A1' },
        groupId: 'A',
        sequenceNumber: '00000000000000000001',
        attempt: 3,
        sentAt: 1_700_000_000_000,
      },
      {
        id: 'A2',
        body: { name: 'A2' },
        groupId: 'A2',
        sequenceNumber: undefined,
        attempt: 1,
        sentAt: 0,
      },
    ]);
  });
});
