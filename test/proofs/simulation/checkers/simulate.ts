import {
  type SimulateSettings,
  type SimulationResult,
  simulateWithInspector,
} from '../../../../lib/local/simulation/simulate.ts';
import { runPlanTwice } from '../run-twice.ts';
import { createRunChecker } from './run-checker.ts';

/** Like the public `simulate`, but a run also fails if it breaks one of lanekeeper's own invariants, or is not deterministic. */
export function simulateWithCheckers(settings: SimulateSettings): Promise<SimulationResult> {
  return simulateWithInspector(settings, createRunChecker, runPlanTwice);
}
