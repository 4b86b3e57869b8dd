import type { Failure } from '../../core/failures/failure.ts';
import type { StoreCondition } from '../../core/ports/store.ts';
import { isNumeric } from '../../core/values/dynamodb-number.ts';
import { isBytes } from '../../core/values/json.ts';

type CreateFailure = (problem: string) => Failure;

/** The label of the user's conditions, which tells them from the conditions that we add to a write. */
export const userGuard = 'when';

const operators = {
  eq: 'equals',
  ne: 'differs',
  lt: 'less',
  lte: 'at-most',
  gt: 'greater',
  gte: 'at-least',
} as const;

/**
 * Turns the `when` of a write into the conditions of the store.
 *
 * It refuses anything empty or `undefined` inside it. Such a condition would always hold, and the write that it should
 * have prevented would be committed.
 */
export function convertCondition(when: unknown, invalid: CreateFailure): readonly StoreCondition[] {
  if (when === undefined) return [];
  if (when === 'exists') return [{ kind: 'present', guard: userGuard }];
  if (when === 'absent') return [{ kind: 'absent', guard: userGuard }];
  if (!Array.isArray(when) || when.length === 0) return convertComparisons(when, invalid);
  const alternatives = Array.from(when, (inner) => convertComparisons(inner, invalid));
  return [{ kind: 'any', alternatives, guard: userGuard }];
}

function convertComparisons(
  comparisons: unknown,
  invalid: CreateFailure,
): readonly StoreCondition[] {
  if (!hasFields(comparisons))
    throw invalid(
      `has an invalid "when". Use 'exists', 'absent', comparisons such as { balance: { gte: 1 } }, or a list of comparisons. Leave "when" out if there is no condition`,
    );
  return Object.entries(comparisons).flatMap(([field, comparison]) => {
    if (!hasFields(comparison))
      throw invalid(`needs a comparison such as { eq: … } in when.${field}`);
    return Object.entries(comparison).map((entry) => convertComparison(field, entry, invalid));
  });
}

function convertComparison(
  field: string,
  [operator, value]: [string, unknown],
  invalid: CreateFailure,
): StoreCondition {
  const path = `when.${field}.${operator}`;
  if (operator === 'exists') {
    if (typeof value !== 'boolean') throw invalid(`needs true or false in ${path}`);
    return { kind: value ? 'present' : 'absent', field, guard: userGuard };
  }
  if (!Object.hasOwn(operators, operator))
    throw invalid(
      `has the unknown comparison ${path}. Use one of ${Object.keys(operators).join(', ')}, exists`,
    );
  const kind = operators[operator as keyof typeof operators];
  if (canCompare(operator, value))
    return { kind, field, value, guard: userGuard } as StoreCondition;
  throw invalid(
    `can't compare with a value of the type ${typeof value} in ${path}. Use a string, a number or bytes, and for eq and ne also a boolean or null`,
  );
}

function canCompare(operator: string, value: unknown): boolean {
  if (typeof value === 'boolean' || value === null) return operator === 'eq' || operator === 'ne';
  return typeof value === 'string' || isNumeric(value) || isBytes(value);
}

function hasFields(value: unknown): value is object {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  return !isBytes(value) && Object.keys(value).length > 0;
}
