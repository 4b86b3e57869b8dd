import { describe, expect, it } from 'vitest';
import type { UnacknowledgedOutcome } from '../../lib/batch/outcome.ts';
import { parseSqsRecord } from '../../lib/batch/sqs-messages.ts';
import { planVisibility } from '../../lib/batch/visibility.ts';
import { transient } from '../../lib/core/failures/failure.ts';
import { hours, seconds, zero } from '../../lib/core/time.ts';
import { sqsRecord } from '../support/sqs-events.ts';

const failure = transient('busy', 'busy');
const head = parseSqsRecord(sqsRecord('A1'));
const rest = ['A2', 'A3'].map((name) => parseSqsRecord(sqsRecord(name)));

describe('the visibility timeouts of a stopped group', () => {
  it.each<[string, UnacknowledgedOutcome, number[]]>([
    ['stay unchanged if the outcome has no delay', { kind: 'failed', failure }, []],
    [
      'let a failed message return before the rest',
      { kind: 'failed', failure, delay: seconds(5) },
      [5_000, 8_000, 8_000],
    ],
    [
      'let a deferred message return before the rest',
      { kind: 'deferred', delay: seconds(60) },
      [60_000, 63_000, 63_000],
    ],
    [
      'delay the rest even if the first message returns at once',
      { kind: 'failed', failure, delay: zero },
      [0, 3_000, 3_000],
    ],
    ['are 0 for messages that never started', { kind: 'not-started' }, [0, 0, 0]],
    [
      'stay below the 12 hours that SQS counts from the receive',
      { kind: 'deferred', delay: hours(12) },
      [hours(11.5), hours(11.5), hours(11.5)],
    ],
  ])('%s', (_, outcome, timeouts) => {
    expect(planVisibility({ head, outcome, rest }, 1_000)).toEqual(
      timeouts.map((timeout, index) => ({
        receiptHandle: `handle-A${index + 1}`,
        timeout,
        groupId: 'A',
      })),
    );
  });
});
