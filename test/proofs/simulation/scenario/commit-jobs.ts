import { type Attempt, isFailure, type Job, seconds } from '../../../../lib/index.ts';
import type { JobRow } from '../../../../lib/jobs/row/job-row.ts';
import { findRecord } from '../../../../lib/jobs/row/records.ts';
import type { Usable } from '../../../../lib/jobs/tables/uses.ts';
import type { SimulatedEnvironment } from '../../../../lib/local/simulation/plan.ts';
import { appTable, bugIsFixedCheck } from './app-table.ts';

const accountKey = (idempotencyKey: string) => ({ pk: `account#${idempotencyKey}`, sk: 'row' });

/** Each commit counts itself. The first needs the bug to be fixed, and the second submits a job that has a group. */
export async function runCommits(job: Attempt<{ readonly group: string }, Usable>, next: Job) {
  const account = { update: appTable, key: accountKey(job.idempotencyKey) };
  try {
    await job.commit('withdraw', [{ ...account, add: { withdraw: 1 } }, bugIsFixedCheck]);
  } catch (error) {
    if (!isFailure(error, 'condition-failed')) throw error;
  }
  // The attempt goes on, so a request that arrives late still passes its fence.
  await job.sleep('pause', seconds(8));
  const input = { behaviour: 'no-result', group: job.input.group };
  await job.commit('book', [
    { ...account, add: { book: 1 } },
    { submit: next, key: job.idempotencyKey, input },
  ]);
  return { generation: job.generation };
}

/** The writes of a commit must have taken effect once if its step has succeeded, and never otherwise. */
export function checkCommits(local: SimulatedEnvironment, job: JobRow): readonly string[] {
  if (!job.input?.includes('commits')) return [];
  const account = local.row(appTable.name, accountKey(`${job.id}:${job.incarnation}`));
  return ['withdraw', 'book'].flatMap((name) => {
    const step = findRecord(job, 'step', name);
    const hasSucceeded = step !== undefined && step.failure === undefined;
    const count = Number(account?.[name] ?? 0);
    if (count === Number(hasSucceeded)) return [];
    return `commit "${name}" of job ${job.id} has ${hasSucceeded ? '' : 'not '}succeeded, but its writes were committed ${count} times`;
  });
}
