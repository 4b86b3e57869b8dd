import { describe, expect, it } from 'vitest';
import { planRun } from '../../../../lib/local/simulation/plan.ts';
import { runPlanTwice } from '../run-twice.ts';
import { scheduleScenario } from './scenario.ts';

describe('the simulation of dynamic schedules', () => {
  // The first seed closes a tenant, the second erases one, and the third leaves all tenants open.
  it.each([1, 2, 3])('finds no violation with seed %i', async (seed) => {
    const run = await runPlanTwice(scheduleScenario, planRun(scheduleScenario, seed));

    expect(run.violation).toBeUndefined();
    expect(run.counts.get('schedules runs-submitted')).toBeGreaterThan(0);
  });
});
