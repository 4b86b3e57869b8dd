import type { Edit } from './mutant-edits.ts';
import { listEdits, mutants as raceMutants } from './races/mutants.ts';
import { mutants as simulationMutants } from './simulation/mutants.ts';

/** The mutants of the races and of the simulation, each with its name. */
export const allMutants: readonly (readonly [name: string, edits: readonly Edit[]])[] = [
  ...raceMutants.map((mutant) => [mutant.rule, listEdits(mutant)] as const),
  ...Object.entries(simulationMutants),
];
