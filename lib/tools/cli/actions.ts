// Performs the actions of lib/tools/operations, and prints their outcomes. A dry run, and the preview before a
// question, print the same sentences as the console's dialog.

import type { ActionOutcome, Preview } from '../operations/action.ts';
import { applyJobAction } from '../operations/jobs/actions/actions.ts';
import { previewJobAction } from '../operations/jobs/actions/preview.ts';
import type { JobAction } from '../operations/jobs/actions/requests.ts';
import { applyQueueAction, previewQueueAction } from '../operations/queues/actions.ts';
import type { QueueAction } from '../operations/queues/views.ts';
import { formatText, joinSentences } from '../operations/text.ts';
import type { CommandResult } from './command.ts';
import { confirm, type RiskyActionOptions } from './confirm.ts';
import type { Deployment } from './deployment.ts';
import { formatDryRun, wrapText } from './format.ts';

/** The job, queue or group on which a command acts. */
type Subject = Readonly<Partial<Record<'name' | 'key' | 'group', string>>>;

interface RunOptions extends Partial<RiskyActionOptions> {
  /** Whether the command shows a preview and asks before it acts. @default false */
  readonly isRisky?: boolean;
  /** Whether the action changes something even though its outcome is `refused`. @default false */
  readonly actsAlthoughRefused?: boolean;
}

interface Action {
  /** `would` is how the action would end. */
  preview(): Promise<Preview & { readonly would: ActionOutcome['kind'] }>;
  apply(): Promise<ActionOutcome>;
}

export function runJobAction(
  deployment: Deployment,
  { name, key }: { readonly name: string; readonly key: string },
  action: JobAction,
  options: RunOptions,
): Promise<CommandResult> {
  const preview = () => previewJobAction(deployment.source, action);
  const apply = () => applyJobAction(deployment.source, action);
  return runAction(deployment, { name, key }, { preview, apply }, options);
}

export function runQueueAction(
  deployment: Deployment,
  subject: Subject,
  action: QueueAction,
  options: RunOptions,
): Promise<CommandResult> {
  async function preview() {
    const result = await previewQueueAction(deployment.source, action);
    return { ...result, would: result.isPossible ? 'done' : 'refused' } as const;
  }
  const apply = () => applyQueueAction(deployment.source, action);
  return runAction(deployment, subject, { preview, apply }, options);
}

async function runAction(
  deployment: Deployment,
  subject: Subject,
  action: Action,
  {
    'dry-run': dryRun = false,
    yes = false,
    isRisky = false,
    actsAlthoughRefused = false,
  }: RunOptions,
): Promise<CommandResult> {
  if (!dryRun && !isRisky) return printOutcome(deployment, subject, await action.apply());

  const { would: kind, effects, title: question } = await action.preview();
  const message = joinSentences(...effects);
  if (dryRun) {
    const lines = formatDryRun(Object.values(subject), effects, deployment.columns);
    deployment.printResult({ ...subject, kind, message: formatText(message), dryRun }, lines);
    return toCommandResult(kind);
  }
  // There is nothing to ask if the action would be refused, or would change nothing.
  const wouldAct = kind === 'done' || (kind === 'refused' && actsAlthoughRefused);
  if (!wouldAct) return printOutcome(deployment, subject, { kind, message });

  const heading = `${Object.values(subject).join(' ')}:`;
  if (!(await confirm(deployment, { heading, effects, question }, { yes }))) return 'failed';
  return printOutcome(deployment, subject, await action.apply());
}

function printOutcome(
  { printResult, columns }: Deployment,
  subject: Subject,
  outcome: ActionOutcome,
): CommandResult {
  const { kind } = outcome;
  const message = formatText(outcome.message);
  const title = Object.values(subject).join(' ');
  const lines = wrapText(title ? `${title}: ${message}` : message, columns);
  printResult({ ...subject, kind, message, dryRun: false }, lines);
  return toCommandResult(kind);
}

/** If there was nothing left to do, the command has succeeded too. */
function toCommandResult(kind: ActionOutcome['kind']): CommandResult {
  return kind === 'done' || kind === 'unchanged' ? 'succeeded' : 'failed';
}
