import { assertNever } from '../assert-never.ts';
import type { RowValue } from '../values/dynamodb-json.ts';
import { isNumeric } from '../values/dynamodb-number.ts';
import { isBytes } from '../values/json.ts';
import type { Row, StoreCondition } from './store.ts';
import { compareKeyValues } from './table.ts';

/**
 * Evaluates a condition as DynamoDB does: a comparison with a missing field or with another type is false, except for
 * `differs`.
 */
export function evaluateCondition(condition: StoreCondition, row: Row | undefined): boolean {
  switch (condition.kind) {
    case 'absent':
    case 'present': {
      const value = condition.field === undefined ? row : row?.[condition.field];
      return condition.kind === 'absent' ? value === undefined : value !== undefined;
    }
    case 'equals':
      return compareValues(row?.[condition.field], condition.value) === 0;
    case 'differs':
      return compareValues(row?.[condition.field], condition.value) !== 0;
    case 'at-most':
      return Number(compareValues(row?.[condition.field], condition.value)) <= 0;
    case 'at-least':
      return Number(compareValues(row?.[condition.field], condition.value)) >= 0;
    case 'less':
      return compareValues(row?.[condition.field], condition.value) === -1;
    case 'greater':
      return compareValues(row?.[condition.field], condition.value) === 1;
    case 'any':
      return condition.alternatives.some((conditions) =>
        conditions.every((inner) => evaluateCondition(inner, row)),
      );
    default:
      return assertNever(condition);
  }
}

/** Returns -1, 0 or 1, or `undefined` if the types differ. */
function compareValues(actual: Row[string], expected: RowValue): number | undefined {
  if (actual === expected) return 0;
  const isComparable =
    (typeof actual === 'string' && typeof expected === 'string') ||
    (isNumeric(actual) && isNumeric(expected)) ||
    (isBytes(actual) && isBytes(expected));
  return isComparable ? compareKeyValues(actual, expected) : undefined;
}
