// The folder readme/ has the README's example as users have copied it, and tenants/ has a program that closes and
// erases a tenant. `npm run types` compiles them.

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

it.each([
  ['readme', 'freeze.ts'],
  ['tenants', 'uninstall.ts'],
])('runs the frozen program %s/%s to the output that it has always had', (name, file) => {
  const folder = join(import.meta.dirname, name);
  const output = execFileSync(process.execPath, ['--conditions=lanekeeper-source', file], {
    cwd: folder,
    encoding: 'utf8',
  });

  expect(output).toBe(readFileSync(join(folder, 'output.txt'), 'utf8'));
});
