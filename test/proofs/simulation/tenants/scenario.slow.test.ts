import { describe, expect, it } from 'vitest';
import { planRun } from '../../../../lib/local/simulation/plan.ts';
import { runPlanTwice } from '../run-twice.ts';
import { tenantScenario } from './scenario.ts';

describe('the simulation of tenants', () => {
  // The scenario has six stories, which take turns.
  const firstSeeds = Array.from({ length: 6 }, (_, index) => index + 1);

  it.each(firstSeeds)('finds no violation with seed %i', async (seed) => {
    const { violation } = await runPlanTwice(tenantScenario, planRun(tenantScenario, seed));

    expect(violation).toBeUndefined();
  });
});
