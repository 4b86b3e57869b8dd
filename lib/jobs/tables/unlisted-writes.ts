// Refuses a write to one of the user's tables that would store a field that the table's schema doesn't list.

import { copyArgument } from '../../core/values/copy-argument.ts';
import { type Fields, toFields } from '../../core/values/fields.ts';
import { runSchema } from '../../core/values/schema.ts';
import type { AnySchema } from '../../core/values/schema-shape.ts';
import {
  findUnlistedField,
  type ParsedValue,
  refuseUnlistedField,
  type UnlistedOrigin,
  unlistedFailure,
} from '../../core/values/unlisted-fields.ts';
import type { FieldPath } from '../../core/values/unread-fields.ts';
import type { Table } from './define-table.ts';
import { describeRows, listAttributeSchemas } from './row-schema.ts';

/** Checks a whole row. @throws Failure `item-invalid` */
export async function refuseUnlistedInRow(
  table: Table,
  subject: string,
  row: ParsedValue,
): Promise<void> {
  const origin = describeOrigin(table, subject, 'item');
  await refuseUnlistedField(table.item, row, origin);
  // In a union or an intersection, `refuseUnlistedField` misses an attribute that a transform also computes, such as a
  // decrypted secret.
  const rows = describeRows(table.item);
  if (rows === undefined || rows.isPreprocessed) return;
  for (const [name, value] of Object.entries(toFields(row.given)))
    if (value !== undefined && listAttributeSchemas(rows, name).length === 0)
      throw unlistedFailure([name], origin);
}

/**
 * Checks the `set`, `add` or `append` of an update. The schema would refuse so small a part of a row, so we check each
 * attribute against its own schema.
 *
 * @throws Failure `item-invalid`
 */
export async function refuseUnlistedInPart(
  table: Table,
  subject: string,
  { key, name, part }: { readonly key: Fields; readonly name: string; readonly part: Fields },
): Promise<void> {
  const attributes = Object.keys(part).filter((attribute) => part[attribute] !== undefined);
  if (attributes.length === 0) return;
  const origin = describeOrigin(table, subject, name);
  const rows = describeRows(table.item);
  if (rows === undefined || rows.isPreprocessed) {
    // We don't know the attributes, so we can judge the part only if the schema accepts it as a row. In a union, it may
    // match another member than the stored row does, so only a nested field counts.
    const path = await findInValue(table.item, { ...part, ...key });
    if (path !== undefined && path.length > 1) throw unlistedFailure(path, origin);
    return;
  }
  for (const attribute of attributes) {
    const schemas = listAttributeSchemas(rows, attribute);
    const path = await findInAttribute(schemas, part[attribute]);
    if (path !== undefined) throw unlistedFailure([attribute, ...path], origin);
  }
}

function describeOrigin(table: Table, subject: string, name: string): UnlistedOrigin {
  return { code: 'item-invalid', subject, name, schemaName: `the schema of table "${table.name}"` };
}

/** @param schemas - the attribute's schema in each kind of row that lists it. One of them must list every field */
async function findInAttribute(
  schemas: readonly AnySchema[],
  value: unknown,
): Promise<FieldPath | undefined> {
  if (schemas.length === 0) return [];
  if (typeof value !== 'object') return undefined;
  let unlisted: FieldPath | undefined;
  for (const schema of schemas) {
    // The schema of a list may refuse the appended items alone, for example as too few. We still check their fields.
    const unparsed = schemas.length === 1 ? { given: value, parsed: value } : undefined;
    const parsed = (await tryParse(schema, value)) ?? unparsed;
    if (parsed === undefined) continue;
    unlisted = await findUnlistedField(schema, parsed);
    if (unlisted === undefined) break;
  }
  return unlisted;
}

async function findInValue(schema: AnySchema, value: unknown): Promise<FieldPath | undefined> {
  const parsed = await tryParse(schema, value);
  return parsed && findUnlistedField(schema, parsed);
}

async function tryParse(schema: AnySchema, given: unknown): Promise<ParsedValue | undefined> {
  const result = await runSchema(schema, copyArgument(given)).catch(() => undefined);
  return result === undefined || result.issues ? undefined : { given, parsed: result.value };
}
