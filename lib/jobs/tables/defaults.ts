/*
 * Adds the schema's defaults to the item of a `put`. We store defaults because the `add` and `when` of a later write
 * see only what DynamoDB has stored. But we must not store an attribute that the schema *computes* in a transform,
 * because it would go stale, and it may be a decrypted secret.
 *
 * A Standard Schema can't list its defaults, so we find them by experiment. We parse the item, and treat each attribute
 * that the schema has added as a possible default. Then we parse made-up rows, and drop what fails one of three tests:
 * 1. If the row stored this value, would a read still return the same item?
 * 2. If the row stored another value, would the schema notice? If not, it computes the attribute.
 * 3. Does the original value still come back? If not, what test 2 saw had another cause, such as the clock.
 *
 * | The schema has added                                | Test 1         | Test 2            | So we        |
 * |-----------------------------------------------------|----------------|-------------------|--------------|
 * | `left: 100`, a plain default                        | reads the same | reads differently | store it     |
 * | `price: 5`, a default of 500 that it divides by 100 | reads as 0.05  | (not tried)       | leave it out |
 * | `iban`, which it decrypts from `sealed`             | reads the same | reads the same    | leave it out |
 *
 * If the tests miss a default, unstored-defaults.ts refuses the later write that needs it. If they mistake a computed
 * attribute for a default, fallbacks.ts refuses the `put`.
 */

import { isDeepStrictEqual } from 'node:util';
import { isFailure } from '../../core/failures/failure.ts';
import { copyArgument } from '../../core/values/copy-argument.ts';
import { type Fields, toFields } from '../../core/values/fields.ts';
import type { Table } from './define-table.ts';
import { refuseFallbacks } from './fallbacks.ts';
import { parseItem } from './items.ts';
import { refuseUnlistedInRow } from './unlisted-writes.ts';

/** The name and the value of an attribute that may be a default. */
type Attribute = readonly [name: string, value: unknown];

/** The item that we experiment on. */
interface Put {
  /** The result of parsing the item as the user gave it. */
  readonly parsed: Fields;
  /** Parses the item with these attributes added. If two of them have the same name, the later one counts. */
  parseWith(attributes: readonly Attribute[]): Promise<Fields>;
}

/**
 * Validates the item of a `put`, and returns it with the defaults that we should store.
 *
 * @param subject - names the write in an error message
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
  await refuseUnlistedInRow(table, subject, { given: item, parsed: put.parsed });
  const added = Object.entries(put.parsed).filter(
    ([name, value]) => given[name] === undefined && isScalar(value),
  );
  const defaults = await dropComputed(put, await dropTransformed(put, added));
  await refuseFallbacks(table, subject, defaults);
  return add(defaults);
}

/** Our tests can vary and compare only these types of value, so we don't store a default of any other type. */
const isScalar = (value: unknown) => ['string', 'number', 'boolean'].includes(typeof value);

/**
 * Test 1: keeps the attributes that we can store without changing what a read returns. We try them all together first.
 * If that fails, we add them one by one, and skip each attribute that causes a change.
 */
async function dropTransformed(put: Put, attributes: readonly Attribute[]) {
  if (attributes.length === 0 || (await readsTheSame(put, attributes))) return attributes;
  const kept: Attribute[] = [];
  for (const attribute of attributes)
    if (await readsTheSame(put, [...kept, attribute])) kept.push(attribute);
  return kept;
}

/**
 * Whether a row that stores these attributes still parses to `parsed`. We compare the whole result, because a transform
 * may let one attribute change any other.
 */
async function readsTheSame({ parsed, parseWith }: Put, attributes: readonly Attribute[]) {
  const listChanges = (read: Fields) =>
    Object.keys({ ...parsed, ...read }).filter(
      (name) => !isDeepStrictEqual(read[name], parsed[name]),
    );
  const read = await parseWith(attributes).catch(() => undefined);
  if (read === undefined) return false;
  const changes = listChanges(read);
  if (changes.length === 0) return true;
  // Something has changed, but perhaps not because of our attributes. Suppose that the schema adds the current time,
  // and that the clock has ticked since `parsed` was made. To detect that, we parse the original item once more, and
  // call whatever differs from `parsed` *unstable*. We can't do this parse in advance, or it could miss the tick.
  const unstable = listChanges(await parseWith([]).catch(() => parsed));
  // A change is acceptable only in an unstable attribute that we aren't going to store.
  return changes.every(
    (name) => unstable.includes(name) && !attributes.some(([storedName]) => storedName === name),
  );
}

