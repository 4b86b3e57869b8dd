import type { Scenario } from '../../../lib/local/simulation/plan.ts';
import { debounceScenario } from './debounce/scenario.ts';
import { scenario } from './scenario/scenario.ts';

export type ScenarioName = 'mixed' | 'debounce';

/** The values of the flag `--scenario`. */
export const scenarios: Readonly<Record<ScenarioName, Scenario<unknown>>> = {
  mixed: scenario,
  debounce: debounceScenario,
};
