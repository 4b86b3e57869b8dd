import type { Mutant } from './mutants.ts';

const compareJobs = 'jobs/debounce/compare-jobs.ts';
const checkTurn = 'jobs/debounce/check-turn.ts';

/** Holds for every row, whether it exists or not. */
const always = "{ kind: 'absent', field: 'unused', guard: 'always' }";

/** The mutants of debounce.test.ts. */
export const debounceMutants: readonly Mutant[] = [
  {
    rule: 'a job is superseded only if it is unchanged',
    test: 'finishes its run if a worker claims it just before it is superseded',
    edits: [
      [
        'jobs/engine/job-writes.ts',
        'const when = [...unchangedConditions(job), ',
        'const when = [...(change.set.supersededBy ? [] : unchangedConditions(job)), ',
      ],
    ],
  },
  {
    rule: 'a claim requires that the job is still queued',
    test: 'does not run if it is superseded just before a worker claims it',
    edits: [
      ['jobs/handler/claim.ts', "statusIs('queued'),", ''],
      // The job keeps its input, so that its wrongful attempt can finish.
      ['jobs/transitions.ts', 'input: undefined,', ''],
    ],
  },
  {
    rule: 'a comparison requires that the debounce row still names the same job',
    test: 'loses to a higher version that is compared at the same time',
    edits: [[compareJobs, 'newestRankIs(row.rank)', always]],
  },
  {
    rule: 'the first comparison of a key requires that there is no debounce row',
    test: 'loses to a higher version that creates the debounce row at the same time',
    edits: [[compareJobs, 'rank }, rowIsAbsent)', `rank }, ${always})`]],
  },
  {
    rule: 'a job below the lowest rank gives way, even if it was given a turn',
    test: 'does not use a turn that it was given if a newer job is ahead of it in its group',
    edits: [[checkTurn, 'return giveWay(engine, job, row);\n  // If', "return 'claim';\n  // If"]],
  },
  {
    rule: 'the lowest rank of a key never falls',
    test: 'cannot be retried after a newer job, even if a slow worker records the start of an older one',
    edits: [[checkTurn, "{ kind: 'at-most', ...isNotOvertaken }", always]],
  },
];
