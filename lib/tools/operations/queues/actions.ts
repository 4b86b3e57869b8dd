import { assertNever } from '../../../core/assert-never.ts';
import type { ActionOutcome, Preview } from '../action.ts';
import type { Source } from '../source.ts';
import { applyPauseAction, previewPauseAction } from './pause.ts';
import type { QueueAction } from './views.ts';

/** Says what an action would do. It changes nothing, and receives messages only for a purge. */
export function previewQueueAction(source: Source, action: QueueAction): Promise<Preview> {
  switch (action.kind) {
    case 'pause':
    case 'resume':
      return previewPauseAction(source, action);
    default:
      return assertNever(action);
  }
}

/** Performs an action. The same request a second time has no further effect. */
export function applyQueueAction(source: Source, action: QueueAction): Promise<ActionOutcome> {
  switch (action.kind) {
    case 'pause':
    case 'resume':
      return applyPauseAction(source, action);
    default:
      return assertNever(action);
  }
}
