import { describe, expect, it } from 'vitest';
import type { SendResult } from '../../../lib/core/ports/sender.ts';
import { eventBusHandler } from '../../../lib/queues/consumers/event-bus.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  createTestBackend,
} from '../../support/backend.ts';

/** Forwards one event to a bus that returns these results. */
async function forwardEvent(results: SendResult[] = [], attributes: object = {}) {
  const backend = createTestBackend();
  if (results.length > 0) backend.sendResults.push(results);
  const handler = eventBusHandler(backend);
  const body = JSON.stringify({ specversion: '1.0', type: 'copy.succeeded', ...attributes });
  const { batchItemFailures } = await handler(
    createSqsEvent(createRecord('A1', { body })),
    createContext(backend),
  );
  return {
    body,
    failedIds: batchItemFailures.map(({ itemIdentifier }) => itemIdentifier),
    sent: backend.sent.map(({ target, entry }) => [target, entry.body]),
    counted: backend.store.rawRows('messages').length,
    kinds: backend.kinds(),
  };
}

describe('the event bus consumer', () => {
  it('forwards an event unchanged', async () => {
    const { body, sent, failedIds } = await forwardEvent();

    expect(sent).toEqual([['bus', body]]);
    expect(failedIds).toEqual([]);
  });

  it('skips a replay that is for other consumers', async () => {
    const { sent, failedIds } = await forwardEvent([], { replay: true, replayfor: 'board' });

    expect(sent).toEqual([]);
    expect(failedIds).toEqual([]);
  });

  it.each([undefined, 'board,lanekeeper-bus'])('forwards a replay for %s', async (replayfor) => {
    const { body, sent } = await forwardEvent([], { replay: true, replayfor });

    expect(sent).toEqual([['bus', body]]);
  });

  it('retries an event without counting a failure while the bus is unavailable', async () => {
    const { sent, failedIds, counted } = await forwardEvent([
      { kind: 'outage', reason: 'InternalFailure' },
    ]);

    expect(sent).toEqual([]);
    expect(failedIds).toEqual(['A1']);
    expect(counted).toBe(0);
  });

  it('dead-letters an event that the bus rejects', async () => {
    const { body, sent, failedIds, kinds } = await forwardEvent([
      { kind: 'refused', reason: 'MalformedDetail' },
    ]);

    expect(sent).toEqual([['dead-letters', body]]);
    expect(failedIds).toEqual([]);
    expect(kinds).toContain('message-dead-lettered');
  });
});
