// The shapes of what the page sends. The operations check what the values mean.

import { vValidator } from '@hono/valibot-validator';
import * as v from 'valibot';
import { fatal } from '../../core/failures/failure.ts';
import type { JobId } from '../../core/ids.ts';
import { statuses } from '../../jobs/client/list.ts';
import type { SeenJob } from '../operations/jobs/actions/requests.ts';
import { statusFilters } from '../operations/jobs/actions/select.ts';

/** Checks the query or the body of a request. @throws Failure `request-invalid` */
export function validate<Target extends 'query' | 'json', Schema extends v.GenericSchema>(
  target: Target,
  schema: Schema,
) {
  return vValidator(target, schema, ({ issues }): void => {
    if (issues === undefined) return;
    const field = v.getDotPath(issues[0]) ?? target;
    throw fatal('request-invalid', `"${field}" is invalid. ${issues[0].message.slice(0, 200)}`);
  });
}

const text = v.string();
const optionalText = v.optional(text);
const jobId = v.pipe(
  text,
  v.nonEmpty(),
  v.transform((id) => id as JobId),
);

export const nameQuery = v.object({ name: optionalText });
export const failuresQuery = v.object({
  name: optionalText,
  hours: v.optional(v.pipe(text, v.digits(), v.transform(Number))),
  hasMessages: v.optional(v.literal('true')),
});
export const searchQuery = v.object({ text });
export const jobQuery = v.object({ id: jobId, countsAllChildren: v.optional(v.literal('true')) });
export const groupQuery = v.object({ name: text, key: text });
export const limitsQuery = v.object({ name: optionalText, key: optionalText });
export const queueQuery = v.object({ name: text });
export const messageQuery = v.object({ queue: text, id: text });
export const deadLettersRequest = v.object({ queue: text });
export const fileQuery = v.object({ key: text });
export const newMessage = v.object({ queue: text, group: optionalText, body: text });
export const jobsQuery = v.object({
  tab: v.optional(v.picklist(['all', 'active', 'waiting', 'retrying', 'failed'] as const)),
  name: optionalText,
  group: optionalText,
  error: optionalText,
  after: optionalText,
});

/** Unlike the command line, the page must always say what it saw, so that a stale page changes nothing. */
const job = v.object({
  id: jobId,
  generation: v.number(),
  status: v.picklist(statuses),
});
const jobs: v.GenericSchema<readonly v.InferInput<typeof job>[], readonly SeenJob[]> = v.array(job);
const retryOrCancel = v.picklist(['retry', 'cancel'] as const);
const change = { job, force: v.optional(v.boolean()), from: optionalText, reason: optionalText };

export const jobAction = v.variant('kind', [
  v.object({ kind: v.literal('submit'), name: text, key: text, input: v.unknown() }),
  v.object({ kind: v.literal('notify'), job, name: text, id: text, data: v.unknown() }),
  v.object({
    kind: retryOrCancel,
    ...change,
    input: v.optional(v.unknown()),
    reuseNotifications: v.optional(v.boolean()),
  }),
  v.object({ kind: v.literal('skip'), job }),
  v.object({ kind: v.literal('reset-version'), job, version: v.number() }),
] as const);

export const bulkSelection = v.object({
  kind: retryOrCancel,
  filters: v.object({
    name: optionalText,
    status: v.optional(v.picklist(statusFilters)),
    error: optionalText,
    since: v.optional(v.number()),
    group: optionalText,
  }),
  includeHandled: v.optional(v.boolean()),
});

export const bulkAction = v.object({
  kind: retryOrCancel,
  jobs,
  reason: optionalText,
  includeHandled: v.optional(v.boolean()),
});

export const queueAction = v.variant('kind', [
  v.object({
    kind: v.picklist(['redrive', 'purge']),
    queue: text,
    until: v.number(),
    id: optionalText,
  }),
  v.object({ kind: v.picklist(['pause', 'resume']), queue: text }),
  v.object({
    kind: v.picklist(['retry-message', 'skip-message']),
    queue: text,
    group: text,
    messageId: text,
    reason: optionalText,
  }),
  v.object({ kind: v.literal('resend') }),
] as const);
