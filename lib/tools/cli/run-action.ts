// Runs an action for a command. A dry run, and the preview before a question, print the sentences of the console's dialog.

import type * as v from 'valibot';
import type { ActionOutcome } from '../operations/action.ts';
import type { Action, ActionPreview } from '../operations/operation.ts';
import { formatText, joinSentences } from '../operations/text.ts';
import type { CommandResult } from './command.ts';
import { confirm, type RiskyActionOptions } from './confirm.ts';
import { type Deployment, withReadProgress } from './deployment.ts';
import { formatDryRun, wrapText } from './format.ts';
import { createCall, parseCommandRequest } from './operation-command.ts';

interface RunOptions<Previewed, Outcome> extends Partial<RiskyActionOptions> {
  /** The job, queue, group or tenant on which the command acts. It begins the output, and is part of the JSON. */
  readonly subject: Readonly<Partial<Record<'name' | 'key' | 'group' | 'tenant', string>>>;
  /** Replaces the line above the preview that comes before the question. */
  formatHeading?(preview: Previewed): string;
  /** Replaces the usual output of a dry run, and of an action that has nothing to do. */
  printPreview?(preview: Previewed): CommandResult | Promise<CommandResult>;
  /** Replaces the usual output of an action that has run. */
  printOutcome?(outcome: Outcome, preview: Previewed): CommandResult;
}

/** Previews an action, asks the operator if it is risky, and applies it. */
export async function runAction<
  Schema extends v.GenericSchema,
  Previewed extends ActionPreview<object>,
  Outcome extends ActionOutcome,
>(
  deployment: Deployment,
  action: Action<string, Schema, Previewed, Outcome>,
  request: v.InferInput<Schema> & object,
  options: RunOptions<Previewed, Outcome>,
): Promise<CommandResult> {
  const { source, printResult } = deployment;
  const { subject, 'dry-run': dryRun = false, yes = false } = options;
  const call = createCall(deployment, yes && !dryRun);
  const input = parseCommandRequest(action, request);
  const preview = await action.preview(withReadProgress(deployment, source), input, call);
  const { effects, title: question, isPossible, isRisky, pins } = preview;
  if (dryRun || !isPossible)
    return options.printPreview?.(preview) ?? printPreview(deployment, subject, preview, dryRun);

  const heading = options.formatHeading?.(preview) ?? `${Object.values(subject).join(' ')}:`;
  if (isRisky && !(await confirm(deployment, { heading, effects, question }, { yes })))
    return 'failed';

  const outcome = await action.apply(source, parseCommandRequest(action, { ...request, ...pins }), {
    ...call,
    onItem: ({ json, line }) => printResult(json, [line]),
  });
  return options.printOutcome?.(outcome, preview) ?? printOutcome(deployment, subject, outcome);
}

/** Runs an action that never asks. Only a dry run needs its preview, which would otherwise repeat the action's reads. */
export async function runSafeAction<
  Schema extends v.GenericSchema,
  Previewed extends ActionPreview<object>,
  Outcome extends ActionOutcome,
>(
  deployment: Deployment,
  action: Action<string, Schema, Previewed, Outcome>,
  request: v.InferInput<Schema> & object,
  options: Omit<RunOptions<Previewed, Outcome>, 'printOutcome'> & {
    printOutcome?(outcome: Outcome): CommandResult;
  },
): Promise<CommandResult> {
  if (options['dry-run']) return runAction(deployment, action, request, options);
  const input = parseCommandRequest(action, request);
  const outcome = await action.apply(deployment.source, input, createCall(deployment));
  return options.printOutcome?.(outcome) ?? printOutcome(deployment, options.subject, outcome);
}

function printPreview(
  deployment: Deployment,
  subject: object,
  { would, isPossible, effects }: ActionPreview<object>,
  dryRun: boolean,
): CommandResult {
  const kind = would ?? (isPossible ? 'done' : 'refused');
  const message = joinSentences(...effects);
  if (!dryRun) return printOutcome(deployment, subject, { kind, message });
  const lines = formatDryRun(Object.values(subject), effects, deployment.columns);
  deployment.printResult({ ...subject, kind, message: formatText(message), dryRun }, lines);
  return toCommandResult(kind);
}

function printOutcome(
  { printResult, columns }: Deployment,
  subject: object,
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
