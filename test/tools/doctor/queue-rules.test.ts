import { describe, expect, it } from 'vitest';
import { minutes } from '../../../lib/index.ts';
import {
  checkDeadLetterQueue,
  checkSourceQueue,
  checkSubscribedQueue,
} from '../../../lib/tools/doctor/queue-rules.ts';
import { queueCases, toAttributes } from '../../support/queue-settings.ts';

const queue = {
  kind: 'queue',
  id: 'arn:aws:sqs:eu-west-1:123456789012:work.fifo',
  names: ['work'],
} as const;
const command =
  'sqs set-queue-attributes --queue-url https://sqs.eu-west-1.amazonaws.com/123456789012/work.fifo --attributes';
const redrivePolicy = (deadLetterTargetArn: string) =>
  JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1_000 });

describe('the source queue of a function', () => {
  const correct = { VisibilityTimeout: '360', RedrivePolicy: redrivePolicy('arn:dead.fifo') };
  const newPolicy = { RedrivePolicy: redrivePolicy('DEAD_LETTER_QUEUE_ARN') };

  const reader = { kind: 'definition', visibility: minutes(6) } as const;

  it.each(queueCases)('for a $kind with $name', ({ kind, problem, ...given }) => {
    const attributes = toAttributes(given.queue, 'arn:dead.fifo');

    const findings = [
      ...checkSourceQueue(attributes, queue, { ...reader, kind }),
      ...checkDeadLetterQueue(toAttributes(given.deadLetters), queue, attributes, { kind }),
    ];

    const errors = findings.filter(({ level }) => level === 'error');
    expect(errors.map(({ message, repair }) => `${message}: ${repair}`)).toEqual(
      problem ? [expect.stringMatching(problem.pattern)] : [],
    );
  });

  it.each([
    [
      9,
      [
        {
          level: 'warning',
          message: expect.stringContaining('of only 9'),
          repair: [expect.stringContaining('maxReceiveCount\\":10}')],
        },
      ],
    ],
    [10, []],
  ])('of a fifoHandler gets a warning below ten receives: %d', (maxReceiveCount, findings) => {
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: 'arn:dead.fifo', maxReceiveCount });

    expect(
      checkSourceQueue({ ...correct, RedrivePolicy }, queue, { kind: 'fifo-handler' }),
    ).toMatchObject(findings);
  });

  it('of a fifoHandler gets fewer receives if no retention is long enough for them', () => {
    const attributes = { ...correct, VisibilityTimeout: '3600', MessageRetentionPeriod: '345600' };

    expect(checkSourceQueue(attributes, queue, { kind: 'fifo-handler' })).toMatchObject([
      {
        message: expect.stringContaining('take 3600000 s'),
        repair: [expect.stringContaining('maxReceiveCount\\":95}')],
      },
    ]);
  });

  it('must have the same dead-letter queue as its handler', () => {
    const check = (name: string) =>
      checkSourceQueue(correct, queue, {
        ...reader,
        deadLetters: `https://sqs/123456789012/${name}`,
      });
    const fix = JSON.stringify({ RedrivePolicy: redrivePolicy('arn:other.fifo') });

    expect(check('dead.fifo')).toEqual([]);
    expect(check('other.fifo')).toMatchObject([
      {
        code: 'queue-dead-letters-differ',
        // After the repair, no command would find the old dead letters.
        message: expect.stringContaining(
          'First deal with the messages in the current dead-letter queue',
        ),
        repair: [expect.stringContaining(fix)],
      },
    ]);
  });

  it.each([
    {
      change: { VisibilityTimeout: '359' },
      code: 'queue-visibility-short',
      problem:
        'has a visibility timeout of 359 s, but the timeout of its function calls for 360 s. To fix it, run',
      fix: { VisibilityTimeout: '360' },
    },
    {
      change: { RedrivePolicy: '' },
      code: 'queue-without-dead-letters',
      problem:
        'has no dead-letter queue, so a message that keeps failing blocks its group. Set a redrive policy with a FIFO queue',
      fix: newPolicy,
    },
    {
      change: { RedrivePolicy: redrivePolicy('arn:dead') },
      code: 'queue-without-dead-letters',
      problem:
        'has the dead-letter queue arn:dead, which is not FIFO. Set a redrive policy with a FIFO queue',
      fix: newPolicy,
    },
  ])('is reported with a fix if it $problem', ({ change, code, problem, fix }) => {
    const message = `the queue "${queue.id}" (configured as "work") ${problem}`;

    expect(checkSourceQueue({ ...correct, ...change }, queue, reader)).toEqual([
      { level: 'error', code, message, repair: [`${command} '${JSON.stringify(fix)}'`] },
    ]);
  });
});

describe('the queue of a consumer', () => {
  const topicArn = 'arn:aws:sns:eu-west-1:123456789012:events.fifo';
  const fromSource = (arn: string) => ({ Condition: { ArnLike: { 'aws:SourceArn': arn } } });
  function findCodes(change: object, attributes = {}) {
    const statement = {
      Effect: 'Allow',
      Principal: { Service: 'sns.amazonaws.com' },
      Action: 'sqs:SendMessage',
      Resource: queue.id,
    };
    const Policy = JSON.stringify({ Statement: [{ ...statement, ...change }] });
    return checkSubscribedQueue({ Policy, ...attributes }, queue, topicArn).map(({ code }) => code);
  }

  it.each([
    fromSource(topicArn),
    fromSource('arn:aws:sns:*'),
    { Principal: '*', Action: ['SQS:*'] },
  ])('passes with a statement that has %j', (change) => {
    expect(findCodes(change)).toEqual([]);
  });

  it.each([
    fromSource(topicArn.replace('events', 'other')),
    { Effect: 'Deny' },
    { Principal: { AWS: 'arn:aws:iam::123456789012:root' } },
    { Action: 'sqs:ReceiveMessage' },
    { Resource: queue.id.replace('work', 'other') },
  ])('is reported if its only statement has %j', (change) => {
    expect(findCodes(change)).toEqual(['queue-refuses-topic']);
  });

  it('is reported if SNS may not use its key', () => {
    expect(findCodes({}, { KmsMasterKeyId: 'alias/aws/sqs' })).toEqual(['queue-key-unusable']);
  });
});
