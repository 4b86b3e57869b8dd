import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { describe, expect, it } from 'vitest';

describe('the installation', () => {
  it.each([
    ['cfn-lint', 'test/infra/cfn-lint.ts'],
    ['MiniStack', 'scripts/emulators/ministack.ts'],
    ['iam-simulate', 'test/project/aws-rules/run-tool.ts'],
    ['OpenTofu', 'test/project/terraform/tofu.ts'],
  ])("of %s begins on import, and so doesn't count against a test's timeout", (_, file) => {
    expect(importWithoutInstalling(file)).toBe('installing');
  });

  it('of MiniStack is left out until the setup knows that no emulator runs', () => {
    expect(importWithoutInstalling('test/aws/emulator.ts')).toBe('');
  });
});

/** Imports a file in a process whose installers only print "installing" and exit. Returns all output. */
function importWithoutInstalling(file: string): string {
  const installers = `
    function install() { console.log('installing'); process.exit(); }
    export { install as ensureVenv, install as installTools, install as installCondaPackage };`;
  const code = `
    import { registerHooks } from 'node:module';
    registerHooks({
      load: (url, context, next) =>
        /(venv|install-tools|find-program)[.]ts$/.test(url)
          ? { format: 'module', source: ${JSON.stringify(installers)}, shortCircuit: true }
          : next(url, context),
    });
    await import(${JSON.stringify(resolve(file))});`;
  const args = ['--conditions=lanekeeper-source', '--input-type=module', '--eval', code];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  return (stdout + stderr).trim();
}
