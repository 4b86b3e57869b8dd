/*
 * Finds out whether a write would erase an attribute that the table's schema doesn't list. The schema strips such an
 * attribute from a read, so code that writes the row back would erase it without knowing. We refuse such a write.
 *
 * A Standard Schema can't name its fields, so we learn them from what it does to the stored row. To *probe* an
 * attribute, we parse the row with a symbol as the attribute's value. A schema that looks at the attribute then reacts,
 * usually by refusing the symbol. Suppose that the schema lists `id` and `note`, and renames the old attribute `memo`
 * to `note`:
 *
 * | The write omits | In the parsed row | If we probe it                   | So it is | And the write |
 * |-----------------|-------------------|----------------------------------|----------|---------------|
 * | `note`          | yes               | (not tried)                      | listed   | may drop it   |
 * | `memo`          | no                | parsing fails, or `note` is gone | renamed  | may drop it   |
 * | `GSI1PK`        | no                | nothing changes                  | unlisted | is refused    |
 */

import { toFields } from '../../core/values/fields.ts';
import { isContainer } from '../../core/values/values.ts';
import type { Table } from './define-table.ts';
import { parseStoredRow } from './items.ts';

/** The names that lead to an attribute, such as `['pages', '0', 'etag']`. */
type Path = readonly string[];

/**
 * Each probe parses the whole row, and a row can have thousands of renamed attributes. So we stop after this many
 * probes, and allow the write if none of them has found an unlisted attribute.
 */
const maxProbes = 100;

/** Returns an unlisted attribute that is in `stored` but not in `written`. It prefers the least deeply nested one. */
export async function findErasedAttribute(
  table: Table,
  stored: unknown,
  written: unknown,
): Promise<Path | undefined> {
  const tryParse = (row: unknown) => parseStoredRow(table, row).catch(() => undefined);
  const parsed = await tryParse(stored);
  const pathsToProbe = listMissing(stored, written).filter((path) => !hasPath(parsed, path));
  for (const path of pathsToProbe.sort((a, b) => a.length - b.length).slice(0, maxProbes)) {
    const probed = await tryParse(copyWithSymbol(stored, path));
    // The schema knows the attribute if the symbol has any of these effects:
    // - Parsing fails.
    // - The attribute is now in the result. For example, the schema may remove it only when its value is `null`.
    // - Another attribute is gone from the result, like `note` in the table above.
    const schemaReacts =
      probed === undefined || hasPath(probed, path) || listMissing(parsed, probed).length > 0;
    if (!schemaReacts) return path;
  }
  return undefined;
}

/** Lists the attributes, at any depth, that are in `before` but not in `after`. */
export function listMissing(before: unknown, after: unknown): readonly Path[] {
  if (!isContainer(before) || typeof after !== 'object' || after === null) return [];
  return Object.entries(before).flatMap(([name, value]) => {
    const listInside = (kept: unknown) => listMissing(value, kept).map((path) => [name, ...path]);
    if (name in after) return listInside(toFields(after)[name]);
    if (!Array.isArray(after)) return [[name]];
    // A list has become shorter, so we report this index as missing. But its element may only have moved forward, and
    // may have lost attributes on the way: `[{ n: 1 }, { n: 2, etag: 'e' }]` becomes `[{ n: 2 }]`. We guess that the
    // element is now the last one in `after`, and also report what is missing there, in this case `1.etag`.
    return [[name], ...listInside(after.at(-1))];
  });
}

const hasPath = (value: unknown, path: Path): boolean =>
  path.reduce((parent, name) => toFields(parent)[name], value) !== undefined;

/** Returns a copy of `value` that has a symbol at the given path. */
function copyWithSymbol(value: unknown, [name, ...rest]: Path): unknown {
  if (name === undefined) return Symbol();
  const copy = Array.isArray(value) ? [...value] : { ...toFields(value) };
  return Object.assign(copy, { [name]: copyWithSymbol(toFields(value)[name], rest) });
}
