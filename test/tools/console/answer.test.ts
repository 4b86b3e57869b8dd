import { describe, expect, it } from 'vitest';
import { seconds } from '../../../lib/core/time.ts';
import { startLocal } from '../../../lib/local/start-local.ts';
import { readAnswer } from '../../../lib/tools/console/answer.ts';
import type { ConsoleSource } from '../../../lib/tools/console/source.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';

/** Reads a row of 5 KB several times, which costs two units each. */
async function readRows(count: number, more: Partial<ConsoleSource> = {}) {
  await using local = await startLocal({});
  const key = { pk: 'a', sk: 'a' };
  const fields = { text: 'x'.repeat(5_000) };
  await local.backend.store.commit([{ table: 'messages', key, kind: 'put', fields, when: [] }]);
  const source = { backend: local.backend } as Source;
  return await readAnswer(
    { getSource: () => source, canWrite: false, ...more },
    'detail',
    async ({ backend }) => {
      for (let index = 0; index < count; index++) await backend.store.read('messages', key);
    },
  );
}

describe('the answer for a page', () => {
  it('says what it cost, and that a cheap page may repeat at its usual interval', async () => {
    expect(await readRows(10)).toMatchObject({ readUnits: 20, pollAfter: seconds(5) });
  });

  it('makes an expensive page wait until it stays under 20 read units a second', async () => {
    expect(await readRows(300)).toMatchObject({ readUnits: 600, pollAfter: seconds(30) });
  });

  it('costs nothing in memory, and repeats four times a second', async () => {
    expect(await readRows(300, { memory: {} as never })).toMatchObject({
      readUnits: undefined,
      pollAfter: 250,
    });
  });
});
