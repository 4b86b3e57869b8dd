import { type Failure, fatal } from '../failures/failure.ts';
import { checkRequestFields } from '../setting-names.ts';
import { rowFormat } from '../values/dynamodb-json.ts';
import { isNumeric } from '../values/dynamodb-number.ts';
import { checkValue } from '../values/values.ts';
import type { Condition, Write } from './store.ts';
import { checkKey, isBuiltInTable, listKeyValues } from './table.ts';

/** This many fields, or conditions, fit into the 4 KB of an expression (DynamoDB developer guide, "Constraints"). */
const maxUpdatedFields = 200;
const maxConditions = 100;

/**
 * Rejects writes that DynamoDB would reject whatever the table contains, or would store with a loss. So every store
 * throws the same errors.
 *
 * @throws Failure `writes-too-many`, `writes-collide`, `write-invalid`, `setting-unknown`, `key-invalid`, `key-empty`
 * or `key-too-long`
 */
export function checkWrites(writes: readonly Write[]): void {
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

const changeFields: Readonly<Record<Write['kind'], object>> = {
  put: { fields: true },
  update: { set: true, add: true, remove: true, append: true },
  delete: {},
  check: {},
};

function checkUserWrite(write: Write): void {
  const subject = `a write to table "${write.table}"`;
  const invalid = (problem: string) => fatal('write-invalid', `${subject} ${problem}`);
  if (!Object.hasOwn(changeFields, write.kind))
    throw invalid(`needs the kind 'put', 'update', 'delete' or 'check', got "${write.kind}"`);
  const names = { kind: true, table: true, key: true, when: true, ...changeFields[write.kind] };
  checkRequestFields<object>(subject, write, names);
  for (const [name, part] of Object.entries(write))
    if (part !== undefined)
      checkValue(part, { code: 'write-invalid', subject, name, format: rowFormat });

  if (!isRecord(write.key)) throw invalid('needs an object as key');
  if (write.kind === 'put' && !isRecord(write.fields)) throw invalid('needs an object as fields');
  if (write.kind === 'update') checkUpdateTypes(write, invalid);
  const count = countConditions(write.when, invalid);
  if (count > maxConditions)
    throw invalid(`can have at most ${maxConditions} conditions, got ${count}`);
}

type CreateFailure = (problem: string) => Failure;
type Update = Write & { readonly kind: 'update' };

function checkUpdateTypes(update: Update, invalid: CreateFailure): void {
  const { set = {}, add = {}, remove = [], append = {} } = update;
  if (!isRecord(set)) throw invalid('needs an object as set');
  if (!isRecord(add) || !Object.values(add).every(isNumeric))
    throw invalid('needs a number in each field of add');
  if (!isRecord(append) || !Object.values(append).every(Array.isArray))
    throw invalid('needs an array in each field of append');
  if (!Array.isArray(remove) || !remove.every(isFieldName))
    throw invalid('needs an array of field names as remove');
}

/** Checks the conditions while it counts them, because a misspelled one could always hold. */
function countConditions(conditions: readonly Condition[], invalid: CreateFailure): number {
  if (!Array.isArray(conditions))
    throw invalid('needs an array of conditions as when. Pass [] if it has none');
  let count = 0;
  for (const condition of conditions as readonly Condition[]) {
    if (!isCondition(condition))
      throw invalid(
        "has an invalid condition. 'absent' and 'present' may have a field, comparisons need a field and a value, and 'any' needs alternatives",
      );
    if (condition.kind !== 'any') count += 1;
    else for (const inner of condition.alternatives) count += countConditions(inner, invalid);
  }
  return count;
}

function isCondition(condition: unknown): boolean {
  const { kind, guard: _, ...rest } = Object(condition);
  const names = Object.keys(rest).filter((name) => rest[name] !== undefined);
  const hasOnly = (...allowed: string[]) => names.every((name) => allowed.includes(name));
  if (kind === 'any') return hasOnly('alternatives') && Array.isArray(rest.alternatives);
  if (kind === 'absent' || kind === 'present')
    return hasOnly() || (hasOnly('field') && isFieldName(rest.field));
  return (
    ['equals', 'differs', 'less', 'at-most', 'greater', 'at-least'].includes(kind) &&
    hasOnly('field', 'value') &&
    isFieldName(rest.field) &&
    rest.value !== undefined
  );
}

const isRecord = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const isFieldName = (name: unknown): boolean => typeof name === 'string' && name !== '';

function checkUpdate(update: Update): void {
  const { set = {}, add = {}, remove = [], append = {} } = update;
  const setFields = Object.entries(set).flatMap(([field, value]) =>
    value === undefined ? [] : field,
  );
  const fields = [...setFields, ...Object.keys(add), ...remove, ...Object.keys(append)];
  if (fields.length > maxUpdatedFields)
    throw fatal(
      'write-invalid',
      `an update can change at most ${maxUpdatedFields} fields, got ${fields.length}: use a put instead`,
    );
  const duplicate = fields.find((field, index) => fields.indexOf(field) < index);
  if (duplicate !== undefined)
    throw fatal('write-invalid', `an update can't change the field "${duplicate}" twice`);
  const keyField = fields.find((field) => Object.hasOwn(update.key, field));
  if (keyField !== undefined)
    throw fatal('write-invalid', `an update can't change the key field "${keyField}"`);
}
