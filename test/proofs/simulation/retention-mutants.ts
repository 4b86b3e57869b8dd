import type { Mutants } from './mutants.ts';

const retention = 'lib/jobs/maintenance/retention.ts';

/** Deliberate bugs in the expiry and deletion of jobs. */
export const retentionMutants: Mutants = {
  // A job expires although an operator has just retried it.
  'expiry-ignores-retry': [
    {
      file: retention,
      find: 'buildUpdate(job, fields, unchangedConditions(job))',
      replace: 'buildUpdate(job, fields, [])',
    },
  ],

  // A job that a bug has failed expires before an operator has seen it.
  'unexpected-failure-expires': [
    { file: 'lib/jobs/engine/due.ts', find: ' || awaitsOperator(job)', replace: '' },
  ],

  // A job expires while its event waits for the topic.
  'expiry-ignores-unpublished-event': [
    {
      file: 'lib/jobs/engine/due.ts',
      find: 'if (job.published < job.lastEvent)',
      replace: 'if (false)',
    },
  ],

  // The row goes, and the result stays.
  'deletion-leaves-result': [
    { file: retention, find: 'yield* listNeededKeys(job)', replace: 'yield* []' },
  ],

  // A repeated request deletes the key's next job.
  'unfenced-deletion': [
    {
      file: retention,
      find: 'const when = unchangedConditions(job);',
      replace: 'const when = [];',
    },
  ],
};
