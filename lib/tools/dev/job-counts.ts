import type { Store } from '../../core/ports/store.ts';
import { dueIndex, errorsIndex, tables } from '../../core/resources/resources.ts';
import { listDueKeys } from '../../jobs/row/due.ts';
import { listErrorKeys } from '../../jobs/row/errors.ts';
import { formatNumber } from '../operations/format.ts';

/** The line is redrawn every few seconds, so it must stay cheap for any number of jobs. */
const maxPerShard = 125;

/** Says what the jobs with these names are doing, as in `2 queued or running, 150 retrying, 1 blocked group`. */
export async function formatJobCounts(store: Store, names: readonly string[]): Promise<string> {
  const count = async (index: string, keys: readonly string[], one: string, many = one) => {
    const sizes = await Promise.all(keys.map((pk) => countRows(store, index, pk)));
    const total = sizes.reduce((a, b) => a + b, 0);
    const number = `${formatNumber(total)}${sizes.includes(maxPerShard) ? '+' : ''}`;
    return total === 0 ? [] : [`${number} ${total === 1 ? one : many}`];
  };
  const countErrors = (partition: 'retrying' | 'failed') =>
    count(
      errorsIndex.index,
      names.flatMap((name) => listErrorKeys(name, partition)),
      partition,
    );
  const active = names.flatMap((name) => listDueKeys(`run#${name}`));
  const parts = await Promise.all([
    count(dueIndex.index, active, 'queued or running'),
    countErrors('retrying'),
    countErrors('failed'),
    count(dueIndex.index, listDueKeys('blocked'), 'blocked group', 'blocked groups'),
  ]);
  return parts.flat().join(', ') || 'no job is running';
}

async function countRows(store: Store, index: string, pk: string): Promise<number> {
  let count = 0;
  for await (const _ of store.query(tables.jobs, { index, pk, limit: maxPerShard })) count++;
  return count;
}
