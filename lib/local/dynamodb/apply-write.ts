/*
 * Computes what a write does to one row, for the in-memory DynamoDB of `startLocal`.
 */

import { assertNever } from '../../core/assert-never.ts';
import { type Failure, fatal } from '../../core/failures/failure.ts';
import type { Row, StoreWrite } from '../../core/ports/store.ts';
import {
  checkNestingDepth,
  isSet,
  type RowSet,
  type RowValue,
} from '../../core/values/dynamodb-json.ts';
import {
  addDecimals,
  formatStoredNumber,
  isNumeric,
  isStorableNumber,
  type Numeric,
  parseJsonNumber,
  parseNumber,
} from '../../core/values/dynamodb-number.ts';
import { isBytes, mapValues } from '../../core/values/json.ts';

type FieldValue = Row[string];

/**
 * Returns the row after a write, or `undefined` if no row exists then. It doesn't check the write's conditions.
 *
 * @throws Failure `write-invalid` if DynamoDB could not apply the write to this row
 */
export function applyWrite(write: StoreWrite, row: Row | undefined): Row | undefined {
  switch (write.kind) {
    case 'put':
      return copyRow({ ...(write.fields as Row), ...write.key });
    case 'update':
      return applyUpdate(write, row);
    case 'delete':
      return undefined;
    case 'check':
      return row;
    default:
      return assertNever(write);
  }
}

function applyUpdate(write: Extract<StoreWrite, { kind: 'update' }>, row?: Row): Row | undefined {
  const { key, set = {}, add = {}, remove = [], append = {} } = write;
  const changes = {
    ...copyRow(set as Row),
    ...mapValues(add as Record<string, number>, (amount, field) =>
      addToField(field, row?.[field], amount),
    ),
    ...mapValues(copyRow(append as Row), (items, field) => [
      ...requireListField(field, row?.[field]),
      ...requireListField(field, items),
    ]),
  };
  // An UpdateItem that only removes fields does not create a missing row.
  if (row === undefined && Object.keys(changes).length === 0) return undefined;
  const remainingFields = { ...row };
  for (const field of remove) delete remainingFields[field];
  return { ...remainingFields, ...copyRow(key), ...changes };
}

/** Adds in decimal, as DynamoDB does. */
function addToField(field: string, value: FieldValue, amount: number): Numeric {
  if (value !== undefined && !isNumeric(value)) throw wrongTypeFailure(field, 'a number', value);
  const sum = addDecimals(value ?? 0, amount);
  if (isStorableNumber(sum)) return parseNumber(sum);
  throw fatal('write-invalid', `"${field}" would exceed DynamoDB's limit of 38 digits`);
}

function requireListField(field: string, value: FieldValue): readonly RowValue[] {
  if (value === undefined) return [];
  if (Array.isArray(value)) return value;
  throw wrongTypeFailure(field, 'a list', value);
}

function wrongTypeFailure(field: string, expected: string, value: unknown): Failure {
  const type = value === null ? 'null' : typeof value;
  return fatal(
    'write-invalid',
    `this update needs ${expected} in the field "${field}", but the table holds a value of type ${type} there. Correct the stored value first`,
  );
}

/**
 * Returns a deep copy of a row as DynamoDB would return it. Undefined fields are left out.
 *
 * @throws Failure `number-invalid` or `value-too-deep`
 */
export function copyRow(row: Row): Record<string, FieldValue> {
  return mapValues(row, (value) => copyValue(value, 1));
}

/** `depth` is 1 for a field of the row itself, and rises by 1 inside each list or map. */
function copyValue(value: RowValue, depth: number): RowValue {
  checkNestingDepth(depth);
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
  // Adding 0 turns -0 into 0.
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value + 0;
  if (isNumeric(value)) return copyNumber(value, depth);
  if (isBytes(value)) return new Uint8Array(value);
  if (isSet(value)) return copySet(value);
  const copyItem = (item: FieldValue) => copyValue(item ?? null, depth + 1);
  return Array.isArray(value) ? Array.from(value, copyItem) : mapValues(value as Row, copyItem);
}

/**
 * Formats a number as DynamoDB stores it, and parses it as we parse a real response. The two parsers differ only for
 * integers beyond 2^53, such as 1e21. At the top level of a row, such an integer always becomes a bigint. A nested one
 * stays a `number` if no digit is lost, because nested values are often JSON, which can't hold a bigint.
 */
function copyNumber(value: Numeric, depth: number): Numeric {
  const text = formatStoredNumber(value);
  return depth === 1 ? parseNumber(text) : parseJsonNumber(text);
}

function copySet(set: RowSet): RowSet {
  // The members count as nested for `copyNumber`, but a set adds no level towards DynamoDB's nesting limit. So we pass
  // the lowest nested depth, wherever the set is.
  const memberDepth = 2;
  return new Set([...set].map((member) => copyValue(member, memberDepth))) as RowSet;
}
