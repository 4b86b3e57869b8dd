/*
 * Adds our own conditions to a write to one of the user's tables, and explains the refusal if one of them fails.
 * updates.ts may require that the row exists, and unstored-defaults.ts that it stores an attribute.
 */

import { type Failure, transient } from '../../core/failures/failure.ts';
import { evaluateCondition } from '../../core/ports/evaluate-condition.ts';
import type { Row, Store, StoreWrite } from '../../core/ports/store.ts';
import { userGuard } from './conditions.ts';
import type { Table } from './define-table.ts';
import { explainUnstoredDefault, guardDefaults, type NeededDefaults } from './unstored-defaults.ts';
import { checkUpdate } from './updates.ts';

export interface CheckedWrite {
  readonly write: StoreWrite;
  /** Set only if we have added the condition that the row exists. It is the error message for a missing row. */
  readonly ifMissing?: string | undefined;
  readonly defaults?: NeededDefaults | undefined;
  /** Creates the error for a write whose conditions are all our own. */
  readonly explain?: () => Failure;
}

/**
 * @param subject - how error messages refer to this write
 * @throws Failure `item-invalid` if the schema refuses a value of an update
 */
export async function checkRowWrite(
  store: Store,
  table: Table,
  subject: string,
  given: StoreWrite,
): Promise<CheckedWrite> {
  const { write, ifMissing }: CheckedWrite =
    given.kind === 'update' ? await checkUpdate(table, subject, given) : { write: given };
  const { when, defaults } = await guardDefaults(store, table, subject, given);
  return { write: { ...write, when: [...write.when, ...when] }, ifMissing, defaults };
}

/**
 * Returns the error for a write that DynamoDB has refused, unless the user's own condition is the cause. `row` is the
 * stored row as it was reported with the refusal.
 *
 * One of our conditions must be the cause if all of the user's own conditions are true. We can't simply test whether
 * `row` is `undefined`, because of this race:
 * 1. DynamoDB refuses the update because the row is missing, so its response includes no row.
 * 2. Another writer creates the row.
 * 3. Our DynamoDB adapter reads the row, as it does whenever a refusal includes none, and reports the row it finds.
 */
export function explainOwnCondition(
  { write, ifMissing, defaults, explain }: CheckedWrite,
  row: Row | undefined,
  facts: object,
): Failure | undefined {
  if (explain) return explain();
  const conditions = write.when.filter(({ guard }) => guard === userGuard);
  const holds = conditions.every((condition) => evaluateCondition(condition, row));
  const lacksDefault = Object.keys(defaults?.values ?? {}).some(
    (name) => row?.[name] === undefined,
  );
  if (ifMissing !== undefined && holds && !(row && lacksDefault))
    return transient('row-missing', ifMissing, { facts });
  return defaults && explainUnstoredDefault(write.table, defaults, conditions, row);
}
