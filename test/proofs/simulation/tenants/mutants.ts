import type { Mutants } from '../mutants.ts';

const visit = 'lib/jobs/tenants/visit.ts';
const worker = 'lib/jobs/tenants/tenant-worker.ts';
const retention = 'lib/jobs/maintenance/retention.ts';

/** Deliberate bugs in closing and erasing a tenant, which the scenario in this folder must catch. */
export const tenantMutants: Mutants = {
  // A worker runs a job without reading its tenant's row.
  'worker-ignores-tenant': [
    {
      file: 'lib/jobs/handler/run-job.ts',
      find: 'await findClosure(attempt)',
      replace: 'undefined',
    },
  ],

  // A submission doesn't read its tenant's row.
  'submission-ignores-tenant': [
    {
      file: 'lib/jobs/submit/submit.ts',
      find: 'await requireOpenTenants(engine.store, [request]);',
      replace: '',
    },
  ],

  // The relay can overwrite the due time of a job that an erasure has just marked.
  'mark-keeps-version': [{ file: visit, find: ', add: { version: 1 }', replace: '' }],

  // A mark relies on the due time that it has read, although the relay may have removed that time since.
  'mark-keeps-due-time': [
    { file: visit, find: '{ ...findDueAfterChange(marked, now), ttl: undefined }', replace: '{}' },
  ],

  // An erasure leaves the errors of the tenant's jobs.
  'erasure-keeps-history': [
    { file: retention, find: "job.closure === 'erase' && job.generation > 0", replace: 'false' },
  ],

  // An erasure leaves the tenant's debounce rows.
  'erasure-keeps-debounce-row': [
    { file: retention, find: '!isRanked(job) || job.supersededBy', replace: 'true' },
  ],

  // All tenants share the one row of a debounce key.
  'tenants-share-debounce-row': [
    {
      file: 'lib/jobs/debounce/find-row.ts',
      find: 'job.tenant === undefined || owner === job.tenant',
      replace: 'true',
    },
  ],

  // Closing ends after one pass, although a job is still running.
  'closing-ignores-active-jobs': [
    { file: worker, find: ' && pass.active === 0 && isLateEnough', replace: '' },
  ],

  // An erasure ends with its first empty pass, although the index may hide jobs.
  'erasure-trusts-index': [
    {
      file: worker,
      find: ' && pass.startedAt >= addDuration(row.action.startedAt, shortestErasure)',
      replace: '',
    },
  ],

  // A child doesn't inherit its parent's tenant.
  'child-without-tenant': [
    {
      file: 'lib/jobs/children/child-drafts.ts',
      find: 'each.tenant ?? inherited',
      replace: 'each.tenant',
    },
  ],

  // `jobs.cancelGroup` begins with the job that holds the group's lock.
  'group-cancelled-from-front': [
    {
      file: 'lib/jobs/client/cancel-group.ts',
      find: 'return ids;',
      replace: 'return ids.reverse();',
    },
  ],
};
