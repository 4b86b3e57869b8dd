import { type Attempt, days, defineJob, defineQueue, hours, minutes, seconds } from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

const timeout = hours(1);
const notifications = { vote: z.string() };

type Code = (job: Attempt<null, never, typeof notifications>) => Promise<unknown>;

const awaitVote: Code = async (job) => (await job.waitFor('vote', { timeout }))?.data ?? 'timeout';

/** Submits a job that starts in a second. `sendVote` notifies it from a function of its own, `votes`. */
async function submitPoll(run: Code) {
  const poll = defineJob({ name: 'poll', input: z.null(), notifications, run });
  const votes = defineQueue({
    name: 'votes',
    schema: z.string(),
    uses: [poll],
    async handle({ body }, { jobs }) {
      await jobs.notify(poll, 'a', { name: 'vote', id: body, data: body });
    },
  });
  const local = await startLocal({ jobs: [poll], queues: [votes] });
  const startAt = new Date(local.clock.now() + seconds(1));
  await local.jobs.submit(poll, { key: 'a', input: null, startAt });
  return Object.assign(local, {
    poll,
    sendVote: (id: string) => local.queue(votes).send(id, { group: 'a' }),
    notify: (id: string, data = id) => local.jobs.notify(poll, 'a', { name: 'vote', id, data }),
    /** Lets much less time pass than a wait takes to time out, and returns the job. */
    async readSoon() {
      await local.clock.advance(seconds(5));
      return local.jobs.get(poll, 'a');
    },
  });
}

describe('a wait for a notification', () => {
  it('takes the oldest one that no parallel wait took', async () => {
    await using local = await submitPoll((job) =>
      Promise.all(['first', 'second'].map((as) => job.waitFor('vote', { as, timeout }))),
    );
    for (const id of ['z', 'y', 'x']) await local.notify(id);

    expect(await local.readSoon()).toMatchObject({
      generation: 1,
      output: [{ id: 'z' }, { id: 'y' }],
    });
  });

  it('keeps a timeout whose response was lost, although one arrives afterwards', async () => {
    await using local = await submitPoll(awaitVote);
    await local.readSoon();
    local.faults.loseResponse('save');
    const worker = local.faults.freeze({ at: 'save', when: 'after' });
    await local.clock.advance(timeout);

    await local.notify('late');
    worker.thaw();

    expect(await local.readSoon()).toMatchObject({ output: 'timeout' });
    expect(
      local
        .triggeredFaults()
        .map(({ kind }) => kind)
        .sort(),
    ).toEqual(['freeze', 'loseResponse', 'thaw']);
  });

  it('takes one that arrives just before its timeout is saved', async () => {
    await using local = await submitPoll(awaitVote);
    await local.readSoon();
    const worker = local.faults.freeze({ at: 'save', when: 'before' });
    await local.clock.advance(timeout);
    expect(local.triggeredFaults()).toMatchObject([{ kind: 'freeze' }]);

    await local.notify('yes');
    worker.thaw();

    expect(await local.readSoon()).toMatchObject({ output: 'yes' });
  });
});

describe('a notification', () => {
  it('is accepted once per id, and the first data counts', async () => {
    await using local = await submitPoll(async (job) => [
      await job.waitFor('vote', { as: 'first', timeout }),
      (await job.waitFor('vote', { as: 'second', timeout: seconds(1) })) ?? 'timeout',
    ]);

    await Promise.all(['yes', 'yes', 'no'].map((data) => local.notify('n', data)));

    expect(await local.readSoon()).toMatchObject({ output: [{ id: 'n', data: 'yes' }, 'timeout'] });
  });

  it('wakes a job that began to wait after the sender had read it', async () => {
    await using local = await submitPoll(awaitVote);
    const sender = local.faults.freeze({ at: 'commit', when: 'before', functionName: 'votes' });
    await local.sendVote('yes');
    expect(await local.readSoon()).toMatchObject({ status: 'waiting', waitsFor: ['vote'] });

    sender.thaw();

    expect(await local.readSoon()).toMatchObject({ output: 'yes' });
  });
});

describe('a step', () => {
  it('is not saved by a worker whose job was cancelled by force', async () => {
    await using local = await submitPoll((job) => job.step('count', async () => 1));
    const worker = local.faults.freeze({ at: 'save', when: 'before' });
    expect(await local.readSoon()).toMatchObject({ status: 'running' });

    await local.jobs.cancel(local.poll, 'a', { force: true });
    worker.thaw();

    expect(await local.readSoon()).toMatchObject({ status: 'cancelled' });
    expect(await local.jobs.readStep(local.poll, 'a', 'count')).toMatchObject({ kind: 'unsaved' });
  });
});

describe('the timer', () => {
  const remind = defineJob({ name: 'remind', input: z.null(), run: async () => {} });
  const start = Date.parse('2026-01-01T00:00:00Z');
  const submit = ({ jobs }: LocalEnvironment, key: string, delay: number) =>
    jobs.submit(remind, { key, input: null, startAt: new Date(start + delay) });

  it('wakes each job within a second of its time', async () => {
    await using local = await startLocal({ jobs: [remind], workers: 1 });
    const delays = [1, 20, 60, 61, 119, 123, 150, 3_601, 86_400];
    for (const delay of delays.toReversed()) await submit(local, `job-${delay}`, seconds(delay));

    await local.clock.advance(days(2));

    const claims = local.telemetry('job-claimed');
    expect(claims.map(({ at }) => Math.floor((at - start) / 1_000))).toEqual(delays);
    expect(local.telemetry('engine-late')).toEqual([]);
  });

  it('leaves a job alone that was cancelled while it waited for that job', async () => {
    await using local = await startLocal({ jobs: [remind] });
    await submit(local, 'a', seconds(90));
    await local.clock.advance(seconds(80));

    await local.jobs.cancel(remind, 'a');
    await local.clock.advance(minutes(2));

    expect(await local.jobs.get(remind, 'a')).toMatchObject({ status: 'cancelled', version: 2 });
  });
});
