import { isFailure } from '../core/failure.ts';
import type { Instant } from '../core/time.ts';
import { checkReason } from '../jobs/client/operator-actions.ts';
import type { JobRow } from '../jobs/job-row.ts';
import type { Outcome } from '../operations/action.ts';
import { formatCount, formatError, formatNumber } from '../operations/format.ts';
import { canChange, describeReplaying, needsStep } from '../operations/jobs/bulk.ts';
import type { JobAction } from '../operations/jobs/requests.ts';
import {
  type CommandResult,
  defineCommand,
  type OptionValues,
  parseInteger,
  type Shell,
} from './command.ts';
import { connect, type Deployment } from './deployment.ts';
import { usageError } from './errors.ts';
import { changeOptions, printJobAction, runJobAction } from './jobs-change.ts';
import { findJobs, jobFilterOptions, parseJobFilter } from './jobs-list.ts';
import { parseJobArguments } from './jobs-show.ts';
import { addChecks, configOption, parseInput } from './jobs-submit.ts';

const retryOptions = {
  from: {
    type: 'string',
    value: 'STEP',
    help: 'forget this step or wait of one failed job and all after it, so that they run again',
  },
  yes: { type: 'boolean', default: false, help: 'confirm the steps that --from has listed' },
  input: { type: 'string', value: 'JSON', help: 'a corrected input for one failed job, or @FILE' },
  config: configOption,
  force: {
    type: 'boolean',
    default: false,
    help: 'retry one job although it is running, is a cancelled child, or has a saved error',
  },
  name: {
    type: 'string',
    value: 'NAME',
    help: 'retry the jobs with this name that pass the filters',
  },
  ...jobFilterOptions,
  status: {
    type: 'string',
    value: 'STATUS',
    help: 'failed (the default), or waiting to end retry delays',
  },
  limit: { type: 'string', value: 'N', default: '100', help: 'stop after this many jobs' },
  ...changeOptions,
} as const;

type RetryOptions = OptionValues<typeof retryOptions>;

export const jobsRetry = defineCommand({
  arguments: {
    usage: '[ID | NAME KEY]',
    help: "one job's id, or its name and its key. For many jobs, pass --name instead",
    min: 0,
    max: 2,
  },
  options: retryOptions,
  notes: `A job that waits for its next attempt or its startAt goes on at once. Any other wait goes on.
With --name, it finds up to --limit jobs as "jobs list" does, and retries them oldest first.
With --input, the job keeps its group, its saved steps and its idempotency key.
With --from, it only lists the steps that would run again, until you add --yes.`,
  async run(shell, options, args) {
    checkCombination(options, args);
    if (options.name !== undefined) return retryMany(shell, options.name, options);
    const { input, reason, force, from, 'dry-run': dryRun } = options;
    const retry = { job: { id: parseJobArguments(args) }, force, from, reason };
    const action: JobAction =
      input === undefined
        ? { kind: 'retry', ...retry }
        : { kind: 'correct', ...retry, input: parseInput(shell, input) };
    const connected = await connect(shell, options);
    const deployment = input === undefined ? connected : await addChecks(connected, options.config);
    if (from === undefined || options.yes || dryRun)
      return runJobAction(deployment, action, dryRun);

    // Steps of parallel branches run again too, which the operator may not expect.
    if ((await printJobAction(deployment, action, true)) === 'done')
      shell.log('nothing has changed yet. To retry the job like this, add --yes');
    return 'failed';
  },
});

function checkCombination(options: RetryOptions, args: readonly string[]): void {
  const { input, force, from, name } = options;
  const hasFilter = Object.keys(jobFilterOptions).some((option) => option in options);
  const hasJob = args.length > 0;
  if (hasJob ? hasFilter || name !== undefined : name === undefined)
    throw usageError('pass either one job, or --name NAME with any filters');
  if (name !== undefined && input !== undefined)
    throw usageError("--input corrects one job, so it can't be combined with filters");
  if (name !== undefined && (force || from !== undefined))
    throw usageError("--force and --from are for one job, so they can't be combined with --name");
}

async function retryMany(
  shell: Shell,
  name: string,
  options: RetryOptions,
): Promise<CommandResult> {
  const { status = 'failed' } = options;
  if (status !== 'failed' && status !== 'waiting')
    throw usageError(
      `--status must be failed or waiting, since no other job can be retried, got "${status}"`,
    );
  checkReason(options.reason);
  const filter = parseJobFilter({ ...options, status });
  const limit = parseInteger('--limit', options.limit);
  const deployment = await connect(shell, options);
  // Jobs that a retry can't change are left out, because they would use up `--limit` in every run.
  const replaying = new Set<string>();
  function matches(job: JobRow, now: Instant): boolean {
    if (!filter.matches(job, now)) return false;
    if (needsStep(job)) replaying.add(job.id);
    return canChange('retry', job);
  }
  const jobs = await findJobs(deployment, name, { ...filter, matches }, limit);

  const counts = { done: 0, unchanged: 0, stale: 0, refused: 0 };
  const formatProgress = () => `${formatNumber(counts.done)} of ${formatCount(jobs.length, 'job')}`;
  deployment.progress.setDetail(formatProgress);
  for (const job of jobs) counts[await retryOne(deployment, job, options)] += 1;
  deployment.log(`${options['dry-run'] ? 'would retry' : 'retried'} ${formatProgress()}`);
  if (replaying.size > 0) deployment.log(describeReplaying(replaying.size));
  return counts.refused + replaying.size === 0 ? 'succeeded' : 'failed';
}

/** Prints the result at once, so that the output is complete even if an outage ends the command. */
async function retryOne(
  deployment: Deployment,
  job: JobRow,
  { reason, 'dry-run': dryRun }: RetryOptions,
): Promise<Outcome['kind']> {
  try {
    return await printJobAction(deployment, { kind: 'retry', job, reason }, dryRun);
  } catch (error) {
    // This error concerns only one job, so the others go on.
    if (!isFailure(error) || error.code !== 'events-full') throw error;
    deployment.log(formatError(error));
    return 'refused';
  }
}
