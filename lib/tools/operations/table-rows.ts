// Lists the rows of the user's tables for the console of `lanekeeper dev`. The real DynamoDB would need a scan for that.

import { fatal } from '../../core/failures/failure.ts';
import type { Row } from '../../core/ports/store.ts';
import {
  compareKeyValues,
  listKeyAttributes,
  pickKey,
  resolveTable,
} from '../../core/ports/table.ts';
import { isSet, marshall, unmarshall } from '../../core/values/dynamodb-json.ts';
import { formatStoredNumber, isNumeric } from '../../core/values/dynamodb-number.ts';
import { isBytes } from '../../core/values/json.ts';
import { isUserRow } from '../../jobs/tables/reader.ts';
import { type Page, refusePage } from './page.ts';
import type { Memory } from './source.ts';

/** A row has a cell for each column. The cell is `null` if the row doesn't have that attribute. */
export interface TableRows extends Page<readonly (string | null)[]> {
  /** The names of all tables. */
  readonly tables: readonly string[];
  /** The table that is shown, unless the project has none. */
  readonly table: string | undefined;
  /** The attributes that the rows of this page have, beginning with the key. */
  readonly columns: readonly string[];
  /** How many rows match, on all pages. */
  readonly count: number;
}

type RowQuery = Readonly<Partial<Record<'table' | 'text' | 'after', string | undefined>>>;

const pageSize = 100;

/** Returns one page of a table's rows, in the order of their keys. */
export function listTableRows(memory: Memory, query: RowQuery): TableRows {
  const all = memory.listTables().map(resolveTable);
  const tables = [...new Set(all.map(({ name }) => name))];
  const table = all.find(({ name }) => name === (query.table ?? name));
  const empty = { tables, table: table?.name, columns: [], count: 0, items: [], incomplete: [] };
  if (table === undefined && query.table !== undefined)
    throw fatal('name-unknown', `there is no table named "${query.table}"`);
  if (table === undefined) return { ...empty, next: undefined };

  const keyNames = listKeyAttributes(table).map(({ name }) => name);
  const compare = (a: Row, b: Row) =>
    keyNames.reduce((order, name) => order || compareKeyValues(a[name], b[name]), 0);
  const matching = memory.store
    .rawRows(table.name)
    .filter((row) => isUserRow(table, row) && containsText(row, query.text));
  const after = parseCursor(query.after);
  const remaining = matching.filter((row) => !after || compare(row, after) > 0).sort(compare);
  const rows = remaining.slice(0, pageSize).map(formatRow);
  const columns = [...new Set([...keyNames, ...rows.flatMap((row) => [...row.keys()])])];
  const last = remaining.length > pageSize ? remaining[pageSize - 1] : undefined;
  return {
    ...empty,
    columns,
    count: matching.length,
    items: rows.map((row) => columns.map((name) => row.get(name) ?? null)),
    next: last && JSON.stringify(marshall(pickKey(table, last))),
  };
}

function containsText(row: Row, text: string | undefined): boolean {
  if (text === undefined) return true;
  const values = [...formatRow(row).values()];
  return values.some((value) => value.toLowerCase().includes(text.toLowerCase()));
}

/** The cursor is the key of the previous page's last row, in DynamoDB's JSON. */
function parseCursor(after: string | undefined): Row | undefined {
  try {
    return after === undefined ? undefined : (unmarshall(JSON.parse(after)) as Row);
  } catch {
    throw refusePage(after);
  }
}

/** A snapshot projection adds all of these to each row that it writes. In any other row, they are the user's own. */
const projectionAttributes: readonly string[] = ['_job', '_incarnation', '_version'];

/** Returns a map, because an attribute can have a name such as `constructor`, which each object seems to have. */
function formatRow(row: Row): ReadonlyMap<string, string> {
  const isProjected = projectionAttributes.every((name) => Object.hasOwn(row, name));
  return new Map(
    Object.entries(row)
      .filter(([name]) => !(isProjected && projectionAttributes.includes(name)))
      .map(([name, value]) => [name, formatValue(value)]),
  );
}

/** Formats a value like JSON, so that its type shows. A number keeps all its digits, and bytes are in base64. */
function formatValue(value: unknown): string {
  if (isNumeric(value)) return formatStoredNumber(value);
  if (isBytes(value)) return `Binary(${Buffer.from(value).toString('base64')})`;
  if (isSet(value)) return `Set(${[...value].map(formatValue).join(', ')})`;
  if (Array.isArray(value)) return `[${value.map(formatValue).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const fields = Object.entries(value).map(
    ([name, item]) => `${JSON.stringify(name)}: ${formatValue(item)}`,
  );
  return `{${fields.join(', ')}}`;
}
