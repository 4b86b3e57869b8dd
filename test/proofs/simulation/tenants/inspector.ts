// The checks of the scenario `tenants` that need to know its jobs. They come on top of those that hold for any config.

import { createJobId } from '../../../../lib/core/stored/job-keys.ts';
import { tables, tenantJobName } from '../../../../lib/core/stored/names.ts';
import { getStatus, type JobRow } from '../../../../lib/jobs/row/job-row.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import type { Inspector } from '../../../../lib/local/simulation/plan.ts';
import { readLocalJobs } from '../../../../lib/local/start-local.ts';
import { findStatusChange, hadIndexLag, isEmptyChild } from '../checkers/check-tenants.ts';
import { type Checker, findWrittenJobs, readJob } from '../checkers/checker.ts';
import { createRunChecker } from '../checkers/run-checker.ts';
import { bystander } from './jobs.ts';

/** The cases that this file counts. A long run must reach each of them. */
export const scenarioCases = [
  'orders-run-in-order',
  'orders-cancelled-with-group',
  'bystander-jobs',
  'keys-used-again',
  'large-inputs-stored',
  'files-stored',
  'errors-stored',
  'searches-for-data',
] as const;

type Count = (name: (typeof scenarioCases)[number]) => void;

/** The reason that the scenario passes to `jobs.cancelGroup`. */
export const groupReason = 'the order was withdrawn';

export function inspectTenants(parts: LocalParts, countAny: (name: string) => void): Inspector {
  const count: Count = (name) => countAny(`tenants ${name}`);
  const general = createRunChecker(parts, countAny);
  const checkers = [createOrderChecker(parts, count), createBystanderChecker(parts, count)];
  const searches: Promise<string | undefined>[] = [];
  return {
    ...general,
    checkEffect(effect) {
      const change = findStatusChange(effect);
      if (change?.after === 'erasing') countData(parts, change.tenant, count);
      if (change?.after === 'erased') searches.push(findData(parts, change.tenant, count));
      const own = checkers.map((checker) => checker.checkEffect?.(effect));
      return general.checkEffect(effect) ?? own.find(Boolean);
    },
    checkEnd: async (hasWaitedForSweep) =>
      [
        ...(await Promise.all(searches)),
        findUnfinishedAction(parts),
        ...checkers.map((checker) => checker.checkEnd?.()),
      ].find(Boolean) ?? general.checkEnd(hasWaitedForSweep),
  };
}

/** Checks that an order's code starts only if the order before it in its list has succeeded. */
function createOrderChecker(parts: LocalParts, count: Count): Checker {
  const incarnationsById = new Map<string, string>();
  const reopened = new Set<string | undefined>();

  function record(job: JobRow, actor: string): void {
    const { id, incarnation } = job;
    if (actor === 'outside' && isWithdrawn(job)) count('orders-cancelled-with-group');
    if ((incarnationsById.get(id) ?? incarnation) !== incarnation) count('keys-used-again');
    incarnationsById.set(id, incarnation);
  }

  function checkStart({ id, key, tenant }: JobRow): string | undefined {
    if (key.endsWith('/0')) return undefined;
    const previousKey = key.replace(/\d+$/, (index) => String(Number(index) - 1));
    const previous = readJob(parts, createJobId('order', previousKey));
    if (previous?.status === 'succeeded') return void count('orders-run-in-order');
    // A job that the index hides throughout `close` does run once its tenant has been reopened.
    if (reopened.has(tenant) && hadIndexLag(parts)) return undefined;
    return `job ${id} started although the order before it is ${previous?.status ?? 'missing'}`;
  }

  return {
    checkEffect(effect) {
      const change = findStatusChange(effect);
      if (change?.after === 'open') reopened.add(change.tenant);
      for (const job of findWrittenJobs(effect)) record(job, effect.actor);
      const job = effect.kind === 'code-started' ? readJob(parts, effect.attempt.id) : undefined;
      return job?.name === 'order' ? checkStart(job) : undefined;
    },
  };
}

const isWithdrawn = (job: JobRow): boolean =>
  job.cancelReason === groupReason || JSON.stringify(job.events).includes(groupReason);

/** Checks that the jobs of the tenant that stays open, and those without a tenant, are neither cancelled nor deleted. */
function createBystanderChecker(parts: LocalParts, count: Count): Checker {
  const ids = new Set<JobRow['id']>();

  function checkJob(id: JobRow['id']): string | undefined {
    count('bystander-jobs');
    const job = readJob(parts, id);
    if (job === undefined || job.erasedAt !== undefined) return `job ${id} was erased`;
    if (getStatus(job) !== 'cancelled' || isWithdrawn(job)) return undefined;
    return `job ${id} was cancelled, although its tenant has never been closed`;
  }

  return {
    checkEffect(effect): undefined {
      for (const job of findWrittenJobs(effect))
        if ((job.tenant ?? bystander) === bystander && !isEmptyChild(job)) ids.add(job.id);
    },
    checkEnd: () => [...ids].map(checkJob).find(Boolean),
  };
}

/** No fault of a plan may keep an action from succeeding in the end. */
function findUnfinishedAction(parts: LocalParts): string | undefined {
  const actions = readLocalJobs(parts).filter(({ name }) => name === tenantJobName);
  const job = actions.find(({ status }) => status === 'failed');
  return job && `job ${job.id} has failed: ${job.failure?.code}: ${job.failure?.message}`;
}

/** Counts what an erasure has to delete, to show that the search for it afterwards means something. */
function countData(parts: LocalParts, tenant: string, count: Count): void {
  for (const job of readLocalJobs(parts).filter((each) => each.tenant === tenant)) {
    if (job.inputKey !== undefined) count('large-inputs-stored');
    if (job.result !== undefined) count('files-stored');
  }
  for (const row of parts.store.rawRows(tables.messages))
    if (JSON.stringify(row).includes(tenant)) count('errors-stored');
}

/** Searches both tables and all objects, as they are now, for a tenant's id. Only the tenant's actions may keep it. */
async function findData({ store, bucket }: LocalParts, tenant: string, count: Count) {
  count('searches-for-data');
  const row = [tables.jobs, tables.messages]
    .flatMap((table) => store.rawRows(table))
    .map((each) => JSON.stringify(each))
    .find((json) => json.includes(tenant) && !json.includes(tenantJobName));
  if (row !== undefined) return `tenant ${tenant} was erased, but this row had its data: ${row}`;

  const keys = bucket.keys('');
  const contents = await Promise.all(keys.map((key) => Array.fromAsync(bucket.open(key))));
  const key = keys.find((_, index) => Buffer.concat(contents[index] ?? []).includes(tenant));
  return key && `tenant ${tenant} was erased, but the object ${key} had its data`;
}
