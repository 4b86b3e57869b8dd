import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

describe.each(['lambda', 'container'] as const)('finished work on %s', (runOn) => {
  it.each([
    ['conflict', 'save', 2],
    ['conflict', 'complete', 2],
    ['loseResponse', 'save', 6],
    ['loseResponse', 'complete', 6],
  ] as const)('is not run again after a short spell of %s at %s', async (fault, point, times) => {
    let runs = 0;
    const mail = defineJob({
      name: 'mail',
      input: v.object({}),
      async run(job) {
        runs += 1;
        return await job.step('send', () => 'sent');
      },
    });
    await using local = await startLocal({ jobs: [mail], runOn });
    await local.jobs.submit(mail, { key: 'a', input: {} });
    for (let count = 0; count < times; count++) local.faults[fault](point);

    await local.runUntilIdle();

    expect(local.triggeredFaults()).toHaveLength(times);
    expect(runs).toBe(1);
    expect(local.telemetry('message-failed')).toEqual([]);
  });
});
