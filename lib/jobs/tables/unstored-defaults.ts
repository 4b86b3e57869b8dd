/*
 * Refuses a write that DynamoDB would apply to another value than the one that a read returns. A read fills in the
 * schema's defaults, but `add`, `append` and `when` see only what is stored. With `credits: z.int().default(3)`, a
 * member whose row doesn't store `credits` would have 20 credits after buying 20. We don't add the 3 ourselves, because
 * the user's code may already do that.
 *
 * If the schema shows us the default, this takes no extra request. We add a condition that the row stores the
 * attribute, and look at the row that DynamoDB returns with a refusal. Otherwise we have to read the row first.
 */

import { type Failure, transient } from '../../core/failures/failure.ts';
import { makeUncatchable } from '../../core/failures/uncatchable.ts';
import { evaluateCondition } from '../../core/ports/evaluate-condition.ts';
import type { Row, Store, StoreCondition, StoreWrite } from '../../core/ports/store.ts';
import { copyArgument } from '../../core/values/copy-argument.ts';
import { isNumeric } from '../../core/values/dynamodb-number.ts';
import { type Fields, toFields } from '../../core/values/fields.ts';
import { runSchema } from '../../core/values/schema.ts';
import {
  type AnySchema,
  describeSchema,
  type SchemaShape,
} from '../../core/values/schema-shape.ts';
import type { Table } from './define-table.ts';
import { parseStoredRow } from './items.ts';
import { describeRows, listAttributeSchemas } from './row-schema.ts';

/** The defaults that a write would miss in a row that doesn't store them. */
export interface NeededDefaults {
  /** How error messages refer to the write. */
  readonly subject: string;
  /** The values of the defaults, by the name of their attribute. */
  readonly values: Row;
}

/** The label of our conditions that the row stores an attribute. */
const guard = 'default-stored';

/** Returns the conditions to add to a write, and what `explainUnstoredDefault` needs if DynamoDB refuses it. */
export async function guardDefaults(
  store: Store,
  table: Table,
  subject: string,
  write: StoreWrite,
): Promise<{ readonly when: readonly StoreCondition[]; readonly defaults?: NeededDefaults }> {
  const changes = listChanges(write);
  const comparisons = listComparisons(write.when);
  const names = new Set([...Object.keys(changes), ...comparisons.map(({ field }) => field)]);
  const when: StoreCondition[] = [];
  const values: Record<string, Row[string]> = {};
  const defaults = await findDefaults({ store, table, subject, write }, [...names]);
  for (const { name: field, value } of defaults) {
    const row = { [field]: value };
    const differing = comparisons.filter(
      (each) => evaluateCondition(each, row) !== evaluateCondition(each, {}),
    );
    const spoilsChange = Object.hasOwn(changes, field) && isStartingValue(value);
    if (spoilsChange || differing.length > 0) values[field] = value;
    // Only `ne` is true for a missing attribute, so DynamoDB refuses any other comparison without our help.
    if (spoilsChange || differing.some(({ kind }) => kind === 'differs'))
      when.push(requireAttribute(field, { mayLackRow: !spoilsChange }));
  }
  return Object.keys(values).length === 0 ? { when } : { when, defaults: { subject, values } };
}

/** A row that doesn't exist has no defaults for `when` to miss, whereas an `add` would create a row that has them. */
function requireAttribute(field: string, { mayLackRow }: { readonly mayLackRow: boolean }) {
  const isStored: StoreCondition = { kind: 'present', field, guard };
  const alternatives = [[isStored], [{ kind: 'absent', guard } as const]];
  return mayLackRow ? ({ kind: 'any', alternatives, guard } as const) : isStored;
}

/**
 * Returns the error for a write that DynamoDB has refused, if a missing default is the cause. It is retried, because
 * the `put` that stores the attribute may only be late.
 *
 * @param conditions - the user's own conditions
 */
export function explainUnstoredDefault(
  table: string,
  { subject, values }: NeededDefaults,
  conditions: readonly StoreCondition[],
  row: Row | undefined,
): Failure | undefined {
  const holdsFor = (tested: Row | undefined) =>
    conditions.every((condition) => evaluateCondition(condition, tested));
  const compared = listComparisons(conditions).map(({ field }) => field);
  const comparedValues = Object.entries(values).filter(([name]) => compared.includes(name));
  // If the condition is false with and without the defaults, the user gets the usual `condition-failed`.
  if (!holdsFor(row) && !holdsFor(row && { ...Object.fromEntries(comparedValues), ...row }))
    return undefined;
  const names = Object.keys(values);
  const name = names.find((each) => row?.[each] === undefined) ?? names[0];
  const message = `${subject} depends on "${name}", which is not stored yet. The schema of table "${table}" fills it in for reads, but add, append and when see only what is stored, so nothing was written. Create each row with a put that has the attribute in its "item". For rows that exist, follow node_modules/lanekeeper/docs/guides/use-a-table.md#a-write-depends-on-a-default`;
  return makeUncatchable(transient('item-invalid', message, { facts: { table } }));
}

