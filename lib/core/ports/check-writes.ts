/*
 * Validates the writes of one commit (a single write or a transaction) before they are sent. It rejects writes that
 * DynamoDB would always refuse, and user values that DynamoDB couldn't store exactly. Our real and in-memory stores
 * both call it, so a test sees the same errors as production.
 */

import { type Failure, fatal } from '../failures/failure.ts';
import { getType } from '../setting-names.ts';
import { isSet, rowFormat } from '../values/dynamodb-json.ts';
import { isNumeric } from '../values/dynamodb-number.ts';
import { checkValue } from '../values/values.ts';
import type { StoreCondition, StoreWrite } from './store.ts';
import { checkKey, isBuiltInTable, listKeyValues } from './table.ts';

// These limits keep an update or condition expression within 4 KB (DynamoDB developer guide, "Constraints").
const maxUpdatedFields = 200;
const maxConditions = 100;

/**
 * Throws if a write is invalid, if two writes target the same row, or if there are not 1 to 100 writes.
 *
 * @throws Failure `writes-too-many`, `writes-collide`, `write-invalid`, `key-invalid`, `key-empty`
 * or `key-too-long`
 */
export function checkWrites(writes: readonly StoreWrite[]): void {
  if (writes.length === 0 || writes.length > 100)
    throw fatal('writes-too-many', `a commit must have 1 to 100 writes, got ${writes.length}`);
  for (const write of writes) {
    if (!isBuiltInTable(write.table)) checkUserWrite(write);
    checkKey(write.table, write.key);
    if (write.kind === 'update') checkUpdate(write);
  }
  const rows = new Set(writes.map(({ table, key }) => JSON.stringify([table, listKeyValues(key)])));
  if (rows.size < writes.length)
    throw fatal('writes-collide', 'a commit must not have two writes to the same row');
}

/**
 * Checks the parts of a write to a user's table that come from the user's code: the values, the contents of an update,
 * and the number of conditions. lanekeeper has built the write object around them, so we trust fields such as `kind`.
 */
function checkUserWrite(write: StoreWrite): void {
  const subject = `a write to table "${write.table}"`;
  const invalid = (problem: string) => fatal('write-invalid', `${subject} ${problem}`);
  // `checkValue` throws if anything inside a part, such as `key` or `set`, can't be stored in DynamoDB without a loss.
  for (const [name, part] of Object.entries(write))
    if (part !== undefined)
      checkValue(part, { code: 'write-invalid', subject, name, format: rowFormat });

  if (write.kind === 'update') checkUpdateTypes(write, invalid);
  const count = countConditions(write.when);
  if (count > maxConditions)
    throw invalid(`can have at most ${maxConditions} conditions, got ${count}`);
}

type CreateFailure = (problem: string) => Failure;
type Update = StoreWrite & { readonly kind: 'update' };

function checkUpdateTypes(update: Update, invalid: CreateFailure): void {
  const { set = {}, add = {}, remove = [], append = {} } = update;
  const [invalidPart] =
    Object.entries({ set, add, append }).find(([, part]) => !isRecord(part)) ?? [];
  if (invalidPart) throw invalid(`needs an object in "${invalidPart}"`);
  for (const [field, value] of Object.entries(add))
    if (!isNumeric(value))
      throw invalid(`needs a number in the field "${field}" of "add", got ${getType(value)}`);
  for (const [field, value] of Object.entries(append))
    if (!Array.isArray(value))
      throw invalid(`needs an array in the field "${field}" of "append", got ${getType(value)}`);
  if (!Array.isArray(remove) || !remove.every(isFieldName))
    throw invalid('needs an array of field names in "remove"');
}

/** Counts the conditions, including those inside an `any`, which combines lists of conditions with OR. */
function countConditions(conditions: readonly StoreCondition[]): number {
  let count = 0;
  for (const each of conditions)
    count += each.kind === 'any' ? countConditions(each.alternatives.flat()) : 1;
  return count;
}

const isRecord = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !isSet(value);

const isFieldName = (name: unknown): boolean => typeof name === 'string' && name !== '';

function checkUpdate(update: Update): void {
  const { set = {}, add = {}, remove = [], append = {} } = update;
  const setFields = Object.entries(set)
    .filter(([, value]) => value !== undefined)
    .map(([field]) => field);
  const fields = [...setFields, ...Object.keys(add), ...remove, ...Object.keys(append)];
  if (fields.length > maxUpdatedFields)
    throw fatal(
      'write-invalid',
      `an update can change at most ${maxUpdatedFields} fields, got ${fields.length}. Write the whole row with "put" instead`,
    );
  const duplicate = fields.find((field, index) => fields.indexOf(field) < index);
  if (duplicate !== undefined)
    throw fatal('write-invalid', `an update can't change the field "${duplicate}" twice`);
  const keyField = fields.find((field) => Object.hasOwn(update.key, field));
  if (keyField !== undefined)
    throw fatal('write-invalid', `an update can't change the key field "${keyField}"`);
}
