import type { Mutants } from '../mutants.ts';

const state = 'lib/jobs/schedules/schedule-state.ts';
const manager = 'lib/jobs/schedules/manage-schedules.ts';
const row = 'lib/jobs/schedules/dynamic-row.ts';
const runs = 'lib/jobs/schedules/submit-scheduled-runs.ts';

/** Deliberate bugs in dynamic schedules, which the scenario in this folder must catch. */
export const scheduleMutants: Mutants = {
  // A run is submitted although its schedule has been replaced or removed since it was read.
  'run-ignores-change': [{ file: state, find: 'isUnchanged(saved), ', replace: '' }],

  // Two invocations can handle the same run.
  'run-ignores-position': [
    { file: state, find: ', isAtPosition(saved.handledUntil)', replace: '' },
  ],

  // A delayed copy of a call undoes a newer call.
  'unfenced-schedule-call': [{ file: row, find: 'when: [isUnchanged(row)]', replace: 'when: []' }],

  // Saving the same times again loses the runs that are overdue.
  'same-times-start-again': [
    { file: manager, find: 'hasSameTimes ? old.startsAt : ', replace: '' },
  ],

  // New times catch up on runs from before the save.
  'new-times-catch-up': [
    { file: manager, find: 'hasSameTimes ? old.startsAt', replace: 'old ? old.startsAt' },
  ],

  // New times drop the overdue runs of the old times without a report.
  'replaced-runs-vanish': [{ file: manager, find: 'replaced.length > 0 &&', replace: 'false &&' }],

  // A schedule that is created again doesn't wait for its unfinished job.
  'removal-forgets-last-run': [
    { file: row, find: "...['skippedRuns', ", replace: "...['lastRunTime', 'skippedRuns', " },
  ],

  // Runs that an outage has made a schedule miss are reported as overlapping.
  'missed-reported-as-overlap': [
    { file: runs, find: "reason: 'missed'", replace: "reason: 'overlap'" },
  ],

  // A list of fixed times runs twice in the hour that a clock change repeats.
  'fixed-times-follow-wall-clock': [
    {
      file: 'lib/jobs/schedules/cron.ts',
      find: "fixedTimeRule: 'no-wildcard'",
      replace: "fixedTimeRule: 'single-value'",
    },
  ],

  // An erasure leaves the tenant's schedules.
  'erasure-keeps-schedules': [
    {
      file: 'lib/jobs/tenants/visit.ts',
      find: 'schedule?.tenant === run.tenant',
      replace: 'false',
    },
  ],
};
