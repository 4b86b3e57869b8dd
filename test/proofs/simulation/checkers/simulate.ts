import {
  type SimulateSettings,
  type SimulationResult,
  simulateWithInspector,
} from '../../../../lib/local/simulation/simulate.ts';
import { createRunChecker } from './run-checker.ts';

/** Like the public `simulate`, but a run also fails if it breaks one of lanekeeper's own invariants. */
export function simulateWithCheckers(settings: SimulateSettings): Promise<SimulationResult> {
  return simulateWithInspector(settings, createRunChecker);
}
