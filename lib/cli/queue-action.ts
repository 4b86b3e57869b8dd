import { applyQueueAction, previewQueueAction } from '../operations/queues/actions.ts';
import type { QueueAction } from '../operations/queues/views.ts';
import { formatText } from '../operations/text.ts';
import type { CommandResult } from './command.ts';
import type { Deployment } from './deployment.ts';

/** Performs an action and prints its outcome. A dry run prints what the console's dialog would say. */
export async function runQueueAction(
  { source, printResult }: Deployment,
  action: QueueAction,
  dryRun: boolean,
): Promise<CommandResult> {
  if (dryRun) {
    const { isPossible, ...preview } = await previewQueueAction(source, action);
    const effects = preview.effects.map(formatText);
    printResult({ action, dryRun, isPossible, effects }, [
      'A dry run changes nothing. Without it:',
      ...effects,
    ]);
    return isPossible ? 'succeeded' : 'failed';
  }
  const { kind, ...outcome } = await applyQueueAction(source, action);
  const message = formatText(outcome.message);
  printResult({ action, dryRun, kind, message }, [message]);
  return kind === 'done' || kind === 'unchanged' ? 'succeeded' : 'failed';
}
