import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { type Plan, planRun } from '../../../../lib/local/simulation/plan.ts';
import { runPlan } from '../../../../lib/local/simulation/run.ts';
import { runPlanTwice } from '../run-twice.ts';
import { tenantScenario } from './scenario.ts';
import type { Action } from './workloads.ts';

describe('the simulation of tenants', () => {
  // The scenario has six stories, which take turns.
  const firstSeeds = Array.from({ length: 6 }, (_, index) => index + 1);

  it('erases a job that the relay finishes between the read and the write of its mark', async () => {
    const file = 'test/proofs/simulation/tenants/relay-before-mark.json';
    const plan = JSON.parse(readFileSync(file, 'utf8')) as Plan<Action>;

    expect((await runPlan(tenantScenario, plan)).violation).toBeUndefined();
  });

  it.each(firstSeeds)('finds no violation with seed %i', async (seed) => {
    const { violation } = await runPlanTwice(tenantScenario, planRun(tenantScenario, seed));

    expect(violation).toBeUndefined();
  });
});
