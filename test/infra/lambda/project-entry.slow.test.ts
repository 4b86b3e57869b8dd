import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { ensureEntryInProject } from '../../../lib/infra/lambda/project-entry.ts';

describe('the entry of a function', () => {
  const root = mkdtempSync(join(tmpdir(), 'lanekeeper-entry-'));
  afterAll(() => rmSync(root, { recursive: true }));
  for (const name of ['shop/yarn.lock', 'shop/worker.ts', 'shop-jobs/worker.ts']) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), '');
  }
  const cwd = join(root, 'shop/infra');

  it.each([
    ['is under the folder of the lock file', '../worker.ts'],
    ['does not exist', '../../missing.ts'],
  ])('is passed to CDK unchanged if it %s', (_, entry) => {
    expect(ensureEntryInProject(entry, cwd)).toBe(entry);
  });

  it('is re-exported from inside the project if it is outside', () => {
    const entry = ensureEntryInProject('../../shop-jobs/worker.ts', cwd);

    expect(dirname(entry)).toBe(join(root, 'shop/node_modules/.cache/lanekeeper'));
    expect(readFileSync(entry, 'utf8')).toBe(
      'export { handler } from "../../../../shop-jobs/worker.ts";\n',
    );
  });
});
