import { type ReindexReport, reindexJobs } from '../../jobs/maintenance/reindex.ts';
import { formatCount, formatNumber } from '../operations/format.ts';
import { code, listPresent, say, type Text } from '../operations/text.ts';
import { type CommandResult, defineCommand, type Shell } from './command.ts';
import { confirm, riskyActionOptions } from './confirm.ts';
import { connect, withReadProgress } from './deployment.ts';
import { formatDryRun } from './format.ts';

export const reindex = defineCommand({
  options: riskyActionOptions,
  notes: `Run this command in two situations:
- You have set or lowered a job's "retention", and deployed that.
  The command applies the new value to the jobs that had already finished.
- You have restored rows of the jobs table from a backup. The command gives the
  restored jobs their places in their groups and limits again.

Finished jobs that are older than their retention are deleted afterwards, and
you can't undo that. A job that has failed because of a bug or an outage is
kept. One that your code has failed on purpose with permanent() is deleted too,
unless it blocks its group or its parent still needs it.

The command scans the whole jobs table to show what it will change, asks, and
then scans the table again to make the changes. With --yes, it scans only once.

The exit code is 1 if it finds a problem that you must resolve, such as a
malformed row, or two jobs that both count as the first job of one group.`,
  examples: ['--stack shop --dry-run'] as const,
  async run(shell, options) {
    const { source } = await connect(shell, options);
    const scan = (dryRun: boolean) =>
      reindexJobs(withReadProgress(shell, source).backend, { dryRun });
    // A preview costs a scan of the whole table, so we leave it out if nobody will be asked.
    if (options.yes && !options['dry-run']) return printReport(shell, await scan(false));

    const preview = await scan(true);
    if (options['dry-run']) {
      const lines = formatDryRun(['reindex'], listEffects(preview), shell.columns);
      shell.printResult({ ...preview, dryRun: true }, lines);
      return toCommandResult(preview);
    }
    if (!hasChanges(preview)) return printReport(shell, preview);

    const effects = listEffects(preview);
    const question = `Reindex the jobs of ${source.name}?`;
    if (!(await confirm(shell, { heading: 'reindex:', effects, question }, options)))
      return 'failed';
    return printReport(shell, await scan(false));
  },
});

function hasChanges({ updatedJobs, repairedGroupsAndLimits }: ReindexReport): boolean {
  return updatedJobs + repairedGroupsAndLimits > 0;
}

function listEffects(report: ReindexReport): readonly Text[] {
  const { jobs, updatedJobs, expiredJobs, repairedGroupsAndLimits: repaired, problems } = report;
  return listPresent(
    expiredJobs > 0 &&
      say`This causes the permanent deletion of ${formatCount(expiredJobs, 'finished job')} whose ${code('retention')} time is already over.`,
    ...problems.map((problem) => say`You must resolve this problem yourself: ${problem}`),
    updatedJobs > 0 &&
      say`This updates ${formatNumber(updatedJobs)} of ${formatCount(jobs, 'job')}. An update corrects a job's expiry time, or its entry in one of the jobs table's DynamoDB indexes.`,
    repaired > 0 &&
      say`This repairs ${formatCount(repaired, 'group or concurrency limit', 'groups or concurrency limits')}, where jobs could otherwise get stuck or start too early.`,
    !hasChanges(report) && say`${describeNoChanges(report)}`,
  );
}

function printReport({ printResult }: Shell, report: ReindexReport): CommandResult {
  const { jobs, updatedJobs, repairedGroupsAndLimits: repaired, problems } = report;
  const changes = [
    `updated the index keys or the expiry of ${formatNumber(updatedJobs)} of ${formatCount(jobs, 'job')}`,
    `repaired ${formatCount(repaired, 'group or limit', 'groups or limits')}`,
  ];
  const lines = hasChanges(report) ? changes : [describeNoChanges(report)];
  printResult({ ...report, dryRun: false }, [...lines, ...problems]);
  return toCommandResult(report);
}

function describeNoChanges({ jobs }: ReindexReport): string {
  return `Checked ${formatCount(jobs, 'job')}, and found nothing to change.`;
}

function toCommandResult({ problems }: ReindexReport): CommandResult {
  return problems.length === 0 ? 'succeeded' : 'failed';
}
