// `npm run test:suite -- mutation [folder…]` mutates folders of lib/ with Stryker, and then removes each condition of their writes in
// turn. A test must fail each time.
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, readFileSync, rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { exitWithError } from '../../../scripts/process.ts';
import { findConditions } from './conditions.ts';
import { findUntestedConditions } from './unguarded.ts';

interface StrykerReport {
  readonly files: Record<string, { readonly mutants: readonly { readonly status: string }[] }>;
}

const { positionals } = parseArgs({ allowPositionals: true });
const folders = positionals.length > 0 ? positionals : ['batch', 'queues', 'jobs'];

/** The folders of lib/ that have no tests of their own, by the folder whose tests cover them. */
const coveredFolders: Readonly<Record<string, readonly string[]>> = {
  batch: ['core/invocation', 'core/failures'],
  queues: ['core/ports'],
};

for (const folder of folders) {
  // vitest.config.ts selects the tests by this variable.
  process.env['MUTATED_FOLDER'] = folder;
  const sources = [folder, ...(coveredFolders[folder] ?? [])];
  const files = globSync(sources.map((name) => `lib/${name}/**/*.ts`)).sort();
  const { killed, survived } = runStryker(files);

  const conditions = findConditions(files);
  const untested = await findUntestedConditions(conditions);
  for (const { file, line, text } of untested)
    console.log(`No test fails without this condition: ${file}:${line} ${text}`);
  if (untested.length > 0) process.exitCode = 1;

  const score = `${((100 * killed) / (killed + survived)).toFixed(1)} %`;
  const tested = conditions.length - untested.length;
  console.log(
    `${folder}: the tests notice ${score} of ${killed + survived} mutants, and ${tested} of ${conditions.length} removed conditions`,
  );
}

function runStryker(files: string[]) {
  const configFile = 'test/proofs/mutation/stryker.config.json';
  const reportFile = 'reports/mutation.json';
  rmSync(reportFile, { force: true });
  const command = [
    'scripts/run-large-tool.ts',
    'stryker',
    'run',
    configFile,
    '--mutate',
    files.join(','),
  ];
  // If the score is too low, Stryker writes its report and exits with 1. We go on, to check the conditions too.
  if (spawnSync(process.execPath, command, { stdio: 'inherit' }).status !== 0) process.exitCode = 1;
  if (!existsSync(reportFile)) exitWithError('Stryker wrote no report. Its error is above.');
  const report: StrykerReport = JSON.parse(readFileSync(reportFile, 'utf8'));
  // An incremental run also reports the mutants of earlier folders.
  const mutants = files.flatMap((file) => report.files[file]?.mutants ?? []);
  const count = (...statuses: string[]) =>
    mutants.filter(({ status }) => statuses.includes(status)).length;
  return { killed: count('Killed', 'Timeout'), survived: count('Survived', 'NoCoverage') };
}
