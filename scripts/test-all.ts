/** `npm run test:all`: runs every test suite and static check, prints the seconds of each, and ends with the line "N passed, N failed". */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import type { JsonTestResults } from 'vitest/node';
import { buildEnvWithoutAws } from './emulators/client-env.ts';

interface Step {
  readonly command: string;
  /** The Vitest reports that the command writes. Each test in them counts. A step without reports counts as one test. */
  readonly reports?: readonly string[];
}

interface StepResult {
  readonly passed: number;
  readonly failures: readonly string[];
}

const vitestStep = (suite: string): Step => ({
  command: `npm run test:suite -- ${suite} --outputFile=reports/${suite}.json`,
  reports: [`reports/${suite}.json`],
});

/** Two lanes run in parallel. The first one waits for emulators much of the time. */
const lanes: readonly (readonly Step[])[] = [
  [
    {
      command: 'npm run test:suite -- localstack',
      reports: ['reports/localstack.json', 'reports/deployed.json'],
    },
    vitestStep('emulator'),
  ],
  // Programs are installed by these steps, because two installations with apt or conda would block each other.
  [
    { command: 'npm run lint' },
    { command: 'npm test', reports: ['reports/tests.json'] },
    { command: 'npm run check -- workflows' },
    { command: 'npm run docs -- site' },
    { command: 'npm run check -- unused' },
    { command: 'npm run test:suite -- mutation --dry-run lib/batch/run-batch.ts' },
    vitestStep('site'),
    vitestStep('postgres'),
    vitestStep('slow'),
  ],
];

/** A lane that has ended takes the next of these lists. Short ones come last, so that both lanes end together. */
const sharedSteps: (readonly Step[])[] = [
  [
    // This step builds the package, and the next one checks that build.
    vitestStep('packed'),
    { command: 'npm run check -- package' },
  ],
  [vitestStep('browser')],
  [{ command: 'npm run simulate -- --once' }],
  [{ command: 'npm run types' }],
  [
    {
      command:
        'npm run test:suite -- kill --jobs 24 --groups 6 --kills 5 --shutdowns 2 --freezes 1',
    },
  ],
  [{ command: 'npm run synth' }],
  [
    {
      command: `npm run --silent demo -- --json > reports/demo.json && node -e "assert(require('./reports/demo.json').jobs.length >= 12)"`,
    },
  ],
];

mkdirSync('reports', { recursive: true });
// The steps start hundreds of Node processes. With shared compiled code, each starts in half the time.
const compileCache = mkdtempSync(join(tmpdir(), 'lanekeeper-compiled-'));
process.env['NODE_COMPILE_CACHE'] = compileCache;
// The compiler and esbuild are written in Go. With this value, they use more memory and collect garbage less often.
process.env['GOGC'] = '400';
const times: { readonly command: string; readonly seconds: number }[] = [];
const results = await Promise.all(lanes.map(runLane));
rmSync(compileCache, { recursive: true, force: true });
const total = sumResults(results);
for (const failure of total.failures) console.log(`✗ ${failure}`);
for (const { command, seconds } of times.toSorted((a, b) => b.seconds - a.seconds))
  console.log(
    `${String(seconds).padStart(5)} s  ${command.replace(/ --outputFile=.*/, '').slice(0, 100)}`,
  );
console.log(
  `${String(Math.round(process.uptime())).padStart(5)} s  in all, in ${lanes.length} lanes`,
);
console.log(`${total.passed} passed, ${total.failures.length} failed`);
process.exitCode = total.failures.length === 0 ? 0 : 1;

async function runLane(ownSteps: readonly Step[]): Promise<StepResult> {
  const laneResults = [await runSteps(ownSteps)];
  for (let steps = sharedSteps.shift(); steps !== undefined; steps = sharedSteps.shift())
    laneResults.push(await runSteps(steps));
  return sumResults(laneResults);
}

async function runSteps(steps: readonly Step[]): Promise<StepResult> {
  const stepResults: StepResult[] = [];
  for (const step of steps) stepResults.push(await runStep(step));
  return sumResults(stepResults);
}

async function runStep({ command, reports = [] }: Step): Promise<StepResult> {
  for (const report of reports) rmSync(report, { force: true });
  const hasSucceeded = await runCommand(command);
  const result = sumResults(reports.map(readReport));
  // A run can fail although no test did, for example if a test file doesn't load.
  if (!hasSucceeded && result.failures.length === 0)
    return { ...result, failures: [`${command} failed`] };
  return reports.length === 0 ? { passed: 1, failures: [] } : result;
}

/** Prints the output when the command has ended, so that parallel commands don't mix their lines. */
async function runCommand(command: string): Promise<boolean> {
  console.log(`── started: ${command}`);
  const startedAt = performance.now();
  const child = spawn(command, {
    shell: true,
    env: buildEnvWithoutAws(),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const output: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => output.push(chunk));
  const [exitCode] = await once(child, 'close');
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  times.push({ command, seconds });
  console.log(
    `── ${exitCode === 0 ? 'passed' : 'FAILED'} after ${seconds} s: ${command}\n${Buffer.concat(output)}`,
  );
  return exitCode === 0;
}

/** A skipped test counts as a failure, and so does a report that is missing or empty. */
function readReport(path: string): StepResult {
  if (!existsSync(path)) return { passed: 0, failures: [`${path} was not written`] };
  const report: JsonTestResults = JSON.parse(readFileSync(path, 'utf8'));
  if (report.numTotalTests === 0) return { passed: 0, failures: [`${path} has no tests`] };
  const failures = report.testResults.flatMap((file) =>
    file.assertionResults
      .filter((test) => test.status !== 'passed')
      .map(
        (test) =>
          `${relative('.', file.name)}: ${test.fullName}: ${test.failureMessages?.[0] ?? test.status}`,
      ),
  );
  return { passed: report.numPassedTests, failures };
}

function sumResults(parts: readonly StepResult[]): StepResult {
  return {
    passed: parts.reduce((sum, part) => sum + part.passed, 0),
    failures: parts.flatMap((part) => part.failures),
  };
}
