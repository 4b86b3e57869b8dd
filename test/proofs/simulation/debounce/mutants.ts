import type { Mutants } from '../mutants.ts';

const compareJobs = 'lib/jobs/debounce/compare-jobs.ts';
const checkTurn = 'lib/jobs/debounce/check-turn.ts';
const transitions = 'lib/jobs/transitions.ts';

/** Deliberate bugs in debouncing, which the scenario in this folder must catch. */
export const debounceMutants: Mutants = {
  // A comparison replaces the newest job in the debounce row, although another comparison was faster.
  'unguarded-debounce-row': [
    { file: 'lib/jobs/debounce/debounce-row.ts', find: 'when: [condition]', replace: 'when: []' },
  ],

  // The job that was submitted last wins, whatever its version is.
  'debounce-ignores-version': [{ file: compareJobs, find: 'a.version - b.version', replace: '0' }],

  // Between equal versions, the earlier submission wins.
  'earlier-submission-wins': [
    { file: compareJobs, find: 'a.position - b.position', replace: 'b.position - a.position' },
  ],

  // A delayed submission loses by its position, although the key's last run began before it was written.
  'delayed-submission-lost': [
    { file: compareJobs, find: 'return isPast(newest) ?', replace: 'return false ?' },
  ],

  // A job that has started can still be superseded.
  'started-job-superseded': [
    {
      file: compareJobs,
      find: 'const pending = asPending(newest);',
      replace:
        "const pending = ['waiting', 'queued', 'running'].includes(newest?.status) ? newest : undefined;",
    },
  ],

  // A job is queued before it has been compared.
  'uncompared-job-queued': [{ file: transitions, find: ' || awaitsComparison(job)', replace: '' }],

  // A worker doesn't record in the debounce row that its job starts.
  'lowest-rank-never-raised': [
    { file: checkTurn, find: 'rank === row.lowestRank', replace: 'true' },
  ],

  // A failed job that is retried runs after a newer job.
  'retry-ignores-lowest-rank': [
    {
      file: checkTurn,
      find: 'rank >= row.lowestRank ? recordStart(engine, job, row)',
      replace: "true ? 'claim'",
    },
  ],

  // A worker gives way to the debounce row's newest job, even if that is its own job.
  'newest-job-gives-way': [
    { file: checkTurn, find: 'rank < row.lowestRank', replace: 'rank <= row.lowestRank' },
  ],

  // A superseded job keeps its input.
  'superseded-job-keeps-input': [{ file: transitions, find: 'input: undefined,', replace: '' }],

  // The cleanup function leaves the large input of a superseded job in S3.
  'superseded-input-stays-in-s3': [
    { file: 'lib/jobs/maintenance/sweeper.ts', find: ' || job.supersededBy', replace: '' },
  ],

  // An operator's reset leaves the key's version as it is in the comparison.
  'reset-version-still-wins': [
    {
      file: compareJobs,
      find: 'const hasLost = row !== undefined && !replacesNewest(describeUpdate(best), row, newest);',
      replace:
        'const hasLost = row !== undefined && !isNewer(describeUpdate(best), { ...row, version: newest?.debounce.version });',
    },
  ],

  // The expiry of an older job deletes the debounce row.
  'older-job-deletes-debounce-row': [
    {
      file: 'lib/jobs/debounce/debounce-row.ts',
      find: '[newestRankIs(job.debounce.rank)]',
      replace: '[]',
    },
  ],
};
