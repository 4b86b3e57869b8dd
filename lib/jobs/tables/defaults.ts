/*
 * A `put` stores its item and the schema's defaults, and nothing that the schema only computes. It needs the defaults,
 * because `add` and `when` see only what is stored. A computed attribute would go stale, and may be a decrypted secret.
 *
 * A Standard Schema can't list its defaults, so we learn them from what it does. Say the item lacks three attributes
 * that the parsed item has:
 *
 * | The parsed item has               | A row with that value | A row with another value | So we        |
 * |-----------------------------------|-----------------------|--------------------------|--------------|
 * | `left: 100`, a plain default      | reads the same        | reads differently        | store it     |
 * | `price: 5`, made from 500 cents   | reads as 0.05         | (not tried)              | leave it out |
 * | `iban`, decrypted from `sealed`   | reads the same        | reads the same           | leave it out |
 *
 * This can err in both directions. The docstring of `item` in define-table.ts lists those schemas, and what to do.
 */

import { isDeepStrictEqual } from 'node:util';
import { isFailure } from '../../core/failures/failure.ts';
import { copyArgument } from '../../core/values/copy-argument.ts';
import { type Fields, toFields } from '../../core/values/fields.ts';
import type { Table } from './define-table.ts';
import { parseItem } from './items.ts';

/** The name and the value of an attribute that may be a default. */
type Attribute = readonly [name: string, value: unknown];

interface Put {
  /** What the schema has made of the item. */
  readonly parsed: Fields;
  /** Parses the item with these attributes added. Of two with the same name, the later one counts. */
  parseWith(attributes: readonly Attribute[]): Promise<Fields>;
}

/**
 * Checks the item of a `put`, and returns it with the defaults of its texts, numbers and booleans.
 *
 * @throws Failure `item-invalid`
 */
export async function addDefaults(table: Table, subject: string, item: unknown): Promise<Fields> {
  const parse = (row: unknown) =>
    parseItem(table, copyArgument(row), () => `the item of ${subject}`).then(toFields);
  const given = toFields(item);
  const add = (attributes: readonly Attribute[]) => ({
    ...given,
    ...Object.fromEntries(attributes),
  });
  const put: Put = { parsed: await parse(item), parseWith: (attributes) => parse(add(attributes)) };
  const added = Object.entries(put.parsed).filter(
    ([name, value]) => given[name] === undefined && isScalar(value),
  );
  return add(await dropComputed(put, await dropTransformed(put, added)));
}

const isScalar = (value: unknown) => ['string', 'number', 'boolean'].includes(typeof value);

/** Keeps the attributes that we can store without changing what a read returns. */
async function dropTransformed(put: Put, attributes: readonly Attribute[]) {
  if (attributes.length === 0 || (await readsBack(put, attributes))) return attributes;
  const kept: Attribute[] = [];
  for (const attribute of attributes)
    if (await readsBack(put, [...kept, attribute])) kept.push(attribute);
  return kept;
}

/** Whether the item with these attributes is read as `parsed`. A transform may let one attribute change any other. */
async function readsBack({ parsed, parseWith }: Put, attributes: readonly Attribute[]) {
  const listChanges = (read: Fields) =>
    Object.keys({ ...parsed, ...read }).filter(
      (name) => !isDeepStrictEqual(read[name], parsed[name]),
    );
  const read = await parseWith(attributes).catch(() => undefined);
  if (read === undefined) return false;
  const changes = listChanges(read);
  if (changes.length === 0) return true;
  // Some attributes differ in each read, such as one that defaults to the current time. We ignore those, unless we
  // would store them. This parse must be the later one, or the clock could tick after it.
  const unstable = listChanges(await parseWith([]).catch(() => parsed));
  return changes.every(
    (name) => unstable.includes(name) && !attributes.some(([own]) => own === name),
  );
}

/**
 * Keeps the attributes that the schema takes from the row. It repeats until none drops out, because one can hide
 * another. Say a migration adds `format: 2` and `cents` to an old item:
 * 1. Beside `format: 2`, the schema takes `cents` from the row. So only `format` drops out.
 * 2. Without `format`, the schema computes `cents`, which drops out too.
 */
async function dropComputed(
  put: Put,
  attributes: readonly Attribute[],
): Promise<readonly Attribute[]> {
  const taken: Attribute[] = [];
  for (const attribute of attributes)
    if (await isTakenFromRow(put, attribute, attributes)) taken.push(attribute);
  const kept = await dropChanged(put, taken);
  return kept.length === attributes.length ? kept : dropComputed(put, kept);
}

/**
 * Tries other values for one attribute. The schema takes it from the row if one of them changes the result, or if it
 * refuses them all, as an enum does. A thrown error shows nothing, because a key service may have failed.
 *
 * @param all - stay in the row, or a new generated id would change whatever is computed from it
 */
async function isTakenFromRow(put: Put, [name, value]: Attribute, all: readonly Attribute[]) {
  let isRefused = false;
  let isIgnored = false;
  // The empty list has the wrong type. It gets a refusal even if a transform throws for the similar values.
  for (const other of [...listSimilarValues(value), []]) {
    try {
      const read = await put.parseWith([...all, [name, other]]);
      if (!Object.is(read[name], value)) return true;
      isIgnored = true;
    } catch (error) {
      isRefused ||= isFailure(error, 'item-invalid');
    }
  }
  return isRefused && !isIgnored;
}

/** Goes one step in each direction, so that one value is likely to be within the attribute's bounds or pattern. */
function listSimilarValues(value: unknown): readonly unknown[] {
  if (typeof value === 'number') return [value + 1, value - 1];
  if (typeof value !== 'string') return [!value];
  const last = (value.at(-1) ?? '1').charCodeAt(0);
  return [last + 1, last - 1].map((code) => value.slice(0, -1) + String.fromCharCode(code));
}

/**
 * Keeps the attributes that a read still returns as we would store them. Say `daysLeft` is computed from the clock and
 * the default `createdAt`. If the clock ticks while we try other values, `daysLeft` seems to be taken from the row.
 * It drops out here. `createdAt` stays, which it wouldn't if we compared the whole row.
 */
async function dropChanged(put: Put, attributes: readonly Attribute[]) {
  if (attributes.length === 0) return attributes;
  const read = await put.parseWith(attributes).catch(() => undefined);
  if (read === undefined) return dropTransformed(put, attributes);
  return attributes.filter(([name, value]) => read[name] === value);
}
