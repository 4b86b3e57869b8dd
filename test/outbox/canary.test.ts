import { beforeEach, describe, expect, it } from 'vitest';
import { canaryJobName } from '../../lib/core/resources.ts';
import { minutes, seconds } from '../../lib/index.ts';
import { buildCanaryArrivedWrite, canaryHandler } from '../../lib/outbox/canary.ts';
import { guardContract } from '../contract/guard.contract.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  createTestBackend,
  type TestBackend,
} from '../support/backend.ts';
import { advanceUntilSettled, createUnreliableStore, runRelay } from '../support/count-job.ts';
import { testTime } from '../support/job-rows.ts';
import { advanceTime } from '../support/relay.ts';

let backend: TestBackend;

/** Invokes the handler as the schedule does, and returns the time. */
async function send(): Promise<number> {
  const now = backend.clock.now();
  await canaryHandler(backend)({}, createContext(backend));
  return now;
}

/** Returns the SQS records that one canary sent to a target. */
const messages = (target: string, sentAt: number) =>
  backend.sent
    .map(({ target: destination, entry }) => ({ destination, body: entry.body }))
    .filter(
      ({ destination, body }) =>
        destination === target && Date.parse(JSON.parse(body).key) === sentAt,
    )
    .map(({ body }, i) => createRecord(`A${i}`, { body }));

const deliver = (target: string, sentAt: number) =>
  canaryHandler(backend)(createSqsEvent(...messages(target, sentAt)), createContext(backend));

/** Runs a canary's job and publishes its event. */
async function runCanaryJob(sentAt: number): Promise<void> {
  await runRelay(backend);
  await deliver(`commands-${canaryJobName}`, sentAt);
  await runRelay(backend);
}

const getReports = () =>
  backend.telemetry.flatMap((event) =>
    event.kind === 'canary' ? [[event.latency, event.hasArrived]] : [],
  );

beforeEach(() => {
  backend = createTestBackend();
});

guardContract('recording the arrival of a canary', {
  write: () => buildCanaryArrivedWrite(testTime(5), testTime(8)),
  on: [{ sentAt: testTime(5) }, { sentAt: testTime(4) }],
  refused: {
    'canary-awaited': { sentAt: testTime(6) },
    'canary-pending': { sentAt: testTime(5), arrivedAt: testTime(7) },
  },
});

describe('the canary', () => {
  it('reports its latency when the next one is sent', async () => {
    const first = await send();
    await runCanaryJob(first);
    advanceTime(backend, seconds(3));
    await deliver('canary', first);
    advanceTime(backend, minutes(5));

    await send();

    expect(getReports()).toEqual([[seconds(3), true]]);
  });

  it('reports a growing latency while none arrives', async () => {
    for (let i = 0; i < 3; i++) {
      await send();
      advanceTime(backend, minutes(5));
    }

    await send();

    expect(getReports()).toEqual([5, 10, 15].map((count) => [minutes(count), false]));
  });

  it('recovers as soon as a later one arrives', async () => {
    await send();
    advanceTime(backend, minutes(5));
    const second = await send();
    await runCanaryJob(second);
    await deliver('canary', second);
    advanceTime(backend, minutes(5));

    await send();

    expect(getReports()).toEqual([
      [minutes(5), false],
      [0, true],
    ]);
  });

  it('does not count as the arrival of a later one', async () => {
    const first = await send();
    await runCanaryJob(first);
    advanceTime(backend, minutes(5));
    const second = await send();
    await runCanaryJob(second);
    await deliver('canary', second);
    advanceTime(backend, minutes(5));
    await send();
    await deliver('canary', first);
    advanceTime(backend, minutes(5));

    await send();

    expect(getReports().at(-1)).toEqual([minutes(5), false]);
  });

  it('keeps its latency if its event arrives twice', async () => {
    const first = await send();
    await runCanaryJob(first);
    await deliver('canary', first);
    advanceTime(backend, minutes(4));
    await deliver('canary', first);

    await send();

    expect(getReports()).toEqual([[0, true]]);
  });

  it('deletes its job when its event arrives', async () => {
    const first = await send();
    await runCanaryJob(first);
    expect(backend.store.all('jobs')).toHaveLength(1);

    expect(await deliver('canary', first)).toEqual({ batchItemFailures: [] });

    expect(backend.store.all('jobs')).toEqual([]);
  });

  it('has its event redelivered if the arrival cannot be recorded', async () => {
    const first = await send();
    await runCanaryJob(first);
    const store = createUnreliableStore(backend.store, () => 'request-lost');
    const event = createSqsEvent(...messages('canary', first));

    const response = await advanceUntilSettled(
      backend,
      canaryHandler({ ...backend, store })(event, createContext(backend)),
    );

    expect(response).toEqual({ batchItemFailures: [{ itemIdentifier: 'A0' }] });
  });

  it('is not submitted if its time cannot be recorded', async () => {
    const store = createUnreliableStore(backend.store, () => 'request-lost');

    const sent = canaryHandler({ ...backend, store })({}, createContext(backend)).catch(String);

    expect(await advanceUntilSettled(backend, sent)).toContain('DynamoDB did not respond');
    expect(backend.store.all('jobs')).toEqual([]);
  });

  it('dead-letters a message that is neither its command nor its event', async () => {
    const event = createSqsEvent(createRecord('A1', { body: 'something else' }));

    const response = await canaryHandler(backend)(event, createContext(backend));

    expect(response).toEqual({ batchItemFailures: [] });
    expect(backend.sent.map(({ target }) => target)).toEqual(['dead-letters']);
  });
});
