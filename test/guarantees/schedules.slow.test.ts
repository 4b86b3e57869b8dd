import { defineJob, minutes } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

describe('a schedule', () => {
  it('submits each scheduled run once, wherever its function crashes', async () => {
    let crashes = 0;
    for (const when of ['before', 'after'] as const)
      for (let nth = 1; ; nth++) {
        const runs: string[] = [];
        const report = defineJob({
          name: 'report',
          input: z.number(),
          schedules: {
            often: {
              cron: '*/5 * * * *',
              input: (runTime) => runTime.getUTCMinutes(),
              overlap: 'queue',
            },
          },
          async run({ input }) {
            runs.push(`minute ${input}`);
          },
        });
        await using local = await startLocal({ jobs: [report] });
        local.faults.crash({ at: 'commit', when, nth, functionName: 'schedules' });

        await local.clock.advance(minutes(14));

        expect(runs, `${when} write ${nth}`).toEqual(['minute 5', 'minute 10']);
        if (local.triggeredFaults().length === 0) break;
        crashes += 1;
      }

    expect(crashes).toBeGreaterThanOrEqual(8);
  });
});
