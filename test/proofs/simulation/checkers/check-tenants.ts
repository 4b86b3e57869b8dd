// The invariants of closing, erasing and reopening a tenant. They hold for any config.

import type { Row } from '../../../../lib/core/ports/store.ts';
import { debounceRowKey } from '../../../../lib/core/stored/debounce-keys.ts';
import { tables, tenantJobName } from '../../../../lib/core/stored/names.ts';
import { tenantRowKey } from '../../../../lib/core/stored/tenant-keys.ts';
import { getDefinition } from '../../../../lib/jobs/definition/job-definition.ts';
import { hasEnded, isActive, type JobRow } from '../../../../lib/jobs/row/job-row.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import type { Effect } from '../../../../lib/local/recorder.ts';
import {
  isDebounceRow,
  isTenantRow,
  toRecordedJob,
} from '../../../../lib/local/simulation/recorded-writes.ts';
import { readLocalJobs } from '../../../../lib/local/start-local.ts';
import { hasTenants } from '../../../../lib/plan/config/tenants.ts';
import {
  type Checker,
  isClaim,
  type JobChange,
  type RowRules,
  type RowTransition,
  readJob,
} from './checker.ts';

/** The invariants of the row of a job that has a tenant. */
export const tenantRules: RowRules = {
  'a job keeps its tenant': ({ before, after }) =>
    before.tenant === undefined ||
    (after.tenant === before.tenant && after.tenantKey === before.tenantKey),

  'a job that has ended and is marked for erasure stays so': ({ before, after }) =>
    !(hasEnded(before) && before.closure === 'erase') ||
    (hasEnded(after) && after.closure === 'erase'),

  'a job that is marked for erasure is due until it is deleted': ({ after }) =>
    after.closure !== 'erase' || after.dueKey !== undefined,
};

/** Whether an erasure marks a job that has ended, which raises the version without a visible change. */
export function isMark({ before, after }: RowTransition): boolean {
  const staysEnded = hasEnded(before) && after.status === before.status;
  return staysEnded && before.closure !== 'erase' && after.closure === 'erase';
}

/** Whether a parent has started this job for an erased tenant. It only tells the parent that it was cancelled. */
export function isEmptyChild({ closure, parent, tenant, input, inputKey }: JobRow): boolean {
  return closure === 'erase' && parent !== undefined && (tenant ?? input ?? inputKey) === undefined;
}

/** The cases that these checkers count. A long run of the scenario `tenants` must reach each of them. */
export const tenantCases = [
  'closed',
  'erased',
  'reopened',
  'claimed-while-closed',
  'cancelled-by-action',
  'cancelled-by-worker',
  'asked-to-stop',
  'blocked-group-cancelled',
  'created-as-cancelled',
  'submitted-while-closed',
  'marked',
  'jobs-erased',
  'tenant-inherited',
  'own-debounce-rows',
] as const;

type Count = (name: (typeof tenantCases)[number]) => void;

export function createTenantCheckers(
  parts: LocalParts,
  countAny: (name: string) => void,
): readonly Checker[] {
  if (!hasTenants(parts.settings.jobs ?? [])) return [];
  const count: Count = (name) => countAny(`tenants ${name}`);
  return [
    createActionChecker(parts),
    createStartChecker(parts, count),
    createIsolationChecker(parts, count),
    createClosingChecker(parts, count),
    createErasureChecker(parts, count),
    createInheritanceChecker(parts, count),
  ];
}

/** Finds the change of a tenant's status in an effect. The group of the action that makes the change is the tenant. */
export function findStatusChange(effect: Effect) {
  if (effect.kind !== 'commit' || effect.result.kind !== 'committed') return undefined;
  const { writes, oldRows, newRows } = effect;
  const index = writes.findIndex(({ key }) => isTenantRow(key));
  const [before, after] = [getStatus(oldRows[index]), getStatus(newRows[index])];
  if (before === after) return undefined;
  const action = oldRows.map(toRecordedJob).find((job) => job?.name === tenantJobName);
  return { before, after, action, tenant: String(action?.groupId) };
}

const getStatus = (row: Row | undefined): string => String(row?.['status'] ?? 'open');

/** A transaction's rows can become visible one by one, so a tenant's `visible` row may lag behind its `decided` row. */
function readTenant({ store }: LocalParts, tenant: string | undefined) {
  if (tenant === undefined) return {};
  const key = tenantRowKey(tenant);
  return { visible: store.rawRow(tables.jobs, key), decided: store.decidedRow(tables.jobs, key) };
}

