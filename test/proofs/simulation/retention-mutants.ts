import type { Mutants } from './mutants.ts';

const retention = 'lib/jobs/maintenance/retention.ts';

/** Deliberate bugs in the expiry and deletion of jobs. */
export const retentionMutants: Mutants = {
  // A job expires although an operator has just retried it.
  'expiry-ignores-retry': [
    {
      file: retention,
      find: 'buildUpdate(job, fields, when)',
      replace: 'buildUpdate(job, fields, [])',
    },
  ],

  // A failed job expires although a notification has just arrived.
  'expiry-ignores-notification': [
    { file: retention, find: ', noNewNotification(job)]', replace: ']' },
  ],

  // A job expires while its event waits for the topic.
  'expiry-ignores-unpublished-event': [
    {
      file: 'lib/jobs/row/due.ts',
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
