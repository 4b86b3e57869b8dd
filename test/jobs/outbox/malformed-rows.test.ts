import { describe, expect, it } from 'vitest';
import type { Row } from '../../../lib/core/ports/store.ts';
import { hours, minutes } from '../../../lib/index.ts';
import { replayEvents } from '../../../lib/jobs/outbox/replay.ts';
import { advanceTime, runRelay, runTimer, sentJobKeys } from '../../support/relay.ts';
import { createEndedJobs, editJob, listTelemetry } from './ended-jobs.ts';

describe.each<[Row, string]>([
  [{ events: [null] }, '"events.0"'],
  [{ events: [{}] }, '"events.0.name"'],
  [{ events: 'secret' }, '"events"'],
  [{ groupId: 7 }, '"groupId"'],
  [{ id: null }, '"id"'],
  [{ schema: 99 }, 'schema 99'],
])('a job’s row with %j', (set, reason) => {
  const report = (key: string) => ({ table: 'jobs', key, reason: expect.stringContaining(reason) });

  it('is reported by the relay, which publishes the others', async () => {
    const backend = await createEndedJobs('a', 'b');
    const key = await editJob(backend, 'a', set);

    await runRelay(backend);

    expect(sentJobKeys(backend)).toEqual(['b']);
    expect(listTelemetry(backend, 'row-malformed')).toMatchObject([report(key)]);
  });

  it('is reported by the timer twice an hour, and published after its repair', async () => {
    const backend = await createEndedJobs('a', 'b');
    const original = backend.storedJob('count', 'a');
    const key = await editJob(backend, 'a', set);

    for (const pause of [minutes(2), minutes(29), minutes(1)]) {
      advanceTime(backend, pause);
      await runTimer(backend);
    }
    expect(listTelemetry(backend, 'row-malformed')).toMatchObject([report(key), report(key)]);

    const fields = Object.keys(set).map((field) => [field, original[field]]);
    await editJob(backend, 'a', Object.fromEntries(fields));
    advanceTime(backend, hours(1));
    await runTimer(backend);
    expect(sentJobKeys(backend)).toEqual(['b', 'a']);
  });

  it('is reported by a replay, which goes on', async () => {
    const backend = await createEndedJobs('a', 'b');
    await runRelay(backend);
    const key = await editJob(backend, 'a', set);

    const result = await replayEvents(backend, { since: '1970-01-01T00:00Z' });

    expect(result).toMatchObject({ sent: 1, unreadable: 1 });
    expect(listTelemetry(backend, 'row-malformed')).toMatchObject([report(key)]);
  });
});
