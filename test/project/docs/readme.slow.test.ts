import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { readmeExample } from './readme.ts';

const run = (code: string) =>
  execFileSync(
    process.execPath,
    ['--conditions=lanekeeper-source', '--input-type=module-typescript', '--eval', code],
    { encoding: 'utf8', env: {} },
  );

describe('the README', () => {
  it('shows the output of its example, in which the frozen worker really tries to save', () => {
    const count = "console.log(local.telemetry('write-refused').length);";

    expect(run(readmeExample.code + count)).toBe(`${readmeExample.output}1\n`);
  });
});
