// Works out what an operator's action on one job would do, such as a retry or a cancellation. The web console and the
// CLI show this preview before they ask the operator to confirm.

import { assertNever } from '../../../../core/assert-never.ts';
import type { JobId } from '../../../../core/ids.ts';
import { createJobId } from '../../../../core/stored/job-keys.ts';
import { checkReason, decideOperatorAction } from '../../../../jobs/client/operator-actions.ts';
import { readJobOrThrow, readWellFormedJob } from '../../../../jobs/engine/malformed-rows.ts';
import type { JobRow } from '../../../../jobs/row/job-row.ts';
import { requireOpenTenants } from '../../../../jobs/row/tenant-row.ts';
import { decideNotification } from '../../../../jobs/steps/waits/notifications.ts';
import { requireSameJob } from '../../../../jobs/submit/same-job.ts';
import type { ActionOutcome, Preview } from '../../action.ts';
import { formatKey } from '../../format.ts';
import type { JobSource } from '../../source.ts';
import { say, type Text } from '../../text.ts';
import { explainRefusedRetry } from '../closure.ts';
import { readKeyState } from '../debounce.ts';
import {
  checkCorrection,
  checkNotification,
  describeStale,
  hasNewInput,
  missingSchemas,
  requireChecks,
} from './actions.ts';
import {
  listCancelEffects,
  listNotificationEffects,
  listSkipEffects,
  listSubmissionEffects,
} from './effects.ts';
import {
  describeChange,
  describeNotification,
  describeRepeatedSubmission,
  describeSkip,
  describeSubmission,
} from './outcomes.ts';
import type { ActionOf, JobAction } from './requests.ts';
import { forecastReset } from './reset-version.ts';
import { listRetryEffects } from './retry-effects.ts';

export interface JobPreview extends Preview {
  readonly id: JobId;
  /** How the action would end. */
  readonly would: ActionOutcome['kind'];
}

interface Forecast {
  readonly outcome: ActionOutcome;
  /** Sentences that describe the action's consequences. We show them only if the outcome is `done`. */
  readonly effects: readonly Text[];
}

/** Says what `applyJobAction` would do, and throws what it would throw. It writes nothing. */
export async function previewJobAction(source: JobSource, action: JobAction): Promise<JobPreview> {
  const id = action.kind === 'submit' ? createJobId(action.name, action.key) : action.job.id;
  const job = await readJobOrThrow(source.backend.store, id);
  const { outcome, effects } = await forecast(source, action, job);
  const isPossible = outcome.kind === 'done';
  // Forcing an action on a running job takes the job away from its worker. In a real deployment, the operator must
  // confirm that by typing the deployment's name.
  const isForced = 'force' in action && action.force === true && job?.status === 'running';
  return {
    id,
    ...nameAction(action, job),
    would: outcome.kind,
    isPossible,
    effects: isPossible ? effects : [outcome.message],
    confirmation: isForced && source.kind === 'deployment' ? source.name : undefined,
  };
}

async function forecast(
  source: JobSource,
  action: JobAction,
  job: JobRow | undefined,
): Promise<Forecast> {
  // These actions bring new data, which `source.checks` validates. It is absent if the project's config isn't loaded.
  const needsChecks = action.kind === 'submit' || action.kind === 'notify' || hasNewInput(action);
  if (needsChecks && source.checks === undefined) {
    const message = say`This needs ${missingSchemas}.`;
    return { outcome: { kind: 'refused', message }, effects: [] };
  }
  if (action.kind === 'submit') return forecastSubmission(source, action, job);
  if (action.kind === 'reset-version') return forecastReset(source.backend.store, action, job);
  // The action is *stale*, and does nothing, if the job has changed since the operator looked at it.
  const stale = describeStale(action.job, job);
  if (stale !== undefined) return { outcome: stale, effects: [] };
  return forecastOnJob(source, action, job);
}

