/*
 * Finds the tenant of an *unassigned* job, which is a job that should have a tenant but was stored without one, because
 * the setting `tenant` was added later. `lanekeeper reindex` gives such jobs their tenants, and an erasure refuses to
 * succeed while there are any (tenants/unassigned-jobs.ts).
 */

import { fatal } from '../../core/failures/failure.ts';
import type { Backend } from '../../core/ports/backend.ts';
import type { Store, StoreWrite } from '../../core/ports/store.ts';
import { tenantJobName } from '../../core/stored/names.ts';
import { formatIssues, runSchema } from '../../core/values/schema.ts';
import type { JobDefinition } from '../definition/job-definition.ts';
import { chooseTenant } from '../definition/tenant-settings.ts';
import { buildUpdate } from '../engine/job-writes.ts';
import { readWellFormedJob } from '../engine/malformed-rows.ts';
import { readStoredInput } from '../engine/stored-input.ts';
import { incarnationIs } from '../fencing.ts';
import type { JobRow } from '../row/job-row.ts';
import { buildTenantFields } from '../row/tenant-row.ts';

/**
 * Returns the job from which an unassigned job gets its tenant, which is the job itself or one of its ancestors. It
 * returns `undefined` for any other job, and if the input that would tell the tenant is gone.
 *
 * @param hasSetting - says whether the jobs with this name have the setting `tenant`
 */
export async function findTenantSource(
  store: Store,
  job: JobRow,
  hasSetting: (jobName: string) => boolean,
): Promise<JobRow | undefined> {
  if (job.tenant !== undefined || job.name === tenantJobName) return undefined;
  if (hasSetting(job.name)) return (job.input ?? job.inputKey) === undefined ? undefined : job;
  const parent = job.parent && (await readWellFormedJob(store, job.parent.id));
  if (parent === undefined || parent.incarnation !== job.parent?.incarnation) return undefined;
  return parent.tenant === undefined ? findTenantSource(store, parent, hasSetting) : parent;
}

/**
 * Builds the write that gives an unassigned job its tenant. It returns `undefined` for any other job.
 *
 * @param definitions - the jobs that have the setting `tenant`, by their names
 * @throws Failure `tenant-invalid` if the tenant can't be computed from the input
 */
export async function buildTenantAssignment(
  { store, bucket }: Pick<Backend, 'store' | 'bucket'>,
  definitions: ReadonlyMap<string, JobDefinition>,
  job: JobRow,
): Promise<StoreWrite | undefined> {
  const source = await findTenantSource(store, job, (name) => definitions.has(name));
  if (source === undefined) return undefined;
  const tenant =
    source.tenant ??
    (await computeTenant(
      definitions.get(source.name) as JobDefinition,
      await readStoredInput(bucket, source),
    ));
  // The write leaves the version alone, so that it doesn't disturb a worker, and holds whatever state the job is in.
  const isUnassigned = { kind: 'absent', field: 'tenant', guard: 'no-tenant' } as const;
  const when = [incarnationIs(job.incarnation), isUnassigned];
  return buildUpdate(job, buildTenantFields(job.id, tenant), when);
}

async function computeTenant(
  definition: JobDefinition,
  input: unknown,
): Promise<string | undefined> {
  const checked = await runSchema(definition.input, input).catch((cause: unknown) => {
    throw fatal('tenant-invalid', `its schema threw ${String(cause)}`, { cause });
  });
  if (checked.issues === undefined) return chooseTenant(definition.tenant, checked.value);
  throw fatal(
    'tenant-invalid',
    `its input doesn't match the schema: ${formatIssues(checked.issues)}`,
  );
}