function listChanges(write: StoreWrite): Fields {
  if (write.kind !== 'update') return {};
  const entries = Object.entries({ ...write.add, ...write.append });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** Leaves out an attribute that `when` also tests with `exists`, because the user has then thought of its absence. */
function listComparisons(when: readonly StoreCondition[]) {
  const flatten = (each: StoreCondition): StoreCondition[] =>
    each.kind === 'any' ? each.alternatives.flat().flatMap(flatten) : [each];
  const all = when.flatMap(flatten);
  const tested = all.flatMap((each) => ('value' in each || each.kind === 'any' ? [] : each.field));
  return all.flatMap((each) => ('value' in each && !tested.includes(each.field) ? each : []));
}

/** DynamoDB starts a missing number at 0, and a missing list empty. */
function isStartingValue(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : isNumeric(value) && Number(value) !== 0;
}

/** What a read returns for an attribute if the row doesn't store it. */
interface Default {
  readonly name: string;
  readonly value: Row[string];
}

interface TableWrite {
  readonly store: Store;
  readonly table: Table;
  readonly subject: string;
  readonly write: StoreWrite;
}

async function findDefaults(
  tableWrite: TableWrite,
  names: readonly string[],
): Promise<readonly Default[]> {
  if (names.length === 0) return [];
  const rows = describeRows(tableWrite.table.item);
  const declared: Default[] = [];
  let needsRow = rows === undefined || rows.isTransformed;
  for (const name of names) {
    const fields = rows ? listAttributeSchemas(rows, name) : [];
    const [value, ...others] = new Set(await Promise.all(fields.map(findFieldDefault)));
    // If the members of a union disagree about the default, only the row can tell us which of them applies.
    if (others.length > 0) needsRow = true;
    else if (value !== undefined) declared.push({ name, value: value as Row[string] });
  }
  const read = needsRow ? await readDefaults(tableWrite, names) : [];
  // A transform may rename an attribute or change its type, so a read can hide a starting value that is declared.
  const preferred = [
    ...declared.filter(({ value }) => isStartingValue(value)),
    ...read,
    ...declared,
  ];
  return names.flatMap((name) => preferred.find((each) => each.name === name) ?? []);
}

/** Prefers the default as the user wrote it, because a transform may turn stored cents into dollars. */
async function findFieldDefault(field: AnySchema): Promise<unknown> {
  for (let shape = describeSchema(field); passesMissing(shape); shape = describeSchema(shape.inner))
    if (shape.kind === 'default') return shape.create();
  const result = await runSchema(field, undefined).catch(() => undefined);
  return result === undefined || result.issues ? undefined : result.value;
}

const passesMissing = (shape: SchemaShape): shape is SchemaShape & { readonly inner: AnySchema } =>
  shape.kind === 'default' || (shape.kind === 'wrapper' && !shape.keepsMissing);

/** Finds out what the schema makes of the attributes that this very row doesn't store. */
async function readDefaults(
  { store, table, subject, write }: TableWrite,
  names: readonly string[],
): Promise<readonly Default[]> {
  const stored = await store.read(table.name, write.key);
  const changes = listChanges(write);
  // If there is no row, we ask about the row that the update would create.
  const set = write.kind === 'update' ? write.set : undefined;
  const row: Fields = stored ?? { ...set, ...changes, ...write.key };
  const missing = names.filter((name) =>
    stored ? stored[name] === undefined : Object.hasOwn(changes, name),
  );
  const applies = write.when.every((condition) => evaluateCondition(condition, stored));
  for (const name of missing.filter((each) => applies && isNumeric(changes[each])))
    await refuseIgnoredSum(table, subject, { ...row, ...set }, name);
  const defaults: Default[] = [];
  for (const name of missing) {
    const value = await readAttribute(table, row, name, undefined);
    if (value !== undefined) defaults.push({ name, value });
  }
  return defaults;
}

/** Refuses an `add` to a missing number that the schema overwrites in each read, as when it converts an old row. */
async function refuseIgnoredSum(
  table: Table,
  subject: string,
  row: Fields,
  name: string,
): Promise<void> {
  // We try both signs, because the schema may only cap the sum.
  const high = await readAttribute(table, row, name, 1e6);
  if (!isNumeric(high) || high !== (await readAttribute(table, row, name, -1e6))) return;
  if (high !== (await readAttribute(table, row, name, 1))) return;
  const message = `${subject} adds to "${name}", but the schema of table "${table.name}" overwrites that attribute when it reads this row, so nothing was written. If the row has an old format, first put it in the new format. Otherwise let the schema keep the stored number`;
  throw makeUncatchable(transient('item-invalid', message, { facts: { table: table.name } }));
}

/** Returns what a read makes of an attribute if the row stores `stored` there, or `undefined` if the read fails. */
function readAttribute(
  table: Table,
  row: Fields,
  name: string,
  stored: number | undefined,
): Promise<Row[string]> {
  const { [name]: _, ...others } = row;
  const tested = stored === undefined ? others : { ...others, [name]: stored };
  return parseStoredRow(table, copyArgument(tested)).then(
    (item) => toFields(item)[name] as Row[string],
    () => undefined,
  );
}
