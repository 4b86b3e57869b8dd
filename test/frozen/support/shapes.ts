/*
 * A *shape* is one line that describes a stored key or field without the parts that differ from run to run, such as
 * `jobs job .dueKey = wake#<name>#<n>`. Two releases store the same format if their dumps have the same shapes.
 */

import { unmarshall } from '../../../lib/core/values/dynamodb-json.ts';
import { tryParseJson } from '../../../lib/core/values/json.ts';
import type { Dump } from './dump.ts';

export function listShapes({ rows, files, messages, sqlRows }: Dump): Set<string> {
  const shapes = [
    ...rows.flatMap(({ table, item }) => {
      const row = unmarshall(item);
      const kind = String(row['pk']).match(/^\w+(?=#)/)?.[0] ?? 'row';
      return describe(`${table} ${kind} `, row);
    }),
    ...files.flatMap(({ body, ...file }) => describe('file ', file)),
    ...messages.flatMap(({ queue, group, dedupId, body, attributes }) =>
      describe(`message in ${queue} `, { group, dedupId, body, attributes }),
    ),
    ...sqlRows.flatMap(({ table, row }) => describe(`${table} `, row)),
  ];
  return new Set(shapes.map(maskIds));
}

function describe(path: string, value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap((each) => describe(`${path}[]`, each));
  if (typeof value === 'string') return describeText(path, value);
  // The length of a time tells seconds from milliseconds.
  if (typeof value === 'number')
    return [`${path} = ${value > 1e9 && value < 1e17 ? value : 'a number'}`];
  if (typeof value !== 'object' || value === null) return [`${path} = ${value}`];
  return Object.entries(value).flatMap(([name, each]) =>
    each === undefined ? [] : describe(`${path}.${name}`, each),
  );
}

function describeText(path: string, text: string): string[] {
  const json = /^[[{]/.test(text) ? tryParseJson(text) : undefined;
  if (json !== undefined) return describe(`${path} as JSON `, json);
  // A text with spaces is meant for people, so a release may reword it.
  return [`${path} = ${/\s/.test(text) ? 'a text' : text}`];
}

/** Keeps only the length of ULIDs, hashes and long numbers. */
function maskIds(shape: string): string {
  return shape
    .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, '<uuid>')
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)/g, '<time>')
    .replace(/[0-9A-Z]{26}/g, '<ulid>')
    .replace(/[0-9a-f]{12,}|\d{3,}|\d+/g, ({ length }) =>
      length < 3 ? '<n>' : `<${length} digits>`,
    );
}
