import { parse } from 'csv-parse/sync';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  createCsvParser,
  createJsonParser,
  type Parser,
  type Row,
} from '../../../../functions/export/parsers.ts';
import { runExport } from './datasets.ts';

const cell = fc.oneof(
  fc.string({ unit: 'grapheme', maxLength: 12 }),
  fc.string({
    unit: fc.constantFrom(',', '"', '\n', '\r', '\r\n', ' ', 'a', '\uFEFF', '=', '😀'),
    maxLength: 8,
  }),
);
const chunkSize = fc.integer({ min: 1, max: 50 });
const table = fc.uniqueArray(cell, { minLength: 1, maxLength: 4 }).chain((columns) =>
  fc.record({
    columns: fc.constant(columns),
    rows: fc.array(fc.tuple(...columns.map(() => cell)), { minLength: 1, maxLength: 10 }),
  }),
);

async function parseInChunks(parser: Parser, text: string, size: number) {
  const rows: Row[] = [];
  const chunks = text.match(new RegExp(`.{1,${size}}`, 'gsu')) ?? [];
  for (const chunk of [...chunks, null]) rows.push(...(await parser(chunk)).rows);
  return rows.map((row) => Object.fromEntries(row));
}

describe('random data', () => {
  it('survives being written as CSV and read again in chunks of any size', () =>
    fc.assert(
      fc.asyncProperty(table, chunkSize, async ({ columns, rows }, size) => {
        const objects = rows.map((row) =>
          Object.fromEntries(columns.map((name, i) => [name, row[i]])),
        );

        const file = await runExport('json', JSON.stringify(objects), { columns });

        expect(parse(file.text, { record_delimiter: '\r\n' })).toEqual([columns, ...rows]);
        expect(await parseInChunks(createCsvParser(), file.text, size)).toEqual(objects);
        expect(await runExport('csv', file.text)).toEqual(file);
      }),
    ));

  it('survives being read from a JSON array in chunks of any size', () =>
    fc.assert(
      fc.asyncProperty(
        fc.array(fc.dictionary(cell, fc.jsonValue())),
        chunkSize,
        async (rows, size) => {
          const text = JSON.stringify(rows, null, size % 3);

          expect(await parseInChunks(createJsonParser('json'), text, size)).toEqual(
            JSON.parse(text),
          );
        },
      ),
    ));

  it('keeps every digit of its numbers', () =>
    fc.assert(
      fc.asyncProperty(
        fc.stringMatching(/^-?(0|[1-9]\d{0,30})(\.\d{1,30})?([eE][+-]?\d{1,3})?$/),
        async (number) => {
          const line = `{"n":${number}}\n`;

          expect((await runExport('ndjson', line, { format: 'ndjson' })).text).toBe(line);
        },
      ),
    ));
});
