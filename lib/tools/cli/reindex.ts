import type { Job } from '../../jobs/job.ts';
import { type ReindexReport, reindexJobs } from '../../jobs/maintenance/reindex.ts';
import { loadProjectConfig } from '../dev/load-config.ts';
import { hasTenants } from '../operations/catalog.ts';
import { formatCount, formatError, formatNumber } from '../operations/format.ts';
import { requireSameTenantJobs } from '../operations/jobs/checks.ts';
import { code, listPresent, say, type Text } from '../operations/text.ts';
import { type CommandResult, defineCommand, type Shell } from './command.ts';
import { confirm, riskyActionOptions } from './confirm.ts';
import { connect, type Deployment, withReadProgress } from './deployment.ts';
import { formatDryRun } from './format.ts';

export const reindex = defineCommand({
  options: riskyActionOptions,
  notes: `Run this command in three situations:
- You have set or lowered a job's "retention", and deployed that.
  The command applies the new value to the jobs that had already finished.
- You have restored rows of the jobs table from a backup. The command gives the
  restored jobs their places in their groups and limits again.
- You have added "tenant" to a job, and deployed that. The command loads your
  config, and gives the jobs and schedules that were stored before then their
  tenants.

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
    const deployment = await connect(shell, options);
    const { source } = deployment;
    const { jobs, problems } = await loadTenantJobs(deployment);
    async function scan(dryRun: boolean): Promise<ReindexReport> {
      const report = await reindexJobs(withReadProgress(shell, source).backend, { dryRun, jobs });
      return { ...report, problems: [...problems, ...report.problems] };
    }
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

/** An unusable config is only a problem, because the other repairs must also work in the emergency of a restore. */
async function loadTenantJobs(
  deployment: Deployment,
): Promise<{ readonly jobs: readonly Job[]; readonly problems: readonly string[] }> {
  if (!hasTenants(deployment.source.catalog)) return { jobs: [], problems: [] };
  try {
    const { jobs = [] } = await loadProjectConfig(deployment);
    requireSameTenantJobs(jobs, deployment.source);
    return { jobs, problems: [] };
  } catch (error) {
    const problem = `no tenants were assigned, because that needs the deployed config. Run this command again in your project's folder, or pass the config with --config FILE. The config could not be used because of ${formatError(error)}`;
    return { jobs: [], problems: [problem] };
  }
}

function hasChanges({
  updatedJobs,
  assignedJobs,
  repairedGroupsAndLimits,
}: ReindexReport): boolean {
  return updatedJobs + assignedJobs + repairedGroupsAndLimits > 0;
}

function listEffects(report: ReindexReport): readonly Text[] {
  const { jobs, updatedJobs, expiredJobs, repairedGroupsAndLimits: repaired, problems } = report;
  return listPresent(
    expiredJobs > 0 &&
      say`This causes the permanent deletion of ${formatCount(expiredJobs, 'finished job')} whose ${code('retention')} time is already over.`,
    ...shortenProblems(problems, 'You must resolve this problem yourself: ').map((line) => [line]),
    ...report.warnings.map((warning) => [`Check this yourself: ${warning}`]),
    report.assignedJobs > 0 &&
      say`This assigns a tenant to ${countAssigned(report)}. Any whose tenant is being erased are then deleted too.`,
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
  if (report.assignedJobs > 0) changes.push(`assigned a tenant to ${countAssigned(report)}`);
  const lines = hasChanges(report) ? changes : [describeNoChanges(report)];
  printResult({ ...report, dryRun: false }, [
    ...lines,
    ...shortenProblems(problems),
    ...report.warnings,
  ]);
  return toCommandResult(report);
}

function countAssigned({ assignedJobs }: ReindexReport): string {
  return formatCount(assignedJobs, 'job or schedule', 'jobs or schedules');
}

const maxSimilarProblems = 5;

/**
 * Keeps the first few problems of each kind, so that thousands of one kind can't hide another. Problems count as one kind
 * if they begin with the same words, apart from job ids.
 */
function shortenProblems(problems: readonly string[], prefix = ''): readonly string[] {
  const getKind = (problem: string) =>
    problem
      .replaceAll(/\S*[0-9a-f]{32}\S*/g, '')
      .split(' ', 4)
      .join(' ');
  return [...Map.groupBy(problems, getKind).values()].flatMap((similar) => {
    const shown = similar.slice(0, maxSimilarProblems).map((problem) => prefix + problem);
    const omitted = similar.length - shown.length;
    if (omitted === 0) return shown;
    return [
      ...shown,
      `This list omits ${formatCount(omitted, 'similar problem')}. Add --json to see all.`,
    ];
  });
}

function describeNoChanges({ jobs }: ReindexReport): string {
  return `Checked ${formatCount(jobs, 'job')}, and found nothing to change.`;
}

function toCommandResult({ problems }: ReindexReport): CommandResult {
  return problems.length === 0 ? 'succeeded' : 'failed';
}
