// The rows of `postgres.submit`, `notify` and `cancel`: how a producer writes them, and how the relay applies them.
import { assertNever } from '../core/assert-never.ts';
import { type Failure, fatal, isFailure } from '../core/failures/failure.ts';
import { checkKeyText, toMessageGroupId } from '../core/ids.ts';
import type { Backend } from '../core/ports/backend.ts';
import type { InvocationScope } from '../core/ports/invocation-scope.ts';
import { checkRequestFields } from '../core/setting-names.ts';
import { changeJob, checkReason } from '../jobs/client/operator-actions.ts';
import { getDefinition } from '../jobs/definition/job-definition.ts';
import { type Engine, sendIfQueued } from '../jobs/engine/engine.ts';
import type { Job, JobRequest } from '../jobs/job.ts';
import { createJobId } from '../jobs/row/job-row.ts';
import { notifyJob, prepareNotification } from '../jobs/steps/waits/notifications.ts';
import { checkRequest } from '../jobs/submit/job-request.ts';
import { createDraft, submitJob } from '../jobs/submit/submit.ts';
import { jobsTarget, type NewRow, type OutboxRow, readTrace } from './outbox-rows.ts';
import { type JobCall, parseJobCall } from './parse-job-call.ts';

/** The body is the checked request, so the relay needs no job's code. @throws Failure as `jobs.submit` does */
export async function createSubmitRow(job: Job, request: JobRequest<unknown>): Promise<NewRow> {
  const definition = getDefinition(job);
  const { id, ...checked } = await checkRequest(definition, request);
  const group = definition.group ? `${definition.group.name}/${checked.groupId}` : id;
  const body = JSON.stringify({ kind: 'submit', ...checked });
  return { target: jobsTarget, group: toMessageGroupId(group), body, job: id };
}

/** @throws Failure `job-key-invalid`, or as `jobs.notify` does for a mistake in the request */
export async function createNotifyRow(
  job: Job,
  key: string,
  request: Parameters<typeof prepareNotification>[1],
): Promise<NewRow> {
  const notification = await prepareNotification(getDefinition(job), request, 'postgres.notify');
  return createChangeRow(job, key, { kind: 'notify', notification });
}

/** @throws Failure `job-key-invalid`, `reason-invalid` or `setting-unknown` */
export async function createCancelRow(
  job: Job,
  key: string,
  settings: { readonly reason?: string } = {},
): Promise<NewRow> {
  checkRequestFields('postgres.cancel', settings, { reason: true });
  checkReason(settings.reason);
  return createChangeRow(job, key, { kind: 'cancel', reason: settings.reason });
}

/**
 * The caller knows the job's key but not its group, so this row can't queue up behind the submission. Its group is the
 * job's id instead, and the SQL function `read` leaves it out while an older row submits that job.
 */
function createChangeRow(job: Job, key: string, change: object): NewRow {
  const { name } = getDefinition(job);
  checkKeyText(key, 'job-key-invalid', 'a job key');
  const body = JSON.stringify({ ...change, name, key });
  return { target: jobsTarget, group: toMessageGroupId(createJobId(name, key)), body };
}

type RelayEngine = Engine & { readonly scope: InvocationScope };

/** The final answers of a job. No later try would get another, so the rows behind this one must not wait for it. */
const refusals: readonly string[] = [
  'job-key-conflict',
  'job-missing',
  'job-ended',
  'notifications-full',
];

/**
 * Makes the call that a row describes, and reports it if the job refuses. In both cases the row can be deleted.
 *
 * Each call is safe to repeat, since an earlier try or another relay may have made it already.
 *
 * @throws Failure `row-malformed` or `job-unknown`, or an outage. The row must then stay
 */
export async function applyJobRow(
  backend: Backend,
  engine: RelayEngine,
  row: OutboxRow,
): Promise<void> {
  const call = parseJobCall(row.body);
  if (!Object.hasOwn(engine.deployed, call.name))
    throw fatal(
      'job-unknown',
      `job "${call.name}" is not deployed. Add it to the jobs of the config`,
    );
  await applyCall(backend, engine, call, row).catch((failure) => {
    if (!(isFailure(failure) && refusals.includes(failure.code))) throw failure;
    const at = engine.clock.now();
    engine.observe({ kind: 'outbox-dropped', at, job: call.id, row: row.id, failure });
  });
}

async function applyCall(backend: Backend, engine: RelayEngine, call: JobCall, row: OutboxRow) {
  switch (call.kind) {
    case 'submit': {
      const { kind: _, ...request } = call;
      const settings = { trace: readTrace(row), scope: engine.scope };
      const { kind, job } = await submitJob(engine, await createDraft(backend, request, settings));
      return kind === 'created' ? sendIfQueued(engine, job) : undefined;
    }
    case 'notify':
      return requireChange(call, await notifyJob(engine, call.id, call.notification));
    case 'cancel': {
      checkReason(call.reason);
      const action = { kind: 'cancel', force: false, reason: call.reason } as const;
      return requireChange(call, await changeJob(engine, call.id, action));
    }
    default:
      return assertNever(call);
  }
}

function requireChange(call: JobCall, { kind }: { readonly kind: string }): void {
  if (kind === 'missing') throw refusal(call, 'job-missing', 'does not exist. Submit it first');
  if (kind === 'ended' || kind === 'finished') throw refusal(call, 'job-ended', 'has finished');
}

function refusal({ kind, name, key }: JobCall, code: string, state: string): Failure {
  return fatal(
    code,
    `postgres.${kind} had no effect, because job "${name}" with the key ${JSON.stringify(key)} ${state}`,
  );
}
