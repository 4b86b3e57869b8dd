import { compareRuns, runPlan } from '../../../lib/local/simulation/run.ts';

/** Any difference between the two runs is a violation too, because such a run can't be reproduced. */
export const runPlanTwice: typeof runPlan = async (scenario, plan) => {
  const first = await runPlan(scenario, plan);
  const difference = compareRuns(first, await runPlan(scenario, plan));
  return { ...first, violation: first.violation ?? difference };
};