/**
 * Runs tests 2 and 3, to keep the attributes that the schema takes from the row and drop those that it computes.
 *
 * One computed attribute can hide another, so we repeat the tests until nothing is dropped. Suppose that a schema
 * upgrades old items like this, which makes both `cents` and `format` possible defaults:
 *
 *     if (item.format !== 2) return { ...item, cents: item.euros * 100, format: 2 };
 *
 * 1. In round one, we test `cents` in a row that also has `format: 2`. The schema skips the upgrade and returns our
 *    value, so `cents` looks like a default. We drop only `format`, which always comes back as 2.
 * 2. In round two, the row has no `format`. The upgrade now overwrites our value for `cents`, so we drop `cents` too.
 */
async function dropComputed(
  put: Put,
  attributes: readonly Attribute[],
): Promise<readonly Attribute[]> {
  const taken: Attribute[] = [];
  for (const attribute of attributes)
    if (await isTakenFromRow(put, attribute, attributes)) taken.push(attribute);
  const kept = await dropFalseMatches(put, taken);
  return kept.length === attributes.length ? kept : dropComputed(put, kept);
}

/**
 * Test 2: whether the schema takes an attribute from the row. We try a few other values, with four possible outcomes:
 * - The schema returns a changed attribute. This shows that it reads the row, so the answer is yes.
 * - The schema *ignores* our value, and returns the original one.
 * - The schema *refuses* our value with a validation error, as an enum does. The answer is then yes too, unless the
 *   schema ignores another of our values.
 * - The schema throws a different error, which tells us nothing.
 *
 * @param possibleDefaults - we include these in every made-up row. Otherwise a default such as a random id would differ
 * in each parse, and an attribute that is computed from the id would seem to react to our value
 */
async function isTakenFromRow(
  put: Put,
  [name, value]: Attribute,
  possibleDefaults: readonly Attribute[],
) {
  let isRefused = false;
  let isIgnored = false;
  // The similar values may all make a transform throw, which tells us nothing. So we also try `[]`, which has the wrong
  // type. A schema that lists the attribute normally refuses `[]` before its transform runs.
  for (const other of [...listSimilarValues(value), []]) {
    try {
      const read = await put.parseWith([...possibleDefaults, [name, other]]);
      if (!Object.is(read[name], value)) return true;
      isIgnored = true;
    } catch (error) {
      // Only a validation error is a refusal. Any other error could have another cause, such as a failed call to KMS.
      isRefused ||= isFailure(error, 'item-invalid');
    }
  }
  return isRefused && !isIgnored;
}

/**
 * Returns the neighbours of a value, such as 4 and 6 for 5, or 'ac' and 'aa' for 'ab'. We go in both directions, so
 * that at least one of them is likely to be within the attribute's bounds or pattern.
 */
function listSimilarValues(value: unknown): readonly unknown[] {
  if (typeof value === 'number') return [value + 1, value - 1];
  if (typeof value !== 'string') return [!value];
  const last = (value.at(-1) ?? '1').charCodeAt(0);
  return [last + 1, last - 1].map((code) => value.slice(0, -1) + String.fromCharCode(code));
}

/**
 * Test 3: parses a row with these attributes, and keeps each one that comes back unchanged. Suppose that the schema
 * computes `daysLeft` from the clock:
 * 1. The first parse gives `daysLeft: 30`. Then midnight passes.
 * 2. Test 2 puts 31 into the row and gets 29. That differs from 30, so `daysLeft` seems to come from the row.
 * 3. Here we put 30 into the row and still get 29, so we drop `daysLeft`.
 *
 * Unlike test 1, this judges each attribute separately, so that a real default isn't dropped along with `daysLeft`.
 */
async function dropFalseMatches(put: Put, attributes: readonly Attribute[]) {
  if (attributes.length === 0) return attributes;
  const read = await put.parseWith(attributes).catch(() => undefined);
  // Test 2 may have dropped an attribute without which the schema refuses the row. That leaves us nothing to compare,
  // so we use test 1 instead, which can try the attributes one by one.
  if (read === undefined) return dropTransformed(put, attributes);
  return attributes.filter(([name, value]) => read[name] === value);
}
