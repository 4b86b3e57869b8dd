/*
 * The check that keeps a closed tenant's jobs from running. A worker makes it after each claim, because closing a tenant
 * can't cancel all its jobs at the same moment:
 * 1. Job A has failed and blocks its group, in which job B is waiting.
 * 2. The tenant is closed. Closing happens to cancel A first, which passes the group's lock to B.
 * 3. Without this check, B would run although A never has.
 */

import { isFailure } from '../../core/failures/failure.ts';
import type { AttemptState } from '../attempt/attempt.ts';
import type { JobDefinition } from '../definition/job-definition.ts';
import { chooseTenant } from '../definition/tenant-settings.ts';
import { buildUpdate } from '../engine/job-writes.ts';
import { sameOwnerConditions } from '../fencing.ts';
import { buildTenantFields, type Closure, readClosure } from '../row/tenant-row.ts';
import { sendSaveWrite } from '../steps/save-write.ts';

/** Returns `undefined` if the job may run. A job without a tenant costs no request. */
export async function findClosure(attempt: AttemptState): Promise<Closure | undefined> {
  if (attempt.job.tenant === undefined) return undefined;
  return attempt.context.ownRequests.measure(() => readClosure(attempt.backend.store, attempt.job));
}

/**
 * Gives a job its tenant if it was submitted by code that didn't have the setting `tenant` yet, and then checks that
 * tenant as {@link findClosure} does.
 */
export async function assignTenant(
  attempt: AttemptState,
  definition: JobDefinition,
  input: unknown,
): Promise<Closure | undefined> {
  const { job, context } = attempt;
  const tenant = job.tenant === undefined ? tryToChooseTenant(definition, input) : undefined;
  if (tenant === undefined) return undefined;
  const write = buildUpdate(job, buildTenantFields(job.id, tenant), sameOwnerConditions(job));
  await context.ownRequests.measure(() =>
    attempt.sendInTurn(() => sendSaveWrite(attempt, write, 'step')),
  );
  return findClosure(attempt);
}

/** An old input may not have a tenant. Such a job was accepted and must still run, and the next erasure names it. */
function tryToChooseTenant({ tenant }: JobDefinition, input: unknown): string | undefined {
  try {
    return chooseTenant(tenant, input);
  } catch (error) {
    if (isFailure(error, 'tenant-invalid')) return undefined;
    throw error;
  }
}
