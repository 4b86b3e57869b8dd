// The folder readme/ has the README's example as users have copied it. `npm run types` compiles it.

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const folder = join(import.meta.dirname, 'readme');

it("runs the frozen copy of the README's example to the output that the README showed", () => {
  const output = execFileSync(process.execPath, ['--conditions=lanekeeper-source', 'freeze.ts'], {
    cwd: folder,
    encoding: 'utf8',
  });

  expect(output).toBe(readFileSync(join(folder, 'output.txt'), 'utf8'));
});
