import { describe, expect, it } from 'vitest';
import { createJobs, days, minutes, permanent } from '../../../lib/index.ts';
import { replayEvents } from '../../../lib/jobs/outbox/replay.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createContext, createSqsEvent, createTestBackend } from '../../support/backend.ts';
import { countJob, findJobMessage } from '../../support/count-job.ts';
import {
  advanceTime,
  loseStreamRecords,
  runRelay,
  runTimer,
  sentEvents,
  sentJobKeys,
  submit,
} from '../../support/relay.ts';
import {
  createEndedJobs,
  listTelemetry,
  outage,
  refused,
  respondWith,
  sent,
} from './ended-jobs.ts';

describe('an event that its target rejects', () => {
  it('stays in its job’s row while the others go on, and is published once the cause is fixed', async () => {
    const backend = await createEndedJobs('a', 'b');
    respondWith(backend, (key) => (key === 'a' ? refused : sent));

    await runRelay(backend);
    expect(sentJobKeys(backend)).toEqual(['b']);
    expect(listTelemetry(backend, 'event-rejected')).toMatchObject([
      { target: 'events', failure: { code: 'publish-refused', message: 'too large' } },
    ]);

    respondWith(backend, () => sent);
    advanceTime(backend, minutes(1));
    await runTimer(backend);
    expect(sentEvents(backend)).toMatchObject([{ key: 'b' }, { key: 'a', data: { n: 1 } }]);
  });

  it('blocks the later events of its job, but not the job’s message', async () => {
    const backend = await createEndedJobs();
    const failing = countJob(async () => {
      throw permanent('no', 'no');
    });
    respondWith(backend, (_, target) => (target === 'events' ? refused : sent));
    await submit(backend, 'a');
    for (let i = 0; i < 3; i++) {
      await createJobs(backend).retry(failing, 'a');
      await runRelay(backend);
      const event = createSqsEvent(findJobMessage(backend, 'a'));
      await createHandlerOn(failing, backend)(event, createContext(backend));
    }

    await runRelay(backend);
    expect(sentEvents(backend)).toMatchObject(Array(3).fill({ type: 'count.run' }));

    respondWith(backend, () => sent);
    advanceTime(backend, minutes(2));
    await runTimer(backend);
    const events = sentEvents(backend).filter(({ target }) => target === 'events');
    expect(events.map(({ sequence }) => sequence)).toEqual([1, 2, 3]);
  });

  it('keeps its job beyond the retention, and is left out of a replay', async () => {
    const backend = await createEndedJobs('a', 'b');
    backend.deployed['count'] = { retention: days(30) };
    respondWith(backend, (key) => (key === 'a' ? refused : sent));
    await runRelay(backend);

    const report = await replayEvents(backend, { since: '1970-01-01T00:00Z' }, { dryRun: true });
    backend.store.deleteExpired((backend.clock.now() + days(38)) / 1_000);

    expect(report).toMatchObject({ events: 1 });
    expect(backend.store.rawRows('jobs')).toMatchObject([{ key: 'a' }]);
  });
});

describe.each([
  ['is down', outage],
  ['rejects it', refused],
])('an event whose target %s', (_, result) => {
  it('is reported as late from 10 minutes on', async () => {
    const backend = await createEndedJobs('a');
    respondWith(backend, () => result);
    advanceTime(backend, minutes(9));
    await runRelay(backend);

    advanceTime(backend, minutes(9));
    await runTimer(backend);

    expect(listTelemetry(backend, 'event-late')).toMatchObject([{ age: minutes(18) }]);
  });

  it('is tried every 5 minutes, however old it is', async () => {
    const backend = await createEndedJobs('a');
    respondWith(backend, () => result);
    advanceTime(backend, days(40));
    await runRelay(backend);
    respondWith(backend, () => sent);

    advanceTime(backend, minutes(4));
    await runTimer(backend);
    expect(backend.sent).toEqual([]);

    advanceTime(backend, minutes(1));
    await runTimer(backend);
    expect(sentJobKeys(backend)).toEqual(['a']);
  });
});

describe('a write that the stream loses', () => {
  it('has its event published by the timer after 2 minutes', async () => {
    const backend = await createEndedJobs('a');
    loseStreamRecords(backend);

    advanceTime(backend, minutes(1));
    await runTimer(backend);
    expect(backend.sent).toEqual([]);

    advanceTime(backend, minutes(1));
    await runTimer(backend);
    expect(sentEvents(backend)).toMatchObject([{ type: 'count.succeeded' }]);
    expect(listTelemetry(backend, 'relay-missed')).toMatchObject([{ count: 1 }]);
  });

  it('has its message sent by the timer after 3 minutes', async () => {
    const backend = createTestBackend();
    backend.deployed['count'] = {};
    await submit(backend, 'a');
    loseStreamRecords(backend);

    advanceTime(backend, minutes(2));
    await runTimer(backend);
    expect(backend.sent).toEqual([]);

    advanceTime(backend, minutes(1));
    await runTimer(backend);
    expect(sentEvents(backend)).toMatchObject([{ type: 'count.run' }]);
    expect(listTelemetry(backend, 'job-messages-resent')).toMatchObject([{ count: 1 }]);
  });
});
