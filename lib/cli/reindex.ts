import { reindexJobs } from '../jobs/maintenance/reindex.ts';
import { formatCount, formatNumber } from '../operations/format.ts';
import { defineCommand, dryRunOption } from './command.ts';
import { connect, deploymentOptions } from './deployment.ts';
import { withReadProgress } from './read-progress.ts';

export const reindex = defineCommand({
  options: { 'dry-run': dryRunOption, ...deploymentOptions },
  notes: `Run it after you have changed a retention, or restored rows of the jobs table. It scans that table once.
Ended jobs that are older than their deployed retention are then deleted, which can't be undone.
The exit code is 1 if a row is malformed, or if two jobs have the same turn or slot.`,
  async run(shell, options) {
    const dryRun = options['dry-run'];
    const deployment = await connect(shell, options);
    const report = await reindexJobs(withReadProgress(deployment), { dryRun });
    const { jobs, updatedJobs, repairedLines, problems } = report;
    deployment.printResult({ ...report, dryRun }, [
      `${dryRun ? 'would update' : 'updated'} the index keys or the expiry of ${formatNumber(updatedJobs)} of ${formatCount(jobs, 'job')}`,
      `${dryRun ? 'would repair' : 'repaired'} ${formatCount(repairedLines, 'line')} of groups and limits`,
      ...problems,
    ]);
    return problems.length === 0 ? 'succeeded' : 'failed';
  },
});
