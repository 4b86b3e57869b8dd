import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readDotEnv } from '../../../lib/tools/dev/dot-env.ts';
import { formatThrown } from '../../../lib/tools/dev/error-text.ts';

it('reads a .env that has a byte order mark and a line of a merge conflict', () => {
  const folder = mkdtempSync(join(tmpdir(), 'lanekeeper-env-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, '.env'), '\ufeffA=1\n=======\nB=2\n');

  expect(readDotEnv(join(folder, '.env'))).toEqual({ A: '1', B: '2' });
});

it('cuts the text of a huge error, and keeps its frames', () => {
  const text = formatThrown(new Error('x'.repeat(300_000)));

  expect(text.length).toBeLessThan(5_000);
  expect(text).toContain('bad-input.test.ts');
});
