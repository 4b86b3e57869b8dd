import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { tables } from '../../../lib/core/stored/names.ts';
import { createJobs, days, defineJob, hours, minutes, seconds } from '../../../lib/index.ts';
import { sweepHandler } from '../../../lib/jobs/maintenance/sweeper.ts';
import { stopClock } from '../support/clocks.ts';
import { context } from '../support/fixtures.ts';
import { createJobStack } from '../support/job-stack.ts';

/** Creates a stack without a relay, in which the timer compares the jobs. A job's input is its version. */
async function createDebouncedStack(version: { readonly version?: (input: number) => number }) {
  const runs: number[] = [];
  const job = defineJob({
    name: 'index',
    input: v.number(),
    retention: days(8),
    debounce: { key: () => 'p7', ...version, quiet: seconds(30), maxWait: hours(1) },
    run: async ({ input }) => void runs.push(input),
  });
  const stack = await createJobStack([job]);
  const jobs = createJobs(stopClock(stack.backend));
  let minute = 0;
  return {
    runs,
    submit: (input: number) => jobs.submit(job, { key: `p7:${input}`, input }),
    get: (input: number) => jobs.get(job, `p7:${input}`),
    listRows: () => Array.fromAsync(stack.backend.store.scan(tables.jobs)),
    /** The timer may need one pass each to compare a job, to pass it the group lock, and to wake it. */
    async settle(): Promise<void> {
      for (let pass = 0; pass < 3; pass++) {
        minute += 3;
        await stack.runTimer(minutes(minute));
      }
      await stack.runJobMessages();
    },
    runCleanup: (day: number) => sweepHandler(stopClock(stack.backend, days(day)))({}, context),
  };
}

describe('a debounced job on AWS', () => {
  it('runs at its highest version, and remembers that version until its retention is over', async () => {
    const { runs, submit, get, listRows, settle, runCleanup } = await createDebouncedStack({
      version: Number,
    });
    const findDebounceRow = async () => (await listRows()).find(({ sk }) => sk === 'debounce');

    for (const version of [2, 4, 1]) await submit(version);
    await settle();
    await submit(3);
    await settle();

    expect(runs).toEqual([4]);
    expect(await get(3)).toMatchObject({ status: 'superseded', by: 'p7:4' });
    expect(await submit(2)).toMatchObject({ created: false });
    expect(await findDebounceRow()).toMatchObject({ key: 'p7:4', version: 4 });

    await runCleanup(9);

    expect(await findDebounceRow()).toBeUndefined();
  });

  it('runs the last submission if it has no version, and removes the inputs of the others', async () => {
    const { runs, submit, listRows, settle } = await createDebouncedStack({});

    for (const input of [2, 3, 1]) await submit(input);
    await settle();

    const superseded = (await listRows()).filter((row) => 'supersededBy' in row);
    expect(runs).toEqual([1]);
    expect(superseded).toHaveLength(2);
    for (const row of superseded) {
      expect(row).not.toHaveProperty('input');
      expect(row['supersededBy']).toStrictEqual({ key: expect.any(String) });
    }
  });
});