const listJobs = (parts: LocalParts, tenant: string): readonly JobRow[] =>
  readLocalJobs(parts).filter((job) => job.tenant === tenant);

function findCreatedRows(effect: Effect): readonly Row[] {
  if (effect.kind !== 'commit' || effect.result.kind !== 'committed') return [];
  return effect.newRows.flatMap((row, index) => (row && !effect.oldRows[index] ? [row] : []));
}

const findCreatedJobs = (effect: Effect): readonly JobRow[] =>
  findCreatedRows(effect).flatMap((row) => toRecordedJob(row) ?? []);

/** Checks that only a running action changes its tenant's status, and that it succeeds only with the status it is for. */
function createActionChecker(parts: LocalParts): Checker {
  const statusesByAction: Readonly<Record<string, readonly string[]>> = {
    close: ['closed', 'erased'],
    erase: ['erased'],
    reopen: ['open'],
  };
  return {
    checkEffect(effect) {
      const change = findStatusChange(effect);
      if (change === undefined || change.action?.status === 'running') return undefined;
      return `${effect.actor} made a tenant ${change.after} without a running action`;
    },
    checkJobChange({ before, after: { id, name, status, input = '{}' } }) {
      if (name !== tenantJobName || before.status !== 'running' || status !== 'succeeded')
        return undefined;
      const { tenant, action } = JSON.parse(input);
      const actual = getStatus(readTenant(parts, tenant).decided);
      if (statusesByAction[action]?.includes(actual)) return undefined;
      return `job ${id} has succeeded, but its tenant is ${actual}`;
    },
  };
}

/** Checks that a job's code doesn't start if its tenant has been closed ever since the job was claimed. */
function createStartChecker(parts: LocalParts, count: Count): Checker {
  /** By attempt. `closedAt` tells one closure of a tenant from the next. */
  const closedClaims = new Map<string, { readonly tenant?: string; readonly closedAt: unknown }>();
  return {
    checkJobChange(change): undefined {
      const { id, incarnation, generation, tenant } = change.after;
      const { visible } = readTenant(parts, tenant);
      if (tenant === undefined || visible === undefined || !isClaim(change)) return;
      count('claimed-while-closed');
      const claim = { tenant, closedAt: visible['closedAt'] };
      closedClaims.set(`${id}:${incarnation} ${generation}`, claim);
    },
    checkEffect(effect) {
      if (effect.kind !== 'code-started') return undefined;
      const { id, idempotencyKey, generation } = effect.attempt;
      const claim = closedClaims.get(`${idempotencyKey} ${generation}`);
      const { decided } = readTenant(parts, claim?.tenant);
      if (decided === undefined || decided['closedAt'] !== claim?.closedAt) return undefined;
      return `the code of job ${id} started, although its tenant was closed before its claim`;
    },
  };
}

/** Checks that closing or erasing affects only jobs that have existed while their own tenant was not open. */
function createIsolationChecker(parts: LocalParts, count: Count): Checker {
  const affectedIncarnations = new Set<string>();
  const everClosed = new Set<string | undefined>();

  function noteIfClosed({ tenant, incarnation }: JobRow): boolean {
    const { visible, decided } = readTenant(parts, tenant);
    if (visible ?? decided) affectedIncarnations.add(incarnation);
    return (visible ?? decided) !== undefined;
  }

  function checkNewJob(job: JobRow): string | undefined {
    if (noteIfClosed(job) && !job.closure) count('submitted-while-closed');
    if (job.closure === undefined) return undefined;
    count('created-as-cancelled');
    // The parent may have read the tenant's row just before the tenant was reopened.
    affectedIncarnations.add(job.incarnation);
    const wasClosed = isEmptyChild(job) ? everClosed.size > 0 : everClosed.has(job.tenant);
    if (job.status === 'cancelled' && wasClosed) return undefined;
    return `job ${job.id} was created as ${job.status} with the closure "${job.closure}"`;
  }

  return {
    checkEffect(effect) {
      const change = findStatusChange(effect);
      if (change !== undefined) {
        everClosed.add(change.tenant);
        for (const job of listJobs(parts, change.tenant)) affectedIncarnations.add(job.incarnation);
      }
      return findCreatedJobs(effect).map(checkNewJob).find(Boolean);
    },
    checkJobChange(change) {
      const { actor, before, after } = change;
      if (after.closure === undefined || after.closure === before.closure) return undefined;
      count(nameClosure(change));
      noteIfClosed(after);
      if (affectedIncarnations.has(after.incarnation)) return undefined;
      return `${actor} gave job ${after.id} the closure "${after.closure}", but its tenant was open`;
    },
  };
}

