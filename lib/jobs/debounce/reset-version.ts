import { type Engine, tryWrites } from '../engine/engine.ts';
import {
  buildRowUpdate,
  type DebouncedJob,
  type DebounceRow,
  newestRankIs,
} from './debounce-row.ts';

/**
 * Makes the debounce key of a job forget its highest version, so that the key's next submission is the newest job
 * whatever its version is. The earlier jobs keep their ranks, so none of them can run after that new job.
 *
 * @param row - the debounce row as the operator has seen it
 * @returns false if another job has become the newest since then
 */
export function resetVersion(
  engine: Engine,
  job: DebouncedJob,
  row: DebounceRow,
): Promise<boolean> {
  return tryWrites(engine, [buildRowUpdate(job, { version: undefined }, newestRankIs(row.rank))]);
}
