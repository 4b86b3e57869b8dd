import { checkReason } from '../../../jobs/client/operator-actions.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import { formatCount, formatNumber } from '../../operations/format.ts';
import { applyBulkAction, previewBulkAction } from '../../operations/jobs/actions/bulk.ts';
import type { ActionOf, BulkAction, JobAction } from '../../operations/jobs/actions/requests.ts';
import { formatText } from '../../operations/text.ts';
import { runJobAction } from '../actions.ts';
import {
  type Arguments,
  type CommandResult,
  defineCommand,
  type OptionValues,
  type Shell,
} from '../command.ts';
import { actionOptions, connect, type Deployment, withReadProgress } from '../deployment.ts';
import { usageError } from '../errors.ts';
import { alignColumns } from '../format.ts';
import { filterOptions, findJob, namesOneJob, parseFilters } from './arguments.ts';
import { toJobJson } from './list.ts';
import { addChecks, parseJsonOption } from './submit.ts';

const oneOrManyJobs: Arguments = {
  usage: 'NAME [KEY]',
  help: "one job's name and key, or its id. Without a key, all jobs that match the filters",
  min: 1,
  max: 2,
};

const changeOptions = {
  ...filterOptions,
  reason: { type: 'string', value: 'TEXT', help: 'why; the job keeps this text' },
  yes: { type: 'boolean', default: false, help: "don't ask first" },
  ...actionOptions,
} as const;

type ChangeOptions = OptionValues<typeof changeOptions>;

export const jobsRetry = defineCommand({
  arguments: oneOrManyJobs,
  options: {
    from: {
      type: 'string',
      value: 'STEP',
      help: 'forget this step or wait of one job and all after it, so that they run again',
    },
    input: { type: 'string', value: 'JSON', help: 'a corrected input for one job, or @FILE' },
    force: {
      type: 'boolean',
      default: false,
      help: 'retry one job although it is running, is a cancelled child, or has a saved error',
    },
    ...changeOptions,
    status: { type: 'string', value: 'STATUS', help: 'failed (the default), or retrying' },
  },
  notes: `A failed job keeps its saved steps and its notifications. If a step's work was undone, or a bug has saved
a wrong value in it, pass --from. That repeats the later steps too, so first undo what is left of them.
With --from, --input, or --force for a cancelled child, it says what the job repeats and keeps, and asks.
A job that waits for its next attempt starts it now.
Without a key, it counts the jobs by their error, asks, and retries each group in order. It leaves out
expected failures unless --error names them. The exit code is 1 if it had to leave out other jobs.`,
  examples: [
    'invoice inv-7',
    'invoice --error TypeError --since 2h',
    'sync-crm --status retrying --yes',
    'purchase order-1 --from charge',
  ] as const,
  async run(shell, options, args) {
    const { input, reason, force, from, status = 'failed', 'dry-run': dryRun } = options;
    checkSelection(args, options, ['from', 'input', 'force']);
    if (!['failed', 'retrying', 'waiting'].includes(status))
      throw usageError(`--status must be failed or retrying, got "${status}"`);
    if (!namesOneJob(args)) return changeMany(shell, 'retry', args, options);

    const connected = await connect(shell, options);
    const deployment = input === undefined ? connected : await addChecks(connected);
    const job = await findJob(deployment.source, args);
    const newInput = input === undefined ? undefined : parseJsonOption(shell, '--input', input);
    const action: JobAction = {
      kind: 'retry',
      job: { id: job.id },
      force,
      from,
      reason,
      input: newInput,
    };
    if (needsPreview(job, action) && !options.yes && !dryRun) {
      const preview = await runJobAction(deployment, job, action, true);
      if (preview === 'failed' || !(await confirm(deployment, 'Retry it?'))) return 'failed';
    }
    return runJobAction(deployment, job, action, dryRun);
  },
});

/**
 * These retries can surprise the operator: `--from` also repeats the steps of parallel branches, `--input` keeps the
 * approval of the old input, and a cancelled child keeps a charge that its consumer has refunded.
 */
