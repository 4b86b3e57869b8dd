import { accessSync, constants, existsSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { withProgress } from '../../lib/tools/cli/progress.ts';
import { runExports, vegaFolder } from './exports.ts';
import { formatReport, formatTimeline, introduction } from './format.ts';
import { runPayouts } from './payouts.ts';
import { buildReport } from './report.ts';
import { saveResults } from './save.ts';
import { runShipments } from './shipments.ts';

type Options = ReturnType<typeof parseOptions>;

/** An error that is printed without a stack trace. */
class DemoError extends Error {}

// A reader such as `head` may close the pipe early.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE') process.exit();
  throw error;
});

try {
  await main(parseOptions());
} catch (error) {
  if (error instanceof DemoError) console.error(error.message);
  else if (isArgumentError(error)) console.error(`${error.message}\nSee npm run demo -- --help`);
  else throw error;
  process.exitCode = 2;
}

async function main(options: Options): Promise<void> {
  if (!existsSync(vegaFolder)) throw new DemoError('The datasets are missing. Run "npm ci" first.');

  const terminal = { stream: process.stderr, env: process.env };
  const report = await withProgress('demo', terminal, (progress) =>
    runDemo(options, (text) => {
      if (options.json) return;
      progress.clear();
      console.log(text);
    }),
  );
  if (options.json) console.log(JSON.stringify(report, undefined, 2));
  const hasFailures =
    !report.shipments.isInOrder ||
    !report.payouts.isInOrder ||
    report.jobs.some(({ status }) => status !== 'succeeded');
  if (hasFailures || report.orphans.left > 0 || report.catalogue.differences.length > 0)
    process.exitCode = 1;
}

async function runDemo({ seed, input, out }: Options, print: (text: string) => void) {
  print('This demo runs in memory, on a simulated clock, and breaks things on purpose.\n');
  const shipments = await runShipments(seed, print);
  const payouts = await runPayouts(seed, print);
  print(introduction);
  const result = await runExports({ seed, folder: createTemporaryFolder(), userFile: input });
  const report = await buildReport(result);
  print(formatTimeline(result.telemetry, report));
  print(`\n${formatReport(report)}`);
  print('\nNext: read functions/README.md, or run "npm start" to see jobs in the console.');

  if (out !== undefined) {
    const paths = await saveResults(result, out).catch((error: Error) => {
      throw new DemoError(`Could not write to "${out}" (${error.message}). Try another folder.`);
    });
    print(`\n${paths.join('\n')}`);
  }
  await result.local[Symbol.asyncDispose]();
  if (result.idleResult.kind === 'timed-out')
    throw new DemoError(`Some work did not finish:\n${result.idleResult.waiting.join('\n')}`);
  return { shipments, payouts, ...report };
}

function createTemporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'lanekeeper-datasets-'));
  process.on('exit', () => rmSync(folder, { recursive: true }));
  // By default, Ctrl+C ends the process without an `exit` event.
  process.on('SIGINT', () => process.exit(130));
  return folder;
}

function parseOptions() {
  const { values } = parseArgs({
    options: {
      out: { type: 'string' },
      input: { type: 'string' },
      seed: { type: 'string', default: '1' },
      json: { type: 'boolean' },
    },
  });
  const seed = Number(values.seed);
  if (!Number.isSafeInteger(seed) || seed < 0)
    throw new DemoError(`--seed must be an integer of 0 or more, got "${values.seed}"`);
  if (values.input !== undefined && !isReadableFile(values.input))
    throw new DemoError(`--input must be a readable file, got "${values.input}"`);
  return { ...values, seed };
}

function isReadableFile(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

function isArgumentError(error: unknown): error is Error {
  return error instanceof Error && 'code' in error && `${error.code}`.startsWith('ERR_PARSE_ARGS');
}
