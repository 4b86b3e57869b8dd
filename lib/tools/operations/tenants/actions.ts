/*
 * Closes, erases or reopens a tenant for an operator, by submitting the built-in job `tenantAction`. That job's schema is
 * our own, so these actions don't need the user's config.
 */

import { getDefinition } from '../../../jobs/definition/job-definition.ts';
import { createEngine } from '../../../jobs/engine/create-engine.ts';
import { sendIfQueued } from '../../../jobs/engine/engine.ts';
import { checkRequest } from '../../../jobs/submit/job-request.ts';
import { submitRequest } from '../../../jobs/submit/submit.ts';
import { tenantAction } from '../../../jobs/tenants/tenant-action.ts';
import type { ActionOutcome } from '../action.ts';
import { formatCount } from '../format.ts';
import { applyJobAction } from '../jobs/actions/actions.ts';
import { consumerMayUndo } from '../jobs/actions/effects.ts';
import type { ActionPreview } from '../operation.ts';
import type { JobSource } from '../source.ts';
import { code, joinSentences, linkJob, listPresent, say, type Text } from '../text.ts';
import {
  type ActionSummary,
  countTenantSchedules,
  nameAction,
  readTenantJobs,
  readTenantState,
  type TenantState,
  type TenantVerb,
} from './tenant.ts';

const buttons = { close: 'Close', erase: 'Erase', reopen: 'Reopen' } as const;

const effectsOf: Readonly<Record<TenantVerb, readonly Text[]>> = {
  close: [
    say`This cancels the tenant's unfinished jobs, and its failed jobs that block a group. Reopening the tenant doesn't bring them back.`,
    say`The tenant's new jobs are refused with ${code('tenant-closed')} until you reopen it.`,
    consumerMayUndo,
  ],
  erase: [
    say`This permanently deletes all the tenant's jobs, with their inputs, results, files and errors. An erasure can't be undone.`,
    say`It first closes the tenant, which cancels its unfinished jobs and refuses its new ones.`,
    consumerMayUndo,
    say`An erasure takes one to two days, and the tenant can't be reopened until it has ended.`,
    say`It doesn't reach dead letters, messages that block their group, logs, backups or your own tables.`,
  ],
  reopen: [
    say`The tenant's new jobs are accepted again. Its cancelled and erased jobs don't come back.`,
  ],
};

const durations: Readonly<Record<TenantVerb, Text | undefined>> = {
  close: say`Closing takes at least a minute, and waits for the tenant's running jobs.`,
  erase: say`An erasure takes one to two days.`,
  reopen: undefined,
};

/** Says what `applyTenantAction` would do. It writes nothing. */
export async function previewTenantAction(
  source: JobSource,
  action: TenantVerb,
  tenant: string,
): Promise<ActionPreview<object>> {
  const state = await readTenantState(source, tenant);
  const failed = findErasureToRetry(state, action);
  const button = failed ? 'Retry the erasure' : `${buttons[action]} the tenant`;
  const title = `${button}${failed ? ' of' : ''} ${JSON.stringify(tenant)}?`;
  const needless = !failed && explainNeedless(state, action);
  if (needless)
    return { title, button, effects: [needless], isPossible: false, would: 'unchanged' };

  const order = failed ? describeRetry(state, failed) : [describeWait(state)];
  const schedules = await countTenantSchedules(source, tenant);
  const count = action !== 'reopen' && (await describeJobCount(source, state, schedules));
  const needsName = action !== 'reopen' && source.kind === 'deployment';
  return {
    title,
    button,
    effects: listPresent(
      ...effectsOf[action],
      ...order,
      count,
      describeSchedules(action, schedules),
    ),
    isPossible: true,
    confirmation: needsName ? source.name : undefined,
  };
}

