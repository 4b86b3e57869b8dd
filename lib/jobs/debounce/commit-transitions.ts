import type { StoreWrite } from '../../core/ports/store.ts';
import { type Engine, tryWrites } from '../engine/engine.ts';
import type { Transition } from '../engine/job-writes.ts';
import { emitForJob } from '../engine/telemetry.ts';

/** Commits changes of debounced jobs in one transaction, and reports the superseded jobs. Returns false if refused. */
export async function commitTransitions(
  engine: Engine,
  transitions: readonly Transition[],
  moreWrites: readonly StoreWrite[] = [],
): Promise<boolean> {
  const writes = [...transitions.flatMap((each) => each.writes), ...moreWrites];
  if (writes.length > 0 && !(await tryWrites(engine, writes))) return false;
  for (const { job } of transitions)
    if (job.supersededBy)
      emitForJob(engine, job, { kind: 'job-superseded', by: job.supersededBy.key });
  return true;
}
