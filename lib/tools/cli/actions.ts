// Performs the actions of lib/tools/operations, and prints their outcomes. A dry run prints what the console's dialog
// would say.

import type { ActionOutcome, Preview } from '../operations/action.ts';
import { applyJobAction } from '../operations/jobs/actions/actions.ts';
import { previewJobAction } from '../operations/jobs/actions/preview.ts';
import type { JobAction } from '../operations/jobs/actions/requests.ts';
import { applyQueueAction, previewQueueAction } from '../operations/queues/actions.ts';
import type { QueueAction } from '../operations/queues/views.ts';
import { formatText } from '../operations/text.ts';
import type { CommandResult } from './command.ts';
import type { Deployment } from './deployment.ts';

export async function runJobAction(
  deployment: Deployment,
  { name, key }: { readonly name: string; readonly key: string },
  action: JobAction,
  dryRun: boolean,
): Promise<CommandResult> {
  const { source } = deployment;
  const result = await (dryRun ? previewJobAction : applyJobAction)(source, action);
  const kind = 'would' in result ? result.would : result.kind;
  return printOutcome(deployment, { name, key }, { ...result, kind });
}

export async function runQueueAction(
  deployment: Deployment,
  subject: Subject,
  action: QueueAction,
  dryRun: boolean,
): Promise<CommandResult> {
  const result = await (dryRun ? previewQueueAction : applyQueueAction)(deployment.source, action);
  if ('kind' in result) return printOutcome(deployment, subject, result);
  return printOutcome(deployment, subject, {
    ...result,
    kind: result.isPossible ? 'done' : 'refused',
  });
}

/** The job, queue or group on which a command acts. */
type Subject = Readonly<Partial<Record<'name' | 'key' | 'group', string>>>;

function printOutcome(
  { printResult }: Deployment,
  subject: Subject,
  result: ActionOutcome | (Preview & Pick<ActionOutcome, 'kind'>),
): CommandResult {
  const { kind } = result;
  const dryRun = 'effects' in result;
  const message = (dryRun ? result.effects : [result.message]).map(formatText).join(' ');
  const title = [...Object.values(subject), ...(dryRun ? ['(dry run)'] : [])].join(' ');
  printResult({ ...subject, kind, message, dryRun }, [title ? `${title}: ${message}` : message]);
  // If there was nothing left to do, the command has succeeded too.
  return kind === 'done' || kind === 'unchanged' ? 'succeeded' : 'failed';
}
