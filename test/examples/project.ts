import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { arn } from '../infra/company-stacks.ts';

export const alarmTopicArn = arn('sns', 'on-call');

/** Copies examples/ into a temporary folder, and runs its build against the sources of lanekeeper. */
export function buildProject(): string {
  const folder = mkdtempSync(join(tmpdir(), 'lanekeeper-examples-'));
  // The state of a real deployment must never get into a test.
  cpSync('examples', folder, {
    recursive: true,
    filter: (path) => !/\.terraform|\.tfstate/.test(path),
  });
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
  symlinkSync(resolve('lib'), join(folder, 'lib'));
  cpSync('package.json', join(folder, 'package.json'));
  const paths = {
    lanekeeper: [resolve('lib/index.ts')],
    'lanekeeper/*': [resolve('lib/*/index.ts')],
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions: { paths } }));
  execFileSync(process.execPath, ['--conditions=lanekeeper-source', join(folder, 'build.mjs')]);
  return folder;
}
