import type { StoreCondition, StoreWrite } from '../../../../lib/core/ports/store.ts';
import { definePlainTable } from '../../../support/tables.ts';

/** The table to which the scenario's jobs and message handlers write. */
export const appTable = definePlainTable('app');

/** The scenario has a simulated bug that makes some messages and jobs fail. This row stores whether it is fixed. */
export const bugKey = { pk: 'bug', sk: 'row' } as const;

export type BugStatus = 'fixed' | 'open';

/** Makes DynamoDB refuse a transaction unless the bug is fixed. */
export const bugIsFixedCheck = {
  check: appTable,
  key: bugKey,
  when: { status: { eq: 'fixed' } },
} as const;

/** The version keeps a request that arrives late from undoing a newer one. */
export function buildBugStatusWrite(status: BugStatus, version: number): StoreWrite {
  const alternatives: StoreCondition[][] = [
    [{ kind: 'absent', guard: 'bug-absent' }],
    [{ kind: 'less', field: 'version', value: version, guard: 'bug-version' }],
  ];
  return {
    kind: 'put',
    table: appTable.name,
    key: bugKey,
    when: [{ kind: 'any', alternatives, guard: 'bug-newer' }],
    fields: { status, version },
  };
}
