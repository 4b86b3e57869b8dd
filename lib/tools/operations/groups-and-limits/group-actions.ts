// Retries or skips whichever job or message is the first of a group.

import { fatal } from '../../../core/failures/failure.ts';
import { type ActionOutcome, formatCommand } from '../action.ts';
import { applyJobAction } from '../jobs/actions/actions.ts';
import { previewJobAction } from '../jobs/actions/preview.ts';
import type { SeenJob } from '../jobs/actions/requests.ts';
import type { ActionPreview } from '../operation.ts';
import { applyMessageAction, previewMessageAction } from '../queues/message-actions.ts';
import type { Source } from '../source.ts';
import { readGroup } from './groups.ts';

export type GroupVerb = 'retry' | 'skip';

/** The job or message that the operator has seen. If the group moves on, the action can't hit the next one instead. */
export interface First {
  readonly job?: SeenJob | undefined;
  readonly messageId?: string | undefined;
}

interface GroupRequest extends First {
  readonly name: string;
  readonly key: string;
  readonly reason?: string | undefined;
}

export async function previewGroupAction(
  source: Source,
  verb: GroupVerb,
  request: GroupRequest,
): Promise<ActionPreview<First>> {
  const { pins } = await findFirst(source, verb, request);
  const action = toAction(verb, { ...request, ...pins });
  const preview = action.job
    ? await previewJobAction(source, action)
    : await previewMessageAction(source, action);
  const { title, button, effects, isPossible, would = 'done' } = preview;
  return { title, button, effects, isPossible, would, pins };
}

export async function applyGroupAction(
  source: Source,
  verb: GroupVerb,
  request: GroupRequest,
): Promise<ActionOutcome> {
  const { pins } = await findFirst(source, verb, request);
  const action = toAction(verb, { ...request, ...pins });
  return action.job ? applyJobAction(source, action) : applyMessageAction(source, action);
}

/**
 * Finds what to act on, unless the request says so already. `subject` names it in a command's output.
 *
 * @throws Failure `group-not-blocked` or `name-unknown`
 */
export async function findFirst(
  source: Source,
  verb: GroupVerb,
  { name, key, job: seen, messageId }: GroupRequest,
): Promise<{ readonly pins: First; readonly subject: Readonly<Record<string, string>> }> {
  const subject = { name, group: key };
  if (seen ?? messageId) return { pins: { job: seen, messageId }, subject };
  const { isBlocked, causes, jobGroup } = await readGroup(source, { name, key });
  const message = causes[0]?.message;
  if (message !== undefined) return { pins: { messageId: message.id }, subject };
  const job = jobGroup?.holders[0];
  // `isBlocked` is false while the job waits for an automatic retry. Such a job can be retried early, but not skipped.
  const isEarlyRetry = verb === 'retry' && job?.reason === 'retry';
  if (job === undefined || !(isBlocked || isEarlyRetry))
    throw fatal(
      'group-not-blocked',
      `group ${key} of ${name} has no failed job or message to ${verb}. To see what it waits for: ${formatCommand(source, 'groups show', [name, key])}`,
    );
  const { id, generation, status } = job;
  return { pins: { job: { id, generation, status } }, subject: { name: job.name, key: job.key } };
}

function toAction(verb: GroupVerb, { name, key, job, messageId, reason }: GroupRequest) {
  if (job !== undefined)
    return { kind: verb === 'skip' ? 'cancel' : 'retry', job, reason } as const;
  return { kind: `${verb}-message`, queue: name, group: key, messageId, reason } as const;
}
