/*
 * Builds the *drafts*, the rows that are not stored yet, of the jobs that a parent starts. A closed tenant must not stop
 * a list of many tenants' jobs, so its drafts get a `closure` instead of a refusal, and are created as cancelled.
 */

import type { GroupId } from '../../core/ids.ts';
import { tenantJobName } from '../../core/stored/names.ts';
import type { AttemptState } from '../attempt/attempt.ts';
import type { JobRow } from '../row/job-row.ts';
import { readClosures } from '../row/tenant-row.ts';
import type { CheckedRequest } from '../submit/job-request.ts';
import { createDraft } from '../submit/submit.ts';

/** @param isAwaited - whether the parent waits for the jobs, which then inherit its tenant unless they have their own */
export async function createChildDrafts(
  attempt: AttemptState,
  requests: readonly CheckedRequest[],
  isAwaited: boolean,
): Promise<readonly JobRow[]> {
  const { backend, job, context } = attempt;
  const inherited = isAwaited && requests[0]?.name !== tenantJobName ? job.tenant : undefined;
  const withTenants = requests.map((each) => ({ ...each, tenant: each.tenant ?? inherited }));
  const closures = await readClosures(backend.store, withTenants);
  const origin = { trace: context.trace ?? job.trace, scope: attempt };

  async function createDrafts(request: CheckedRequest): Promise<readonly JobRow[]> {
    const closure = closures.get(request.tenant);
    if (closure !== 'erase') return [{ ...(await createDraft(backend, request, origin)), closure }];
    // A nightly list would store an erased tenant's data again every night, and keep its erasure from ever finishing.
    // So we create a job only if the parent needs its outcome, and give that job neither an input nor a tenant.
    if (!isAwaited) return [];
    const { id, name, key } = request;
    const empty = { id, name, key, groupId: id as string as GroupId, json: 'null' };
    const { input: _, ...draft } = await createDraft(backend, empty, origin);
    return [{ ...draft, closure }];
  }
  return (await Promise.all(withTenants.map(createDrafts))).flat();
}
