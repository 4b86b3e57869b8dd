// What producers write into the outbox, and what the relay makes of it.
import type { TraceContext } from '../core/cloud-event.ts';
import { permanent } from '../core/failure.ts';
import { checkKeyText, type GroupId, toMessageGroupId } from '../core/ids.ts';
import { countBytes, parseForeignJson } from '../core/json.ts';
import { sizeLimits } from '../core/resources.ts';
import { formatIssues, type Schema } from '../core/schema.ts';
import { checkRequestFields } from '../core/setting-names.ts';
import { checkValue } from '../core/values.ts';
import { checkRequest } from '../jobs/client/job-request.ts';
import type { Job, JobRequest } from '../jobs/define/define-job.ts';
import { getDefinition } from '../jobs/define/get-definition.ts';
import type { OutgoingMessage } from '../ports/sender.ts';

export interface OutboxRow {
  readonly id: string;
  readonly target: string;
  readonly group: GroupId;
  readonly body: string;
  /** A {@link TraceContext} as JSON. */
  readonly trace: string | null;
}

type NewRow = Pick<OutboxRow, 'target' | 'group' | 'body'>;

/** All submissions have one target, so that different jobs that share a group keep their order. */
export const jobsTarget = 'jobs';

/** Carries the row's id, which stays the same when the relay sends a row again. */
export const outboxIdAttribute = 'outbox-id';

/** What SNS and EventBridge accept, less room for the attributes. */
const maxBodyBytes = sizeLimits.snsMessage - 1_024;

/**
 * Reads the whole message before its first `await`, because the caller may reuse the object for the next one.
 *
 * @throws Failure `target-unknown`, `group-id-invalid`, `body-invalid`, `body-too-large` or `setting-unknown`
 */
export async function createMessageRow(
  schemas: ReadonlyMap<string, Schema<unknown, unknown>>,
  target: string,
  message: { readonly group: string; readonly body: unknown },
): Promise<NewRow> {
  const schema = schemas.get(target);
  if (schema === undefined)
    throw permanent(
      'target-unknown',
      `postgres.send has no target ${typeof target === 'string' ? JSON.stringify(target) : `of the type ${typeof target}`}. The targets of createPostgres are: ${[...schemas.keys()].join(', ') || 'none'}`,
    );
  checkRequestFields('postgres.send', message, { group: true, body: true });
  const group = checkKeyText(message.group, 'group-id-invalid', 'the group of a message');
  const subject = `the body of a message for "${target}"`;
  const body = formatBody(message.body, subject);
  // The queue's handler parses the body in this way, so a number that it would refuse is refused here.
  const { issues } = await schema['~standard'].validate(parseForeignJson(body));
  if (issues) throw permanent('body-invalid', `${subject} is invalid: ${formatIssues(issues)}`);
  return { target, group: toMessageGroupId(group), body };
}

function formatBody(body: unknown, subject: string): string {
  const json = JSON.stringify(checkValue(body, { code: 'body-invalid', subject, name: 'body' }))
    // Of the characters that SQS refuses, JSON escapes all but these two (SQS API reference, SendMessage).
    .replaceAll('\ufffe', '\\ufffe')
    .replaceAll('\uffff', '\\uffff');
  if (countBytes(json) <= maxBodyBytes) return json;
  throw permanent(
    'body-too-large',
    `${subject} may have at most ${maxBodyBytes} bytes of JSON, got ${countBytes(json)}: save the data in a table or in S3, and send its key`,
  );
}

/** The body is the checked request, so the relay needs no job's code. @throws Failure as `jobs.submit` does */
export async function createJobRow(job: Job, request: JobRequest<unknown>): Promise<NewRow> {
  const definition = getDefinition(job);
  const checked = await checkRequest(definition, request);
  const group = definition.group ? `${definition.group.name}/${checked.groupId}` : checked.id;
  return { target: jobsTarget, group: toMessageGroupId(group), body: JSON.stringify(checked) };
}

export function readTrace({ trace }: OutboxRow): TraceContext | undefined {
  return trace === null ? undefined : JSON.parse(trace);
}

export function toOutgoingMessage(row: OutboxRow): OutgoingMessage {
  const { trace, traceState } = readTrace(row) ?? {};
  const attributes = {
    [outboxIdAttribute]: row.id,
    ...(trace && { traceparent: trace }),
    ...(traceState && { tracestate: traceState }),
  };
  return { id: row.id, groupId: row.group, body: row.body, attributes };
}
