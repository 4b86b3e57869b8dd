import type { SQSBatchResponse, SQSEvent } from 'aws-lambda';
import type { Outcome } from '../batch/run-batch.ts';
import { createSqsHandler, type ProcessMessage } from '../batch/sqs-handler.ts';
import type { Message } from '../batch/sqs-messages.ts';
import { type Envelope, parseEnvelope } from '../core/cloud-event.ts';
import type { JobId } from '../core/ids.ts';
import { canaryJobName, tables } from '../core/resources.ts';
import { canaryKey } from '../core/table-keys.ts';
import { elapsed, formatIsoTime, type Instant, parseIsoTime } from '../core/time.ts';
import type { Handler } from '../invocation/handler.ts';
import type { MessageContext } from '../invocation/handler-context.ts';
import {
  createCommandProcessor,
  type JobHandlerPolicy,
  resolveJobHandlerPolicy,
} from '../jobs/attempt/job-handler.ts';
import { checkRequest } from '../jobs/client/job-request.ts';
import { createDraft, submitJob } from '../jobs/client/submit.ts';
import { defineJob, type Job } from '../jobs/define/define-job.ts';
import { getDefinition } from '../jobs/define/get-definition.ts';
import { jobRowKey } from '../jobs/job-row.ts';
import type { Backend } from '../ports/backend.ts';
import type { Write } from '../ports/store.ts';
import { handleInfrastructureError } from '../queue/backoff.ts';
import { tryCommit } from '../store/commit.ts';

/** An empty job that shows whether jobs and their events get through. Its key is the time when it was sent. */
const canaryJob: Job = defineJob({
  name: canaryJobName,
  input: {
    '~standard': { version: 1, vendor: 'lanekeeper', validate: (value: unknown) => ({ value }) },
  },
  run: async () => {},
});

/**
 * Creates the Lambda handler for all three steps of a canary. A schedule invokes it to submit the job. Its queue then
 * delivers the job's command, which it runs, and finally the job's event, whose arrival it records.
 */
export function canaryHandler(
  backend: Backend,
): Handler<SQSEvent | { readonly Records?: never }, SQSBatchResponse | undefined> {
  const policy = resolveJobHandlerPolicy([canaryJob], backend);
  const processMessage: ProcessMessage = (message, context) => {
    const event = parseCanaryEvent(message.body);
    if (event === undefined) return createCommandProcessor(policy, [message])(message, context);
    return recordArrival(policy, event, message, context);
  };
  const handleBatch = createSqsHandler({}, policy.backend, () => processMessage);
  return async (event, context) =>
    event.Records === undefined ? sendCanary(policy) : handleBatch(event, context);
}

/** Reports the previous canary's latency, then submits the next. The report is first, since submitting may fail. */
async function sendCanary({ backend, engine }: JobHandlerPolicy): Promise<undefined> {
  const now = backend.clock.now();
  const row = await backend.store.read(tables.messages, canaryKey);
  const previous = row as { readonly sentAt: Instant; readonly arrivedAt?: Instant } | undefined;
  const hasArrived = previous?.arrivedAt !== undefined;
  if (previous !== undefined) {
    const latency = elapsed(previous.sentAt, previous.arrivedAt ?? now);
    backend.observe({ kind: 'canary', at: now, latency, hasArrived });
  }

  // While a canary is missing, its `sentAt` stays, so the reported latency keeps growing.
  // The write comes before the submission, so that a failed submission also shows as a missing canary.
  if (previous === undefined || hasArrived) await tryCommit(backend, [buildCanarySentWrite(now)]);
  // There is no early send, because it would hide a relay that can't send commands.
  const request = await checkRequest(getDefinition(canaryJob), {
    key: formatIsoTime(now),
    input: null,
  });
  await submitJob(engine, await createDraft(backend, request, {}));
}

export function buildCanarySentWrite(sentAt: Instant): Write {
  return { kind: 'put', table: tables.messages, key: canaryKey, when: [], fields: { sentAt } };
}

/** Returns the event that ends a canary job, or `undefined` for any other message. */
function parseCanaryEvent(body: string): Envelope | undefined {
  try {
    const envelope = parseEnvelope(body);
    const isCanary = envelope.source === `/lanekeeper/${canaryJobName}`;
    return isCanary && envelope.type !== `${canaryJobName}.run` ? envelope : undefined;
  } catch {
    return undefined;
  }
}

/** Records that a canary's event arrived, and deletes its job so that canaries don't fill the table. */
async function recordArrival(
  policy: JobHandlerPolicy,
  event: Envelope,
  message: Message<string>,
  { invocationScope }: MessageContext,
): Promise<Outcome> {
  const { backend } = policy;
  const now = backend.clock.now();
  const sentAt = parseIsoTime(event.key) ?? now;
  const key = jobRowKey(event.subject as JobId);
  const deleteJob: Write = { kind: 'delete', table: tables.jobs, key, when: [] };
  try {
    await tryCommit(backend, [deleteJob], invocationScope);
    await tryCommit(backend, [buildCanaryArrivedWrite(sentAt, now)], invocationScope);
    return { kind: 'done' };
  } catch (error) {
    return handleInfrastructureError(policy, message, error);
  }
}

export function buildCanaryArrivedWrite(sentAt: Instant, arrivedAt: Instant): Write {
  return {
    kind: 'update',
    table: tables.messages,
    key: canaryKey,
    when: [
      // A canary that is older than the awaited one doesn't show that the path works now.
      { kind: 'less', field: 'sentAt', value: sentAt + 1, guard: 'canary-awaited' },
      // A duplicate of the event must not increase the latency.
      { kind: 'absent', field: 'arrivedAt', guard: 'canary-pending' },
    ],
    set: { sentAt, arrivedAt },
  };
}
