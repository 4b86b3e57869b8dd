import { type Attempt, defineJob, hours, minutes, seconds, transient } from 'lanekeeper';
import { crashWorker, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import {
  byCustomer,
  findSemaphoreRows,
  range,
  request,
  submitEach,
  type Task,
  task,
} from '../support/tasks.ts';

const plain = defineJob({ name: 'plain', input: task, run: async () => {} });

const notifications = { approval: task };

type Trouble = (job: Attempt<Task, never, typeof notifications>) => Promise<unknown>;

const troubles: readonly Trouble[] = [
  async () => {},
  (job) => job.sleep('nap', seconds(5 + job.input.n)),
  (job) => job.sleep('sleep', minutes(1 + job.input.n)),
  (job) => job.waitFor('approval', { timeout: minutes(20) }),
  async (job) => job.generation === 1 && Promise.reject(transient('flaky', 'try again')),
  async (job) => job.generation === 1 && crashWorker(),
];

/** Defines a job that meets the trouble that the plan has for its key. */
function defineTroubled(name: string, plan: ReadonlyMap<string, Trouble>) {
  return defineJob({
    name,
    input: task,
    group: { name: 'customer', key: byCustomer },
    notifications,
    async run(job) {
      await plan.get(job.key)?.(job);
    },
  });
}

describe('200 jobs of two kinds in 10 shared groups', () => {
  it.each([1, 2, 3])(
    'end in order despite sleeps, waits, retries, crashes and a dead stream (seed %d)',
    async (seed) => {
      const plan = new Map<string, Trouble>();
      const [pay, ship] = [defineTroubled('pay', plan), defineTroubled('ship', plan)];
      await using local = await startLocal({ jobs: [pay, ship], seed, workers: 3 });
      const { random } = local.backend;
      const pick = <T>(...items: T[]) => items[Math.floor(random.fraction() * items.length)] as T;

      async function submit(next: ReturnType<typeof request>): Promise<void> {
        plan.set(next.key, pick(...troubles));
        const kind = pick(pay, ship);
        await local.jobs.submit(kind, next);
        const approval = { name: 'approval', id: 'a', data: next.input } as const;
        if (pick(true, false)) await local.jobs.notify(kind, next.key, approval);
      }

      for (const n of range(20)) {
        if (n === 5) local.faults.outage('stream', minutes(90));
        for (const customer of range(10)) await submit(request(`c${customer}`, n));
        await local.clock.advance(seconds(pick(0, 1, 200)));
      }
      await local.clock.advance(hours(12));

      const keys = new Map(
        [pay, ship].flatMap((kind) => local.events(kind).map(({ job }) => [job.id, job.key])),
      );
      const ends = local.telemetry('job-succeeded');
      for (const customer of range(10).map((n) => `c${n}`))
        expect(
          ends.filter(({ groupId }) => groupId === customer).map(({ job }) => keys.get(job)),
        ).toEqual(range(20).map((n) => `${customer}-${n}`));
      expect(local.telemetry('job-crashed').length).toBeGreaterThan(10);
      expect(await findSemaphoreRows(local)).toEqual([]);
    },
  );
});

describe('ten jobs of a group that each poll 240 times', () => {
  it('end in order within 4.5 hours', async () => {
    const ended: number[] = [];
    const poll = defineJob({
      name: 'poll',
      input: task,
      group: byCustomer,
      async run({ generation, input, retryLater }) {
        if (generation <= 240) return retryLater({ after: seconds(5) });
        ended.push(input.n);
        return undefined;
      },
    });
    await using local = await startLocal({ jobs: [poll] });
    await submitEach(local, poll, 'ada', range(10));

    await local.clock.advance(hours(4.5));

    expect(ended).toEqual(range(10));
  });
});

describe('a target that is broken for 3 hours', () => {
  const grouped = defineJob({
    name: 'grouped',
    input: task,
    group: byCustomer,
    run: async () => {},
  });

  it('delays no job or event with another name, and gets its job messages afterwards', async () => {
    await using local = await startLocal({ jobs: [plain, grouped] });
    local.faults.outage('job-plain', hours(3));
    await submitEach(local, plain, 'ada', range(300));

    for (const n of range(18)) {
      await submitEach(local, grouped, 'bob', [n]);
      await local.clock.advance(seconds(1));
      expect(local.events(grouped).at(-1)?.job.key).toBe(`bob-${n}`);
      await local.clock.advance(seconds(599));
    }
    expect(local.events(plain)).toEqual([]);
    await local.clock.advance(minutes(6));

    expect(new Set(local.events(plain).map(({ id }) => id)).size).toBe(300);
  });

  it('stops each group after one job if it is the topic, and gets all events in order within 6 minutes afterwards', async () => {
    await using local = await startLocal({ jobs: [plain, grouped] });
    local.faults.outage('events', hours(3));
    await submitEach(local, grouped, 'ada', range(100));
    await submitEach(local, plain, 'bob', range(10));

    await local.clock.advance(hours(3));
    expect(local.telemetry('job-succeeded')).toHaveLength(1 + 10);
    await local.clock.advance(minutes(6));

    const keys = new Set(local.events(grouped).map(({ job }) => job.key));
    expect([...keys]).toEqual(range(100).map((n) => `ada-${n}`));
    expect(new Set(local.events(plain).map(({ id }) => id)).size).toBe(10);
    expect(local.telemetry('event-late').length).toBeGreaterThan(0);
  });
});
