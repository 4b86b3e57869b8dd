import { readFileSync } from 'node:fs';
import { parse } from 'csv-parse/sync';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { formatRows } from '../../../../functions/export/format-rows.ts';
import { type ExportInput, exportInput } from '../../../../functions/export/input.ts';
import { runExport, vegaFolder } from './datasets.ts';

const carsJson = readFileSync(`${vegaFolder}/cars.json`, 'utf8');
const cars: { Name: string; Origin: string; Cylinders: number }[] = JSON.parse(carsJson);

describe('an export', () => {
  it('writes every row and column of a JSON dataset as CSV', async () => {
    const file = await runExport('json', carsJson);

    expect(file).toMatchObject({ rows: 406, columns: 9, omittedColumns: [] });
    expect(parse(file.text)).toEqual([
      Object.keys(cars[0] ?? {}),
      ...cars.map((car) => Object.values(car).map((value) => String(value ?? ''))),
    ]);
  });

  it('selects rows and columns, in the requested order', async () => {
    const { text } = await runExport('json', carsJson, {
      format: 'ndjson',
      columns: ['Origin', 'Name'],
      where: [
        { column: 'Cylinders', is: 'greater', value: 6 },
        { column: 'Name', is: 'contains', value: 'ford' },
      ],
    });

    const fords = cars.filter((car) => car.Cylinders > 6 && car.Name.includes('ford'));
    expect(text.trimEnd().split('\n')).toEqual(
      fords.map(({ Origin, Name }) => JSON.stringify({ Origin, Name })),
    );
  });

  it.each([
    ['csv', 'a,b\r\n', 2, 'a,b\r\n'],
    ['csv', '', 0, ''],
    ['json', ' [ ] \n', 0, ''],
    ['ndjson', '', 0, ''],
    ['ndjson', '\n\n', 0, ''],
  ])('accepts the empty %s dataset %j', async (extension, content, columns, text) => {
    expect(await runExport(extension, content)).toMatchObject({ text, rows: 0, columns });
  });

  it('writes the requested header for an empty dataset', async () => {
    expect(await runExport('json', '[]', { columns: ['a', 'b'] })).toMatchObject({
      text: 'a,b\r\n',
      columns: 2,
    });
  });

  it.each([
    [
      'keeps the digits of big numbers',
      '{"a":9007199254740993,"b":[1e400]}',
      'a,b\r\n9007199254740993,[1e400]\r\n',
    ],
    [
      'writes null and missing fields as empty cells',
      '{"a":null,"b":true}\n{}',
      'a,b\r\n,true\r\n,\r\n',
    ],
    ['writes nested values as JSON', '{"a":{"x":1}}', 'a\r\n"{""x"":1}"\r\n'],
    ['leaves formulas as they are', '{"a":"=1+1"}', 'a\r\n=1+1\r\n'],
    ['quotes the empty cell of a single column', '{"a":""}', 'a\r\n""\r\n'],
    [
      'reads nothing from prototypes',
      '{"constructor":1,"__proto__":2}\n{}',
      'constructor,__proto__\r\n1,2\r\n,\r\n',
    ],
  ])('to CSV %s', async (_, content, text) => {
    expect((await runExport('ndjson', content)).text).toBe(text);
  });

  it.each(['=1+1', '+1', '-1+A1', '@SUM(A1)', '\t=1', '\r=1'])(
    'to CSV escapes the formula %j in cells and column names on request',
    async (formula) => {
      const content = JSON.stringify({ [formula]: formula, plain: 'a=b' });

      const { text } = await runExport('ndjson', content, { escapeFormulas: true });

      expect(parse(text)).toEqual([
        [`'${formula}`, 'plain'],
        [`'${formula}`, 'a=b'],
      ]);
    },
  );

  it('to NDJSON keeps null, and leaves missing fields out', async () => {
    const content = '{"a":null,"b":1}\n{"b":2}\n';

    expect((await runExport('ndjson', content, { format: 'ndjson' })).text).toBe(content);
  });

  it('lists up to 20 columns that only later rows have', async () => {
    const names = Array.from({ length: 5_000 }, (_, i) => `c${i}`);

    const file = await runExport('ndjson', names.map((name) => `{"${name}":1}\n`).join(''));

    expect(file).toMatchObject({ columns: 1, omittedColumns: names.slice(1, 21) });
  });

  it('leaves no half of a character in the shortened name of an omitted column', async () => {
    const start = 'x'.repeat(255);

    const file = await runExport('ndjson', `{"a":1}\n{"${start}😀":1}`);

    expect(file.omittedColumns).toEqual([`${start}\uFFFD`]);
  });

  it.each<Partial<ExportInput>>([
    { columns: ['b', 'x'] },
    { where: [{ column: 'x', is: 'equals', value: 1 }] },
  ])('fails for the unknown column in %j', async (input) => {
    await expect(runExport('csv', 'a,b\n1,2\n', input)).rejects.toMatchObject({
      code: 'column-unknown',
      action: 'give-up',
      message: 'the dataset "data.csv" has no column "x". It has: a, b',
    });
  });

  it('reads on demand and yields small chunks, even if every line repeats a huge column name', async () => {
    const name = 'x'.repeat(100_000);
    async function* readOneBatch() {
      yield { header: [name], rows: Array(1_000).fill(new Map([[name, 1]])) };
      throw new Error('read too far');
    }
    const input = v.parse(exportInput, { dataset: 'data.csv', format: 'ndjson' });
    const chunks = formatRows(readOneBatch(), input, { rows: 0, columns: 0, omittedColumns: [] });

    for (let i = 0; i < 5; i++) expect((await chunks.next()).value?.length).toBeLessThan(200_000);
  });
});
