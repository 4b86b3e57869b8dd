import { describe, expect, it } from 'vitest';
import { days, defineJob, hours, minutes, seconds } from '../../../lib/index.ts';
import { range, request, task } from '../../support/tasks.ts';
import { print, startMetered } from './helpers.ts';

/** `npm run test:suite -- scale` runs these tests with 100,000 jobs, which takes minutes. */
const size = Number(process.env['LANEKEEPER_SCALE'] ?? 3_000);

const plain = defineJob({ name: 'plain', input: task, run: async () => {} });

describe(`with ${size} jobs`, { timeout: 1_800_000 }, () => {
  it('a parent that crashes while it starts its children creates each once, and goes on once', async () => {
    const runs = new Map<number, number>();
    let resumptions = 0;
    const child = defineJob({
      name: 'child',
      input: task,
      async run({ input: { n } }) {
        runs.set(n, (runs.get(n) ?? 0) + 1);
      },
    });
    const parent = defineJob({
      name: 'parent',
      input: task,
      uses: [child],
      async run(job) {
        const requests = range(size).map((n) => ({ input: { customer: 'ada', n } }));
        const { succeeded } = await job.all('children', child, requests);
        resumptions += 1;
        return succeeded;
      },
    });
    await using local = startMetered({ jobs: [parent, child], workers: 10 });
    // Each batch of 20 children takes two steps, so this is halfway through the list.
    local.faults.crash({ step: size / 20, functionName: 'job-parent', worker: 1 });
    const start = performance.now();
    await local.jobs.submit(parent, request('ada', 0));

    await local.clock.advance(seconds(30));
    expect(runs.size).toBeGreaterThan(0);
    expect(runs.size).toBeLessThan(size);
    await local.runUntilIdle();

    const { requests, writeUnits } = local.meter;
    const time = Math.round((performance.now() - start) / 1_000);
    print(`${size} children: ${time} s, ${requests} requests, ${writeUnits} write units`);
    expect(await local.jobs.get(parent, 'ada-0')).toMatchObject({ output: size });
    expect([runs.size, new Set(runs.values()), resumptions]).toEqual([size, new Set([1]), 1]);
  });

  it('that have ended, an idle day takes as many requests as with 1,000', async () => {
    async function countIdleDay(count: number): Promise<number> {
      await using local = startMetered({ jobs: [plain], workers: 10 });
      await local.jobs.submitMany(
        plain,
        range(count).map((n) => request('ada', n)),
      );
      await local.runUntilIdle();
      local.meter.requests = 0;
      // The local runtime's scheduled rules skip the invocations that would find nothing, so the test makes them.
      for (const minute of range(days(1) / minutes(1))) {
        await local.parts.timer.invoke({});
        if (minute % 60 === 0) await local.parts.sweeper.invoke({});
        await local.clock.advance(minutes(1));
      }
      return local.meter.requests;
    }

    const [few, many] = [await countIdleDay(1_000), await countIdleDay(size)];

    print(`an idle day: ${few} requests with 1,000 jobs, ${many} with ${size}`);
    expect(few).toBeGreaterThan(1_440);
    expect(many).toBe(few);
  });

  it('in a backlog, the timer resends at most one job message a minute', async () => {
    await using local = startMetered({ jobs: [plain] });
    local.parts.queueWorkers.get('job-plain.fifo')?.mapping.stop();
    await local.jobs.submitMany(
      plain,
      range(size).map((n) => request('ada', n)),
    );

    await local.clock.advance(hours(0.5));

    const counts = local.telemetry('job-messages-resent').map(({ count }) => count);
    print(`a backlog of ${size}: at most ${Math.max(...counts)} job messages a minute`);
    expect(counts.length).toBeGreaterThan(20);
    expect(Math.max(...counts)).toBe(1);
  });
});
