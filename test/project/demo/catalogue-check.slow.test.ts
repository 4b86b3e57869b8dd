import { describe, expect, it } from 'vitest';
import type { Row, Store } from '../../../lib/core/ports/store.ts';
import { checkCatalogue, type ExportView } from '../../../scripts/demo/catalogue-check.ts';

const identity = { key: 'a', groupId: 'g', generation: 1, version: 3 };
const file = { key: 'results/1', size: 1, checksum: '', contentType: 'text/csv' };
const job = {
  ...identity,
  id: 'export-1',
  status: 'succeeded',
  output: { rows: 5 },
  file,
} as unknown;
const cancelled = { ...identity, id: 'export-2', status: 'cancelled' } as unknown;
const views = [job, cancelled] as readonly ExportView[];

const withoutFile = { pk: 'export#export-1', sk: 'outcome', exportKey: 'a', groupId: 'g', rows: 5 };
const outcome = { ...withoutFile, file: 'results/1' };
const total = { pk: 'group#g', sk: 'total', exports: 1, rows: 5 };

const createStore = (...rows: readonly Row[]): Pick<Store, 'scan'> => ({
  async *scan() {
    yield* rows;
  },
});

describe('a check of the catalogue', () => {
  it('accepts a correct catalogue, and ignores cursors and removed rows', async () => {
    const cursor = { pk: 'cursor#totals#export-1', sk: 'cursor', _sequence: 1 };
    const removed = { pk: 'export#export-2', sk: 'outcome', _removed: 1 };

    expect(await checkCatalogue(createStore(outcome, total, cursor, removed), views)).toEqual({
      exports: 1,
      totals: [{ groupId: 'g', exports: 1, rows: 5 }],
      differences: [],
    });
  });

  it.each<[string, readonly Row[], readonly RegExp[]]>([
    ['an export that is missing', [total], [/^missing export#export-1 /]],
    ['a total that is missing', [outcome], [/^missing group g: 1 exports, 5 rows$/]],
    [
      'an export that was counted twice',
      [outcome, { ...total, exports: 2, rows: 10 }],
      [/^missing group g: 1 /, /^unexpected group g: 2 exports, 10 rows$/],
    ],
    [
      'a file that is not the result',
      [{ ...withoutFile, file: 'results/0' }, total],
      [/^missing .*results\/1$/, /^unexpected .*results\/0$/],
    ],
    [
      'an export that was cancelled',
      [outcome, total, { ...outcome, pk: 'export#export-2' }],
      [/^unexpected export#export-2 /],
    ],
  ])('reports %s', async (_, rows, lines) => {
    const { differences } = await checkCatalogue(createStore(...rows), views);

    expect(differences).toEqual(lines.map((line) => expect.stringMatching(line)));
  });
});
