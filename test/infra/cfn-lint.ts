import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { ensureVenv } from '../../scripts/emulators/venv.ts';

interface Finding {
  readonly Filename: string;
  readonly Rule: { readonly Id: string };
  readonly Location: { readonly Path: readonly (string | number)[] | null };
  readonly Message: string;
}

// This runs on import, where no test's timeout applies.
const python = await ensureVenv({ name: 'cfn-lint', requirements: 'test/infra/cfn-lint.txt' });

/**
 * Returns the errors and warnings of cfn-lint, one line each. The templates are JSON, by any name.
 * Starting takes seconds, so pass many at once.
 */
export async function lintTemplates(
  templates: Readonly<Record<string, string>>,
  ignoredRules: readonly string[] = [],
): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'cfn-lint-'));
  try {
    for (const [name, template] of Object.entries(templates))
      writeFileSync(join(folder, name), template);
    const options = ['--format=json', ...ignoredRules.map((rule) => `--ignore-checks=${rule}`)];
    const { stdout, stderr } = spawnSync(
      python,
      [
        '-c',
        'from cfnlint.runner import main; main()',
        ...options,
        '--',
        ...Object.keys(templates),
      ],
      { cwd: folder, encoding: 'utf8', maxBuffer: 2 ** 26 },
    );
    if (!stdout.startsWith('[')) throw new Error(`cfn-lint did not run: ${stdout}${stderr}`);
    return (JSON.parse(stdout) as Finding[]).map(
      ({ Filename, Rule, Location, Message }) =>
        `${basename(Filename)}: ${Rule.Id} at ${Location.Path?.join('.') ?? 'the top'}: ${Message}`,
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
}
