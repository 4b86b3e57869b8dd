/*
 * Reads the state of a tenant, for its page in the web console and for `lanekeeper tenants show`.
 *
 * A tenant's *actions* are the built-in jobs that close, erase and reopen it. They share a group whose key is the
 * tenant, so they run in order, and one that has failed blocks the later ones.
 */

import { shards, tenantIndex, tenantJobName } from '../../../core/stored/names.ts';
import { formatSemaphoreKey } from '../../../core/stored/semaphore-keys.ts';
import { formatTenantKey } from '../../../core/stored/tenant-keys.ts';
import { toFields } from '../../../core/values/fields.ts';
import { checkTenant } from '../../../jobs/definition/tenant-settings.ts';
import type { TenantView } from '../../../jobs/definition/tenant-view.ts';
import { hasInput, readStoredInput } from '../../../jobs/engine/stored-input.ts';
import { isActive, type JobRow } from '../../../jobs/row/job-row.ts';
import { readTenantRow } from '../../../jobs/row/tenant-row.ts';
import { notErased } from '../../../jobs/tenants/not-erased.ts';
import type { TenantActionInput } from '../../../jobs/tenants/tenant-action.ts';
import { completeCommands } from '../action.ts';
import { hasDynamicSchedules, requireTenants } from '../catalog.ts';
import { firstScheduleKey, readScheduleEntries } from '../dynamic-schedules/entries.ts';
import { formatCount } from '../format.ts';
import { itemsPerShard, readShards } from '../indexes.ts';
import { selectJobs } from '../jobs/actions/select.ts';
import { nameFailure } from '../jobs/phrases.ts';
import { readRows } from '../jobs/rows.ts';
import { readSemaphoreFront } from '../jobs/semaphore-front.ts';
import { blocksGroup, summarizeJob } from '../jobs/state.ts';
import type { JobSummary } from '../jobs/views.ts';
import type { JobSource } from '../source.ts';
import { code, joinSentences, linkJob, listPresent, say, type Text } from '../text.ts';

export type TenantVerb = TenantActionInput['action'];

export interface ActionSummary extends JobSummary {
  /** It is undefined if the job's input was erased. */
  readonly action: TenantVerb | undefined;
}

export interface TenantState extends TenantView {
  readonly tenant: string;
  /** The first actions that are unfinished or block the others, in the order in which they run. */
  readonly pending: readonly ActionSummary[];
  /** Whether further actions wait behind those in `pending`. */
  readonly hasMorePending: boolean;
  /** The failed action that blocks the later ones, and the sentences about its error and its remedy. */
  readonly blocker: { readonly job: ActionSummary; readonly facts: readonly Text[] } | undefined;
}

export interface TenantDetails extends TenantState {
  /** What the status means. */
  readonly sentence: Text;
  /** What the operator has to do, if an action has failed or was cancelled halfway. */
  readonly advice: readonly Text[];
  /** Roughly how many jobs the tenant has, such as `12 jobs` or `1,000+ jobs`. */
  readonly jobCount: string;
  /** Such as `2 schedules`. It is undefined if the tenant has no dynamic schedules. */
  readonly scheduleCount: string | undefined;
  /** The last actions that have ended, newest first. */
  readonly recent: readonly ActionSummary[];
  /** The places that an erasure can't reach. It is empty unless an erasure is pending or done. */
  readonly notErased: readonly string[];
}

/** The most pending actions, and the most recent ones, that we read. */
const maxActions = 10;

/** The most schedules that we count. */
const maxSchedules = 100;

/** @throws Failure `tenants-missing` or `tenant-invalid` */
export async function readTenant(source: JobSource, tenant: string): Promise<TenantDetails> {
  const state = await readTenantState(source, tenant);
  const [jobs, scheduleCount, recent] = await Promise.all([
    readTenantJobs(source, tenant),
    countTenantSchedules(source, tenant),
    readRecentActions(source, state),
  ]);
  const { status, pending, blocker } = state;
  const hasErasure =
    status === 'erasing' || status === 'erased' || pending.some(({ action }) => action === 'erase');
  const advice = blocker?.facts ?? listPresent(describeAbandonedAction(state));
  const hasStopped = advice.length > 0 && (status === 'closing' || status === 'erasing');
  return {
    ...state,
    sentence: [hasStopped ? stoppedSentence : statusSentences[status]],
    advice,
    jobCount: formatCount(jobs, 'job'),
    scheduleCount,
    recent,
    notErased: hasErasure ? listNotErased(source) : [],
  };
}

