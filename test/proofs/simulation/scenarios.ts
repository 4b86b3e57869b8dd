import type { Scenario } from '../../../lib/local/simulation/plan.ts';
import { debounceScenario } from './debounce/scenario.ts';
import { scenario } from './scenario/scenario.ts';
import { scheduleScenario } from './schedules/scenario.ts';
import { tenantScenario } from './tenants/scenario.ts';

export type ScenarioName = 'mixed' | 'debounce' | 'tenants' | 'schedules';

/** The values of the flag `--scenario`. */
export const scenarios: Readonly<Record<ScenarioName, Scenario<unknown>>> = {
  mixed: scenario,
  debounce: debounceScenario,
  tenants: tenantScenario,
  schedules: scheduleScenario,
};
