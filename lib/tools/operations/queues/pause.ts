import type { CatalogQueue } from '../../../plan/catalog.ts';
import type { ActionOutcome } from '../action.ts';
import { formatCount } from '../format.ts';
import type { ActionPreview } from '../operation.ts';
import type { Source } from '../source.ts';
import { code, joinSentences, listParts, say, type Text } from '../text.ts';
import { findQueue } from './find-queue.ts';
import { addProgress } from './halfway.ts';
import type { PauseAction } from './views.ts';

/** The states through which Lambda takes a mapping. */
export const mappingStates = {
  pause: { pending: 'Disabling', final: 'Disabled' },
  resume: { pending: 'Enabling', final: 'Enabled' },
} as const;

const readers = { deployment: 'Lambda', dev: 'lanekeeper dev' } as const;

export async function previewPauseAction(
  source: Source,
  action: PauseAction,
): Promise<ActionPreview<object>> {
  const { kind } = action;
  const { queue, waiting, obstacle } = await planChange(source, action);
  const button = kind === 'pause' ? 'Pause' : 'Resume';
  const messages = `about ${formatCount(waiting, 'waiting message')}`;
  const effects =
    kind === 'pause'
      ? listPauseEffects(source, queue, messages)
      : [
          say`${readers[source.kind]} starts reading the queue ${queue.name} again, which has ${messages}.`,
        ];
  if (queue.jobs.length > 1)
    effects.push(say`The queue is shared, so this affects ${listParts(queue.jobs.map(code))}.`);
  return {
    title: `${button} the queue ${queue.name}?`,
    button,
    effects: obstacle ? [obstacle.message] : effects,
    isPossible: obstacle === undefined,
    would: obstacle?.kind ?? 'done',
  };
}

function listPauseEffects(source: Source, { name, kind }: CatalogQueue, messages: string): Text[] {
  const warning =
    kind === 'job'
      ? say`If the paused jobs have started children, those keep running, unless you pause their queues too.`
      : say`SQS deletes a waiting message after 14 days at most, so resume the queue before then.`;
  return [
    warning,
    say`${readers[source.kind]} stops reading the queue ${name} until you resume it, but invocations that are already running finish.`,
    say`The queue has ${messages}. Waiting doesn't use up any attempts.`,
  ];
}

/** Disables or enables the event source mappings of a queue. It doesn't wait for Lambda to apply that. */
export async function applyPauseAction(
  source: Source,
  action: PauseAction,
): Promise<ActionOutcome> {
  const { queue, updates, obstacle } = await planChange(source, action);
  if (obstacle !== undefined) return obstacle;
  for (const [done, { id }] of updates.entries())
    await source.queues.setMappingEnabled(id, action.kind === 'resume').catch((error: unknown) => {
      if (done === 0) throw error;
      throw addProgress(
        error,
        `${done} of the queue's ${updates.length} event source mappings had been changed`,
      );
    });
  const shared = queue.jobs.length > 1 && `, which ${queue.jobs.join(' and ')} share`;
  // Under `dev`, the console pauses a queue without showing the preview, which has this warning too.
  const warning =
    action.kind === 'pause' &&
    source.kind === 'dev' &&
    say`A batch that is already running will finish, so its messages can still be processed.`;
  const sent = say`Sent a request to ${action.kind} the queue ${queue.name}${shared}.`;
  return { kind: 'done', message: joinSentences(sent, warning) };
}

async function planChange(source: Source, { kind, queue: name }: PauseAction) {
  const queue = await findQueue(source, name);
  const { arn, waiting } = await source.queues.describe(queue.address);
  const mappings = await source.queues.listMappings(arn);
  const { pending, final } = mappingStates[kind];
  // Lambda rejects an update while the same change is under way.
  const updates = mappings.filter(({ state }) => state !== pending && state !== final);
  let obstacle: ActionOutcome | undefined;
  if (mappings.length === 0)
    obstacle = {
      kind: 'refused',
      message: say`No event source mapping reads ${queue.name}, so there is nothing to ${kind}. If containers read it, scale their service instead.`,
    };
  else if (updates.length === 0)
    obstacle = {
      kind: 'unchanged',
      message: say`There is nothing to ${kind}, because that change is already done or under way.`,
    };
  return { queue, waiting, updates, obstacle };
}