/** Reads no index, so the result includes an action that was submitted a moment ago. */
export async function readTenantState(source: JobSource, tenant: string): Promise<TenantState> {
  requireTenants(source.catalog);
  const { store } = source.backend;
  const group = formatSemaphoreKey('group', tenantJobName, checkTenant(tenant));
  const { holders, waiting } = await readSemaphoreFront(store, group, {
    holders: 1,
    waiting: maxActions,
  });
  // The waiting list has no inputs, so we read the jobs' own rows. The first waiting job may just have become the holder.
  const ids = waiting.value.map(({ id }) => id).filter((id) => !holders.ids.includes(id));
  const jobs = [...holders.jobs, ...(await readRows(store, ids)).jobs].filter(isActive);
  // We read the row last. Otherwise an action that ends between the two reads would seem to have been abandoned.
  const { status = 'open', cancelled = 0, remaining } = (await readTenantRow(store, tenant)) ?? {};
  const pending = await Promise.all(jobs.map((job) => summarizeAction(source, job)));
  const [[first], [job]] = [jobs, pending];
  const isBlocked = first && job && blocksGroup(first);
  return {
    tenant,
    status,
    cancelled,
    remaining,
    pending,
    hasMorePending: waiting.kind === 'cut-off',
    blocker: isBlocked ? { job, facts: describeBlocker(source, first, job) } : undefined,
  };
}

/** Reads the first entries of the tenant's jobs in the index `tenant`, which are about 1,000 at most. */
export function readTenantJobs({ backend }: JobSource, tenant: string) {
  const keys = shards.map((shard) => formatTenantKey(tenant, shard));
  const query = {
    index: tenantIndex.index,
    endAt: firstScheduleKey,
    limit: itemsPerShard.overview,
  };
  return readShards(backend.store, keys, query);
}

/** Returns for example `2 schedules`, or `undefined` for none. It reads nothing unless a job allows dynamic schedules. */
export async function countTenantSchedules(source: JobSource, tenant: string) {
  if (!hasDynamicSchedules(source.catalog)) return undefined;
  const entries = await readScheduleEntries(source, { tenant }, maxSchedules);
  return entries.value.length === 0 ? undefined : formatCount(entries, 'schedule');
}

export const listNotErased = (source: JobSource): readonly string[] =>
  notErased.map((place) => completeCommands(source, place));

async function readRecentActions(source: JobSource, { tenant, pending }: TenantState) {
  const size = maxActions + pending.length;
  const range = { size, maxRows: size, reversesGroup: true };
  const { jobs } = await selectJobs(source, { name: tenantJobName, group: tenant }, range);
  const ended = jobs.filter((job) => !isActive(job) && !pending.some(({ id }) => id === job.id));
  return Promise.all(ended.map((job) => summarizeAction(source, job)));
}

async function summarizeAction({ backend }: JobSource, job: JobRow): Promise<ActionSummary> {
  const input = hasInput(job) ? await readStoredInput(backend.bucket, job) : undefined;
  const action = toFields(input)['action'] as TenantVerb | undefined;
  return { ...summarizeJob(job, backend.clock.now()), action };
}

const statusSentences: Readonly<Record<TenantView['status'], string>> = {
  open: 'The tenant is open, so its jobs can be submitted and run.',
  closing:
    'The tenant is being closed. Its new jobs are refused, and its unfinished jobs are being cancelled.',
  closed: 'The tenant is closed, so its new jobs are refused. Its finished jobs are kept.',
  erasing:
    'The tenant is closed, and its jobs are being deleted. An erasure takes one to two days.',
  erased: 'The tenant is erased. Its jobs are deleted, and its new jobs are refused.',
};

const stoppedSentence =
  "The tenant's new jobs are refused, but its last action has stopped halfway.";

const nouns = { close: 'closing', erase: 'erasure', reopen: 'reopening' } as const;

/** For example "erasure erase-01KD…", with a link to the action's job. */
export function nameAction(job: ActionSummary): Text {
  return say`${job.action ? nouns[job.action] : 'action'} ${linkJob(job)}`;
}

function describeBlocker(source: JobSource, row: JobRow, job: ActionSummary): readonly Text[] {
  const error = nameFailure(row);
  // We know that this error's message has no personal data. The job's own page shows any other message on request.
  const message = error === 'tenant-not-erased' && row.failure?.message;
  const retry = job.action === 'erase' ? 'tenants erase' : 'jobs retry';
  return listPresent(
    say`The ${nameAction(job)} has failed with ${code(error)}, and blocks the tenant's later actions.`,
    Boolean(message) && say`Its error says: ${completeCommands(source, String(message))}.`,
    joinSentences(
      say`Remove the cause, and then retry the action with ${code(retry)}.`,
      say`If you cancel its job instead, its work stays unfinished, and the later actions run.`,
    ),
  );
}

function describeAbandonedAction({ status, pending }: TenantState): Text | undefined {
  if (pending.length > 0 || (status !== 'closing' && status !== 'erasing')) return undefined;
  const action = status === 'closing' ? 'close' : 'erase';
  return say`The ${nouns[action]} was cancelled before it had finished. To finish it, use ${code(`tenants ${action}`)} again.`;
}