/** @throws Failure `tenants-missing`, `tenant-invalid` or `submit-unconfirmed` */
export async function applyTenantAction(
  source: JobSource,
  action: TenantVerb,
  tenant: string,
): Promise<ActionOutcome> {
  const state = await readTenantState(source, tenant);
  const failed = findErasureToRetry(state, action);
  if (failed) {
    const { kind, message } = await applyJobAction(source, { kind: 'retry', job: failed });
    const retried = say`Retried the ${nameAction(failed)}. ${durations.erase}`;
    return { kind, message: kind === 'done' ? retried : message };
  }
  const needless = explainNeedless(state, action);
  if (needless) return { kind: 'unchanged', message: needless };

  const { backend } = source;
  const engine = createEngine(backend);
  const key = `${action}-${backend.random.ulid()}`;
  const request = await checkRequest(getDefinition(tenantAction), {
    key,
    input: { tenant, action },
  });
  const { job } = await submitRequest({ backend, engine }, request);
  await sendIfQueued(engine, job);
  const submitted = say`Submitted the action as the job ${linkJob(job)}.`;
  return {
    kind: 'done',
    message: joinSentences(submitted, describeWait(state), durations[action]),
  };
}

/** A second erasure would only wait behind the failed one. */
function findErasureToRetry({ blocker }: TenantState, action: TenantVerb) {
  return action === 'erase' && blocker?.job.action === 'erase' ? blocker.job : undefined;
}

/** Returns a sentence if the action would change nothing. Closing or erasing a tenant again checks its jobs once more. */
function explainNeedless(state: TenantState, action: TenantVerb): Text | undefined {
  const { status, pending, hasMorePending } = state;
  const last = pending.at(-1);
  if (last === undefined) {
    const results = { close: ['erased'], reopen: ['open'], erase: [] as string[] };
    return results[action].includes(status) ? say`The tenant is already ${status}.` : undefined;
  }
  if (last.action !== action || hasMorePending) return undefined;
  return joinSentences(
    say`The ${nameAction(last)} has already been submitted.`,
    state.blocker && describeWait(state),
  );
}

function describeWait({ pending, blocker }: TenantState): Text | undefined {
  if (blocker)
    return say`It must wait, because the failed ${nameAction(blocker.job)} blocks the tenant's actions until you retry or cancel it. The command ${code('tenants show')} says how.`;
  const ahead = pending.find(({ action }) => action === 'erase') ?? pending.at(-1);
  if (ahead === undefined) return undefined;
  return say`It must wait for the ${nameAction(ahead)}${ahead.action === 'erase' && ', which takes one to two days'}.`;
}

function describeRetry({ pending }: TenantState, failed: ActionSummary): readonly Text[] {
  const reopening = pending.find(({ action }) => action === 'reopen');
  return listPresent(
    say`This retries the failed ${nameAction(failed)}, which fails again unless you have removed the cause.`,
    reopening && say`The ${nameAction(reopening)} waits behind it, and runs afterwards.`,
  );
}

/** @param count - such as `2 schedules`, or `undefined` if the tenant has none */
function describeSchedules(action: TenantVerb, count: string | undefined): Text | undefined {
  if (count === undefined) return undefined;
  return {
    close: say`The runs of its ${count} are skipped until you reopen the tenant.`,
    erase: say`The erasure also removes its ${count}.`,
    reopen: say`The runs of its ${count} resume, but the skipped runs don't come back.`,
  }[action];
}

/** Any text is a valid tenant, so only the number of its jobs and schedules can reveal a typing mistake. */
async function describeJobCount(
  source: JobSource,
  { tenant, status }: TenantState,
  schedules: string | undefined,
): Promise<Text> {
  const jobs = await readTenantJobs(source, tenant);
  if (jobs.value.length > 0 || schedules !== undefined || status !== 'open')
    return say`The tenant ${code(tenant)} has ${formatCount(jobs, 'job')}.`;
  return say`The tenant ${code(tenant)} has no jobs, so check that you have spelled it correctly. Jobs from before the setting ${code('tenant')} count only after ${code('lanekeeper reindex')}.`;
}