async function forecastOnJob(
  source: JobSource,
  action: Exclude<JobAction, { kind: 'submit' | 'reset-version' }>,
  job: JobRow | undefined,
): Promise<Forecast> {
  const now = source.backend.clock.now();
  switch (action.kind) {
    case 'retry': {
      const message = job && (await explainRefusedRetry(source.backend.store, job));
      if (message) return { outcome: { kind: 'refused', message }, effects: [] };
      return forecastChange(source, action, job);
    }
    case 'cancel':
      return forecastChange(source, action, job);
    case 'notify': {
      const { result } = decideNotification(job, await checkNotification(source, action), now);
      return {
        outcome: describeNotification(result),
        effects: job ? listNotificationEffects(job, action.name) : [],
      };
    }
    case 'skip':
      return { outcome: describeSkip(source, job), effects: job ? listSkipEffects(job) : [] };
    default:
      return assertNever(action);
  }
}

async function forecastSubmission(
  source: JobSource,
  { name, key, input }: ActionOf<'submit'>,
  job: JobRow | undefined,
): Promise<Forecast> {
  const request = await requireChecks(source).checkRequest(name, { key, input });
  await requireOpenTenants(source.backend.store, [request]);
  if (job !== undefined) {
    // Like a real submission, this throws if the key already belongs to a job with a different input.
    requireSameJob(job, { ...request, input: request.json });
    return { outcome: describeRepeatedSubmission(job), effects: [] };
  }
  const keyState = await readKeyState(source.backend.store, request);
  return {
    outcome: describeSubmission(request, keyState),
    effects: listSubmissionEffects(request, keyState),
  };
}

async function forecastChange(
  source: JobSource,
  action: ActionOf<'retry' | 'cancel'>,
  job: JobRow | undefined,
): Promise<Forecast> {
  const { reason, from } = action;
  checkReason(reason);
  const change = hasNewInput(action)
    ? (await checkCorrection(source, action, job)).action
    : { kind: action.kind, force: action.force ?? false, from, reason };
  const { result, transition } = decideOperatorAction(change, job, source.backend.clock.now());
  const outcome = describeChange(action.kind, { kind: result, job: transition?.job ?? job });
  if (job === undefined || outcome.kind !== 'done') return { outcome, effects: [] };
  if (action.kind === 'cancel')
    return { outcome, effects: await listCancelEffects(source, job, result === 'requested') };
  const parent = await readParent(source, job);
  const keyState = await readKeyState(source.backend.store, job);
  const details = { hasNewInput: hasNewInput(action), from, parent, keyState };
  return { outcome, effects: listRetryEffects(job, details) };
}

async function readParent({ backend }: JobSource, { parent }: JobRow) {
  const row = parent && (await readWellFormedJob(backend.store, parent.id));
  // The parent may have been deleted, and its id reused. The row then has a different `incarnation`, so we ignore it.
  return row?.incarnation === parent?.incarnation ? row : undefined;
}

function nameAction(action: JobAction, job: JobRow | undefined): Pick<Preview, 'title' | 'button'> {
  if (action.kind === 'submit')
    return { title: `Submit ${action.name} ${action.key}?`, button: 'Submit' };
  const name = job ? `${job.name} ${formatKey(job)}` : action.job.id;
  const byForce = 'force' in action && action.force ? ' by force' : '';
  switch (action.kind) {
    case 'notify':
      return { title: `Send ${action.name} to ${name}?`, button: 'Send' };
    case 'skip':
      return { title: `Skip the wait of ${name}?`, button: 'Skip' };
    case 'reset-version':
      return {
        title: `Reset the version of the debounce key of ${name}?`,
        button: 'Reset the version',
      };
    case 'retry':
      if (hasNewInput(action))
        return { title: `Retry ${name} with another input?`, button: 'Retry' };
      return nameRetry(
        action.from === undefined ? name : `${name} from ${action.from}`,
        job,
        byForce,
      );
    case 'cancel':
      return { title: `Cancel ${name}${byForce}?`, button: `Cancel the job${byForce}` };
    default:
      return assertNever(action);
  }
}

function nameRetry(name: string, job: JobRow | undefined, byForce: string) {
  // With these reasons, the job is waiting for its first attempt, rather than for a retry.
  const verb = job?.reason === 'time' || job?.reason === 'group' ? 'Start' : 'Retry';
  const when = job?.reason === 'group' ? ' at its turn' : ' now';
  const how = job?.status === 'waiting' ? when : byForce;
  return { title: `${verb} ${name}${how}?`, button: verb + how };
}
