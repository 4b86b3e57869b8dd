import { reindexJobs } from '../../jobs/maintenance/reindex.ts';
import { formatCount, formatNumber } from '../operations/format.ts';
import { defineCommand } from './command.ts';
import { actionOptions, connect, withReadProgress } from './deployment.ts';

export const reindex = defineCommand({
  options: { ...actionOptions },
  notes: `Run it after you have changed a retention, or restored rows of the jobs table. It scans that table once.
Finished jobs past their deployed retention, except unexpected failures, are then deleted. This can't be undone.
The exit code is 1 if a row is malformed, or if two jobs run in one group or have the same slot.`,
  examples: ['--stack shop --dry-run'] as const,
  async run(shell, options) {
    const dryRun = options['dry-run'];
    const deployment = await connect(shell, options);
    const report = await reindexJobs(withReadProgress(shell, deployment.source).backend, {
      dryRun,
    });
    const { jobs, updatedJobs, repairedGroupsAndLimits, problems } = report;
    deployment.printResult({ ...report, dryRun }, [
      `${dryRun ? 'would update' : 'updated'} the index keys or the expiry of ${formatNumber(updatedJobs)} of ${formatCount(jobs, 'job')}`,
      `${dryRun ? 'would repair' : 'repaired'} ${formatCount(repairedGroupsAndLimits, 'group or limit', 'groups or limits')}`,
      ...problems,
    ]);
    return problems.length === 0 ? 'succeeded' : 'failed';
  },
});