function nameClosure(change: JobChange): (typeof tenantCases)[number] {
  const { before, after } = change;
  if (isMark(change)) return 'marked';
  if (after.status === 'running') return 'asked-to-stop';
  if (before.status === 'running') return 'cancelled-by-worker';
  return before.status === 'failed' ? 'blocked-group-cancelled' : 'cancelled-by-action';
}

/** Checks that no job that was unfinished or blocked its group when closing began is still so when closing ends. */
function createClosingChecker(parts: LocalParts, count: Count): Checker {
  const activeJobs = new Map<string, readonly JobRow[]>();
  const isStillActive = ({ id, incarnation }: JobRow) => {
    const job = readJob(parts, id);
    return job?.incarnation === incarnation && isActive(job);
  };

  function checkClosed(tenant: string): string | undefined {
    count('closed');
    const job = activeJobs.get(tenant)?.find(isStillActive);
    if (job === undefined || hadIndexLag(parts)) return undefined;
    return `tenant ${tenant} is closed, but job ${job.id} is unfinished or blocks its group`;
  }

  return {
    checkEffect(effect) {
      const { before, after, tenant = '' } = findStatusChange(effect) ?? {};
      if (before === 'open') activeJobs.set(tenant, listJobs(parts, tenant).filter(isActive));
      if (after === 'open') count('reopened');
      return after === 'closed' ? checkClosed(tenant) : undefined;
    },
  };
}

/** Closing can't find a job that the index hides. */
export const hadIndexLag = ({ faults }: LocalParts): boolean =>
  faults.triggered.some(({ kind, target }) => kind === 'outage' && target === 'index');

/** Checks that, when an erasure ends, no row or object is left of the jobs that the tenant had when it began. */
function createErasureChecker(parts: LocalParts, count: Count): Checker {
  const { store, bucket } = parts;
  const jobsByTenant = new Map<string, readonly JobRow[]>();

  /** The job's own row, its errors, its batches of children and its objects all contain its incarnation. */
  function findRemains(job: JobRow): string | undefined {
    count('jobs-erased');
    const row = [tables.jobs, tables.messages]
      .flatMap((table) => store.rawRows(table))
      .find(
        (each) =>
          each['incarnation'] === job.incarnation ||
          String(each['pk']).includes(job.incarnation) ||
          isDebounceRowOf(each, job),
      );
    const key = bucket.keys('').find((each) => each.includes(job.incarnation));
    const remains = row ? `the row ${row['pk']} ${row['sk']}` : key && `the object ${key}`;
    return remains && `tenant ${job.tenant} is erased, but job ${job.id} has left ${remains}`;
  }

  return {
    checkEffect(effect) {
      if (findCreatedRows(effect).some(isOwnDebounceRow)) count('own-debounce-rows');
      const { after, tenant = '' } = findStatusChange(effect) ?? {};
      if (after === 'erasing') jobsByTenant.set(tenant, listJobs(parts, tenant));
      if (after !== 'erased') return undefined;
      count('erased');
      return jobsByTenant.get(tenant)?.map(findRemains).find(Boolean);
    },
  };
}

/** Whether a tenant has got this row because another tenant has the first row of the same debounce key. */
const isOwnDebounceRow = (row: Row): boolean => isDebounceRow(row) && row['sk'] !== 'debounce';

function isDebounceRowOf(row: Row, { name, key, debounce }: JobRow): boolean {
  if (debounce === undefined || !isDebounceRow(row)) return false;
  return row['pk'] === debounceRowKey(name, debounce.hash).pk && row['key'] === key;
}

/** Checks that a new job without the setting `tenant` has its parent's tenant, and none if it has no parent. */
function createInheritanceChecker(parts: LocalParts, count: Count): Checker {
  const inheritingNames = (parts.settings.jobs ?? [])
    .map(getDefinition)
    .flatMap(({ name, tenant }) => (tenant || name === tenantJobName ? [] : name));

  function checkNewJob(job: JobRow): string | undefined {
    const { id, name, parent, tenant } = job;
    if (!inheritingNames.includes(name) || isEmptyChild(job)) return undefined;
    const expected = parent && readJob(parts, parent.id)?.tenant;
    if (expected !== undefined) count('tenant-inherited');
    return tenant === expected ? undefined : `job ${id} has the tenant ${tenant}, not ${expected}`;
  }

  return { checkEffect: (effect) => findCreatedJobs(effect).map(checkNewJob).find(Boolean) };
}
