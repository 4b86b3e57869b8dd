import { describe, expect, it } from 'vitest';
import { redrivenReason } from '../../../lib/batch/retries/dead-letter.ts';
import { createJobs } from '../../../lib/index.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  createTestBackend,
} from '../../support/backend.ts';
import {
  advanceUntilSettled,
  completeWithInput,
  countJob,
  createUnreliableStore,
} from '../../support/count-job.ts';
import { createQueueHandler } from '../../support/queues.ts';

/** Processes one record, and returns the kinds of its telemetry events. */
async function processRecord(record: ReturnType<typeof createRecord>, handle = async () => {}) {
  const backend = createTestBackend();
  await createQueueHandler({ parse: String, handle }, backend)(
    createSqsEvent(record),
    createContext(backend),
  );
  return backend.kinds();
}

const reason = (stringValue: string) => ({
  messageAttributes: { lanekeeper: { dataType: 'String' as const, stringValue } },
});

describe('a processed message', () => {
  it.each([
    ['the command line sent it back', redrivenReason],
    ['SQS moved it back to the queue in which it failed', '{"queue":"queue.fifo"}'],
  ])('is reported as redriven if %s', async (_, text) => {
    expect(await processRecord(createRecord('A1', reason(text)))).toEqual([
      'message-done',
      'message-redriven',
    ]);
  });

  it.each([
    ['it is read from the dead-letter queue', reason('{"queue":"orders.fifo"}')],
    ['it was never dead-lettered', {}],
  ])('is not reported as redriven if %s', async (_, overrides) => {
    expect(await processRecord(createRecord('A1', overrides))).toEqual(['message-done']);
  });
});

describe('a message whose object was not found', () => {
  it('is retried and reported', async () => {
    const kinds = await processRecord(createRecord('A1'), async () => {
      throw Object.assign(new Error('gone'), { name: 'NoSuchKey' });
    });

    expect(kinds).toEqual(['message-failed', 'not-found-retried']);
  });
});

describe('a lost response', () => {
  it('is reported once, however often the write is sent again', async () => {
    const backend = createTestBackend();
    let lost = 2;
    const store = createUnreliableStore(backend.store, () =>
      lost-- > 0 ? 'response-lost' : 'arrives',
    );
    const submitted = createJobs({ ...backend, store }).submit(countJob(completeWithInput), {
      key: 'a',
      input: { n: 1 },
    });

    await advanceUntilSettled(backend, submitted);

    expect(backend.telemetry).toMatchObject([
      { kind: 'response-lost', table: 'jobs' },
      { kind: 'job-submitted' },
    ]);
  });
});
