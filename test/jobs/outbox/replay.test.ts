import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { Sender } from '../../../lib/core/ports/sender.ts';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { tables } from '../../../lib/core/stored/names.ts';
import { addDuration, formatIsoTime, type Instant, milliseconds } from '../../../lib/core/time.ts';
import { type Backend, defineConsumer, defineJob, minutes, seconds } from '../../../lib/index.ts';
import type { ReplaySettings } from '../../../lib/jobs/outbox/replay.ts';
import { replayEvents } from '../../../lib/jobs/outbox/replay.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createTestBackend } from '../../support/backend.ts';
import { createCopyJobRow, storeJobs } from '../../support/copy-job.ts';
import { advanceUntilSettled } from '../../support/count-job.ts';

const countJob = defineJob({
  name: 'count',
  input: v.object({ n: v.number() }),
  group: () => 'G',
  run: async (job) => ({ n: job.input.n }),
});

/** Starts a local environment with three finished jobs in one group, and two consumers that log their events. */
async function startWithJobs() {
  const handled: string[] = [];
  const consumer = (name: string) =>
    defineConsumer({
      name,
      events: countJob,
      async handle(event) {
        handled.push(`${name} ${event.job.key}`);
      },
    });
  const local = await startLocal({
    jobs: [countJob],
    consumers: [consumer('mail'), consumer('audit')],
  });
  for (const key of ['a', 'b', 'c']) {
    await local.jobs.submit(countJob, { key, input: { n: 1 } });
    await local.runUntilIdle();
    await local.clock.advance(seconds(10));
  }
  handled.splice(0);
  const replay = async (settings: ReplaySettings = {}, backend: Backend = local.backend) => {
    const running = replayEvents(backend, { group: 'G' }, { rate: 1_000, ...settings });
    await local.clock.advance(minutes(1));
    return running;
  };
  return { local, handled, replay };
}

const listPublished = (local: Awaited<ReturnType<typeof startWithJobs>>['local']) =>
  local.events(countJob).map((event) => `${event.job.key}${event.replay ? ' again' : ''}`);

