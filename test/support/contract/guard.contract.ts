import { describe, expect, it } from 'vitest';
import type { Row, StoreCondition, StoreWrite } from '../../../lib/core/ports/store.ts';
import { MemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';

/** A conditional write, and the rows to try it on. `undefined` stands for a missing row. */
export interface GuardedWrite {
  readonly write: () => StoreWrite | undefined;
  /** The write must succeed on each of these rows. */
  readonly on: readonly (Row | undefined)[];
  /** For each guard name, a row on which only this condition fails. */
  readonly refused: Readonly<Record<string, Row | undefined>>;
}

/**
 * Checks that a write needs each of its conditions: without it, the write would change a row that it must not
 * change.
 */
export function guardContract(name: string, { write, on, refused }: GuardedWrite): void {
  const buildWrite = (): StoreWrite => write() ?? expect.fail('there is no write');

  describe(name, () => {
    it('is committed on the rows that it is meant for', async () => {
      for (const row of on) expect((await commitOnRow(buildWrite(), row)).kind).toBe('committed');
    });

    it.each(Object.entries(refused))(
      'is refused and changes nothing if only its condition %s fails',
      async (guardName, row) => {
        const write = buildWrite();

        expect(await commitOnRow(write, row)).toEqual({ kind: 'refused', isUntouched: true });
        const unguarded = { ...write, when: removeGuard(guardName, write.when) };
        expect((await commitOnRow(unguarded, row)).kind).toBe('committed');
      },
    );

    it('has no other conditions', () => {
      expect(new Set(listGuardNames(buildWrite().when))).toEqual(new Set(Object.keys(refused)));
    });
  });
}

async function commitOnRow(write: StoreWrite, row: Row | undefined) {
  const { table, key } = write;
  const store = new MemoryStore({ [table]: {} });
  if (row !== undefined) await store.commit([{ table, key, when: [], kind: 'put', fields: row }]);
  const before = store.peek(table, key);
  const { kind } = await store.commit([write]);
  return { kind, isUntouched: JSON.stringify(store.peek(table, key)) === JSON.stringify(before) };
}

/** Removes the conditions with this guard name, also inside `any`. */
const removeGuard = (
  guardName: string,
  when: readonly StoreCondition[],
): readonly StoreCondition[] =>
  when
    .filter(({ guard: name }) => name !== guardName)
    .map((condition) =>
      condition.kind === 'any'
        ? {
            ...condition,
            alternatives: condition.alternatives.map((all) => removeGuard(guardName, all)),
          }
        : condition,
    );

const listGuardNames = (when: readonly StoreCondition[]): readonly string[] =>
  when.flatMap((condition) => [
    condition.guard,
    ...(condition.kind === 'any' ? listGuardNames(condition.alternatives.flat()) : []),
  ]);