function needsPreview(job: JobRow, { from, input, force }: ActionOf<'retry' | 'cancel'>): boolean {
  return (
    from !== undefined || input !== undefined || (force === true && job.status === 'cancelled')
  );
}

export const jobsCancel = defineCommand({
  arguments: oneOrManyJobs,
  options: {
    force: {
      type: 'boolean',
      default: false,
      help: 'cancel one running job without waiting for its worker',
    },
    ...changeOptions,
  },
  notes: `A running job is asked to stop. A failed job can be cancelled too, so that no retry runs it.
A cancel is final, except for a child. To stop jobs only for now, use "queues pause".
A consumer may undo a cancelled job's work, so let it finish before you undo anything by hand.
Without a key, it needs a filter, counts the jobs and asks. The exit code is 1 if some are left.`,
  examples: ['invoice inv-7 --reason "ordered twice"', 'payout --group seller-7'] as const,
  async run(shell, options, args) {
    const { force, reason } = options;
    checkSelection(args, options, ['force']);
    if (!namesOneJob(args) && !hasFilter(options))
      throw usageError('pass a KEY, or a filter such as --status waiting');
    if (!namesOneJob(args)) return changeMany(shell, 'cancel', args, options);

    const deployment = await connect(shell, options);
    const job = await findJob(deployment.source, args);
    const action = { kind: 'cancel', job: { id: job.id }, force, reason } as const;
    return runJobAction(deployment, job, action, options['dry-run']);
  },
});

const hasFilter = (options: object) => Object.keys(filterOptions).some((flag) => flag in options);

function checkSelection(
  args: readonly string[],
  options: Readonly<Record<string, unknown>>,
  flagsForOneJob: readonly string[],
): void {
  if (namesOneJob(args) && hasFilter(options)) throw usageError('pass either a KEY or filters');
  const flag = flagsForOneJob.find((each) => (options[each] ?? false) !== false);
  if (flag && !namesOneJob(args)) throw usageError(`--${flag} is for one job, so pass its KEY`);
}

async function changeMany(
  shell: Shell,
  kind: BulkAction['kind'],
  [name = '']: readonly string[],
  options: ChangeOptions,
): Promise<CommandResult> {
  const { reason, 'dry-run': dryRun } = options;
  checkReason(reason);
  const deployment = await connect(shell, options);
  const { source, printResult } = deployment;
  const filters = await parseFilters(source, name, options);
  const preview = await previewBulkAction(withReadProgress(shell, source), { kind, filters });
  const { jobs, errors } = preview;
  const effects = preview.effects.map(formatText);
  const summary = [`${name}: ${formatCount(jobs.length, 'job')} to ${kind}`, ...effects];
  if (dryRun || jobs.length === 0) {
    const result = { name, selected: jobs.length, errors, done: 0, left: preview.left };
    printResult(
      { ...result, message: effects.join(' '), dryRun },
      jobs.length > 0 ? summary : effects,
    );
    return preview.left === 0 ? 'succeeded' : 'failed';
  }
  for (const line of summary) shell.log(line);
  if (!options.yes && !(await confirm(deployment, preview.title))) return 'failed';

  const outcome = await applyBulkAction(source, { kind, jobs, reason }, (done) =>
    shell.progress.setDetail(() => `${formatNumber(done)} of ${formatCount(jobs.length, 'job')}`),
  );
  const { done } = outcome;
  const left = preview.left + jobs.length - done;
  const message = formatText(outcome.message);
  const refused = outcome.left.map(({ job, why }) => toJobJson({ ...job, activity: why }));
  printResult({ name, selected: jobs.length, errors, done, left, refused, message, dryRun }, [
    message,
    ...alignColumns(refused.map(({ key, message }) => [`  ${key}`, message])),
  ]);
  return left === 0 ? 'succeeded' : 'failed';
}

async function confirm({ ask, log }: Deployment, question: string): Promise<boolean> {
  if (/^y(es)?$/i.test((await ask?.(`${question} [y/N] `)) ?? '')) return true;
  log(ask ? 'Nothing has changed.' : 'Nothing has changed yet. To confirm, add --yes');
  return false;
}
