// `npm run test:aws` checks what lanekeeper assumes about AWS. See docs/contributing/aws-assumptions.md.

import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import pLimit from 'p-limit';
import { exitWithError } from '../../../scripts/process.ts';
import { type Assumption, formatSeconds, judge, type Result } from './assumption.ts';
import { assumptions, deployment } from './assumptions.ts';
import { cleanUp, runNamePattern } from './clean-up.ts';
import { createClients, formatError, isOnEmulator } from './clients.ts';
import { connect } from './context.ts';
import { readErrorLines } from './logs.ts';
import { type Account, checkEnvironment, inspectAccount, readIdentity } from './preflight.ts';
import { describeCommit, formatCounts, formatLeftovers, formatReport } from './report.ts';
import { deployStack, fullConcurrency, hasSmallQuota, type Run } from './stack.ts';

try {
  // A failed check may have left a wait behind, which would keep the process alive.
  process.exit(await runCommand(process.argv.slice(2)));
} catch (error) {
  exitWithError(error instanceof Error ? error.message : String(error));
}

async function runCommand(args: readonly string[]): Promise<number> {
  checkEnvironment();
  const clients = createClients();
  const [command, given = ''] = args;
  if (command === 'clean' && runNamePattern.test(given)) {
    // In another account or region there is nothing to find, which would look like success.
    const { id, region } = await readIdentity(clients);
    console.log(`Deleting all that is left of ${given} in the account ${id}, region ${region}.`);
    const { left } = await cleanUp(clients, given);
    console.log(formatLeftovers(given, left));
    return left.length === 0 ? 0 : 1;
  }
  if (command !== undefined)
    throw new Error(
      `The only arguments are "clean" and the name of a run, such as lanekeeper-test-0a1b2c, but got "${args.join(' ')}".`,
    );

  const name = `lanekeeper-test-${randomBytes(3).toString('hex')}`;
  const account = await inspectAccount(clients, name);
  if (!(await askToStart(name, account))) throw new Error('Nothing was created.');
  // The fixtures of test/aws put this in front of each name, so that the clean-up finds their resources.
  process.env['TEST_RESOURCE_PREFIX'] = name;
  return runTest({ name, account, clients, signal: catchInterruptions(name) });
}

async function askToStart(name: string, account: Account): Promise<boolean> {
  const { id, region, concurrency } = account;
  const place = isOnEmulator() ? `the emulator at ${process.env['AWS_ENDPOINT_URL']}` : 'AWS';
  console.log(`This test deploys a stack to ${place}, checks it, and deletes it again.

  Account      ${id}
  Region       ${region}
  Concurrency  ${concurrency} invocations at once, of which it takes up to ${Math.min(concurrency, fullConcurrency)}
  Stack        ${name}. Other tables, queues, topics, buses and buckets start with this name too
  Expected     about ${hasSmallQuota(account) ? 40 : 20} minutes, less than $0.25, and 200 MB of uploads. These are estimates

The report stays on this machine. Type "yes" to start:`);
  const input = createInterface({ input: process.stdin });
  const { value } = await input[Symbol.asyncIterator]().next();
  input.close();
  return value?.trim() === 'yes';
}

/** No signal ends the process, not even a second one: npm passes on the Ctrl-C that the terminal has already sent. */
function catchInterruptions(name: string): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => controller.abort());
  // A closed terminal or pipe must not end it either.
  process.stdout.on('error', () => controller.abort());
  for (const event of ['uncaughtException', 'unhandledRejection'])
    process.on(event, (error) => controller.abort(new Error(formatError(error), { cause: event })));
  console.log(
    `If this process is killed, run in the same account and region: npm run test:aws -- clean ${name}`,
  );
  return controller.signal;
}

async function runTest(run: Run): Promise<number> {
  const { name, account } = run;
  const commit = describeCommit();
  const startedAt = Date.now();
  const results: Result[] = [];
  const errors: string[] = [];
  let errorLines: readonly string[] = [];
  try {
    await runChecks(run, results);
    // The logs are deleted with the stack, so this is the only chance to read them.
    if (!run.signal.aborted && results.some(({ kind }) => kind === 'failed'))
      errorLines = await readErrorLines(run);
  } catch (error) {
    errors.push(formatError(error));
  }
  if (run.signal.reason?.cause) errors.push(run.signal.reason.message);
  const wasInterrupted = run.signal.aborted;

  console.log('Deleting the stack. This takes some minutes on AWS, and Ctrl-C does not stop it.');
  const { left, errors: deletionErrors } = await cleanUp(run.clients, run.name);
  errors.push(...deletionErrors);

  const duration = Date.now() - startedAt;
  const all = addMissingResults(results, wasInterrupted);
  const file = `reports/${run.name}.md`;
  mkdirSync('reports', { recursive: true });
  const outcome = { name, commit, account, duration, results: all, errors, errorLines, left };
  writeFileSync(file, formatReport(outcome));
  for (const error of errors) console.log(`error  ${error}`);
  console.log(
    `${formatLeftovers(run.name, left)}\n${formatCounts(outcome)} The report is ${file}.`,
  );
  const hasProblem = all.some(({ kind }) => kind === 'failed' || kind === 'error');
  return hasProblem || wasInterrupted || errors.length + left.length > 0 ? 1 : 0;
}

/** Adds each result as soon as it is known, so that an error loses none. */
async function runChecks(run: Run, results: Result[]): Promise<void> {
  const record = async (assumption: Assumption, check: () => Promise<string>) => {
    const result = await judge(assumption, check, run.signal);
    results.push(result);
    if (!run.signal.aborted)
      console.log(`${result.kind.padEnd(11)}  ${assumption.id}: ${result.observed}`);
    return result;
  };
  console.log('Deploying the stack. This takes about 5 minutes on AWS.');
  const { kind } = await record(deployment, async () => {
    const start = Date.now();
    await deployStack(run, 'first');
    return `It took ${formatSeconds(Date.now() - start)}.`;
  });
  if (kind !== 'passed') return;

  const context = await connect(run);
  const listChecks = (phase: Assumption['phase']) =>
    assumptions.flatMap((assumption) => {
      const { check } = assumption;
      return check && assumption.phase === phase
        ? () => record(assumption, () => check(context))
        : [];
    });
  for (const runCheck of listChecks('first')) await runCheck();
  // Throttling would look like failures.
  const limit = pLimit(hasSmallQuota(run.account) ? 2 : Number.POSITIVE_INFINITY);
  await Promise.all(listChecks(undefined).map((runCheck) => limit(runCheck)));
  for (const runCheck of [...listChecks('last'), ...listChecks('logs')]) await runCheck();
}

function addMissingResults(results: readonly Result[], wasInterrupted: boolean): Result[] {
  const reason = wasInterrupted ? 'The test was interrupted.' : 'The stack could not be used.';
  return assumptions.map(
    (assumption) =>
      results.find((result) => result.assumption === assumption) ?? {
        assumption,
        kind: 'not checked',
        observed: assumption.check ? reason : `${assumption.method}.`,
      },
  );
}
