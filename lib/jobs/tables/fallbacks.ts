/*
 * Refuses a `put` that would store a *fallback*, such as the `iban` of `iban: row.iban ?? decrypt(row.sealed)` in a
 * transform. The experiments in defaults.ts can't tell a fallback from a default. Storing it could leak a secret or
 * keep a stale total, but leaving out `row.id ?? randomUUID()` would change the id in each read.
 */

import { fatal } from '../../core/failures/failure.ts';
import { makeUncatchable } from '../../core/failures/uncatchable.ts';
import { isGenerator } from '../../core/values/is-generator.ts';
import { runSchema } from '../../core/values/schema.ts';
import { type AnySchema, describeSchema } from '../../core/values/schema-shape.ts';
import type { Table } from './define-table.ts';
import { describeRows, listAttributeSchemas } from './row-schema.ts';

/**
 * @param defaults - the names and values of the attributes that the `put` is about to add to its item
 * @throws Failure `item-invalid`
 */
export async function refuseFallbacks(
  table: Table,
  subject: string,
  defaults: readonly (readonly [string, unknown])[],
): Promise<void> {
  const rows = defaults.length > 0 ? describeRows(table.item) : undefined;
  if (!rows?.isTransformed) return;
  for (const [name, value] of defaults) {
    const fields = listAttributeSchemas(rows, name);
    const verdicts = await Promise.all(fields.map((field) => couldProduce(field, value)));
    if (verdicts.includes(true)) continue;
    const message = `the item of ${subject} has no "${name}", and a transform in the schema of table "${table.name}" fills it in, so the put would store that value. If the value is a secret, let the transform always overwrite the attribute, which also hides what existing rows store. Otherwise pass the value in the item, or, if it is the same for all rows, make it the field's default`;
    throw makeUncatchable(fatal('item-invalid', message, { facts: { table: table.name } }));
  }
}

/** Whether the value can have come from the field's own schema. */
async function couldProduce(field: AnySchema, value: unknown): Promise<boolean> {
  const result = await runSchema(field, undefined);
  if (result.issues) return false;
  // A transform may adjust a real default, whereas `??` and `||` replace an empty one, such as `null`.
  if (result.value || result.value === value) return true;
  const shape = describeSchema(field);
  return shape.kind === 'default' && isGenerator(shape, result.value);
}