describe('a replay', () => {
  it('publishes events again in order, with their ids and marked as replays', async () => {
    const { local, replay } = await startWithJobs();
    await using _ = local;

    const report = await replay();

    expect(report).toMatchObject({ jobs: 3, events: 3, sent: 3, unsent: [], incomplete: [] });
    expect(listPublished(local)).toEqual(['a', 'b', 'c', 'a again', 'b again', 'c again']);
    expect(local.telemetry('events-replayed')).toMatchObject([{ count: 3 }]);
    const ids = local.events(countJob).map(({ id }) => id);
    expect(ids.slice(3)).toEqual(ids.slice(0, 3));
  });

  it('keeps the events of a job in order, even if a slow clock has dated a later one earlier', async () => {
    const backend = createTestBackend();
    const job = createCopyJobRow('a');
    const events = job.events.map((event) => ({
      ...event,
      time: (1_000 - event.sequence) as Instant,
    }));
    await storeJobs(backend, { ...job, events });
    const sent: string[] = [];
    backend.sender.send = async (_, messages) => {
      sent.push(...messages.map(({ body }) => JSON.parse(body).id));
      return messages.map(() => ({ kind: 'sent' }));
    };

    await advanceUntilSettled(backend, replayEvents(backend, { job: job.id }));

    expect(sent).toEqual(events.map(({ id }) => id));
  });

  it('is processed again only by the named consumers, once per name', async () => {
    const { local, handled, replay } = await startWithJobs();
    await using _ = local;

    await replay();
    expect(handled).toEqual([]);

    await replay({ for: ['mail'] });
    expect(handled).toEqual([]);

    await replay({ for: ['mail'], as: 'fixed' });
    expect(handled).toEqual(['mail a', 'mail b', 'mail c']);

    await replay({ for: ['mail'], as: 'fixed' });
    expect(handled).toHaveLength(3);
    await replay({ for: ['mail'], as: 'once-more' });
    expect(handled).toHaveLength(6);
  });

  it('stops a group at an outage, and can be run again', async () => {
    const { local, replay } = await startWithJobs();
    await using _ = local;
    const { sender } = local.backend;
    let sends = 0;
    const failing: Sender = {
      ...sender,
      async send(...args) {
        sends += 1;
        if (sends === 1) return sender.send(...args);
        return args[1].map(() => ({ kind: 'outage', reason: 'throttled' }));
      },
    };

    // At this rate a chunk has one event, so the group must stay stopped across chunks.
    const first = await replay({ rate: 10 }, { ...local.backend, sender: failing });
    expect(first).toMatchObject({ sent: 1, unsent: [{ group: 'G' }, { group: 'G' }] });
    const second = await replay();

    expect(second.sent).toBe(3);
    expect(listPublished(local).slice(3)).toEqual(['a again', 'a again', 'b again', 'c again']);
  });

  it('stops a group at a refused event, and raises no alarm', async () => {
    const { local, replay } = await startWithJobs();
    await using _ = local;
    const sender: Sender = {
      ...local.backend.sender,
      send: async (_target, messages) =>
        messages.map(() => ({ kind: 'refused', reason: 'too large' })),
    };

    const report = await replay({}, { ...local.backend, sender });

    expect(report).toMatchObject({ sent: 0, unsent: [{}, {}, {}] });
    expect(local.telemetry('event-rejected')).toEqual([]);
  });

  it('filters by job, time and kind, and sends nothing in a dry run', async () => {
    const { local } = await startWithJobs();
    await using _ = local;
    const { backend } = local;
    const job = createJobId('count', 'b');
    const [, second] = local.events(countJob);
    const time = second?.time ?? backend.clock.now();
    const since = formatIsoTime(time);
    const count = async (filter: Parameters<typeof replayEvents>[1]) =>
      (await replayEvents(backend, filter, { dryRun: true })).events;

    expect(await count({ job })).toBe(1);
    expect(await count({ since })).toBe(2);
    expect(await count({ since, until: formatIsoTime(addDuration(time, seconds(5))) })).toBe(1);
    expect(await count({ since, name: 'other' })).toBe(0);
    await expect(count({ job: createJobId('count', 'none') })).rejects.toMatchObject({
      code: 'job-unknown',
    });
    expect(listPublished(local)).toHaveLength(3);
  });

  it('reports jobs that no longer have their first events', async () => {
    const { local, replay } = await startWithJobs();
    await using _ = local;
    const id = createJobId('count', 'b');
    const key = { pk: `job#${id}`, sk: 'job' };
    await local.backend.store.commit([
      { table: tables.jobs, key, when: [], kind: 'update', set: { events: [] } },
    ]);

    expect(await replay({ dryRun: true })).toMatchObject({ events: 2, incomplete: [id] });
  });

  it('skips and counts events that are erased while it runs', async () => {
    const { local } = await startWithJobs();
    await using _ = local;
    const running = replayEvents(local.backend, { group: 'G' }, { rate: 1 });
    await local.clock.advance(milliseconds(500));
    const key = { pk: `job#${createJobId('count', 'c')}`, sk: 'job' };
    await local.backend.store.commit([
      { table: tables.jobs, key, when: [], kind: 'update', set: { events: [] } },
    ]);
    await local.clock.advance(seconds(5));

    expect(await running).toMatchObject({ events: 3, sent: 2, erased: 1, unsent: [] });
    expect(listPublished(local).slice(3)).toEqual(['a again', 'b again']);
  });

  it('skips and counts jobs that a newer deployment wrote', async () => {
    const { local, replay } = await startWithJobs();
    await using _ = local;
    const key = { pk: `job#${createJobId('count', 'b')}`, sk: 'job' };
    await local.backend.store.commit([
      { table: tables.jobs, key, when: [], kind: 'update', set: { schema: 99 } },
    ]);

    expect(await replay()).toMatchObject({ events: 2, sent: 2, unreadable: 1 });
  });

  it('does not count as a publication of the relay', async () => {
    const { local, replay } = await startWithJobs();
    await using _ = local;
    const before = [...local.telemetry('events-published')].length;
    await replay();

    expect(local.events(countJob)).toHaveLength(6);
    expect(local.telemetry('events-published')).toHaveLength(before);
  });

  it.each([
    ['an empty filter', {}, {}, /needs a job, a group or a start time/],
    [
      'an end before the start',
      { since: '2026-01-02T00:00:00Z', until: '2026-01-01T00:00:00Z' },
      {},
      /"since" must be before "until", got 2026-01-02/,
    ],
    ['a time without a zone', { since: '2026-01-02' }, {}, /"since" must be a time with a zone/],
    ['a rate of 0', { group: 'G' }, { rate: 0 }, /above 0, got 0/],
    ['an empty list of consumers', { group: 'G' }, { for: [] }, /consumer names, got \[\]/],
    ['a comma in a consumer’s name', { group: 'G' }, { for: ['x,y'] }, /got \["x,y"\]/],
    ['an empty name', { group: 'G' }, { for: ['x'], as: '' }, /name of a replay.*""/],
    [
      'a name without consumers',
      { group: 'G' },
      { as: 'a' },
      /already processed\. List the consumers that should repeat them in the option "for"/,
    ],
  ])('rejects %s', async (_, filter, settings, message) => {
    await expect(replayEvents(createTestBackend(), filter as never, settings)).rejects.toThrow(
      message,
    );
  });

  it('keeps to its rate', async () => {
    const { local } = await startWithJobs();
    await using _ = local;
    const startedAt = local.clock.now();
    let duration = 0;
    const running = replayEvents(local.backend, { group: 'G' }, { rate: 0.5 }).then(() => {
      duration = local.clock.now() - startedAt;
    });
    await local.clock.advance(minutes(1));
    await running;
    expect(duration).toBe(4_000);
  });
});
