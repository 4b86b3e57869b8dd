import type { JobId } from '../core/ids.ts';
import { createEngine } from '../jobs/early-send.ts';
import { type EraseResult, eraseJob } from '../jobs/erase.ts';
import {
  type ChangeResult,
  changeJob,
  type OperatorAction,
  previewChange,
} from '../jobs/operator-actions.ts';
import { formatCount } from '../operations/format.ts';
import {
  type CommandResult,
  defineCommand,
  dryRunOption,
  type OptionValues,
  requireReason,
  type Shell,
} from './command.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import { formatJob, jobArguments, parseJobArguments } from './jobs-show.ts';

export const changeOptions = {
  reason: { type: 'string', value: 'TEXT', help: "the reason, which the job's event carries" },
  'dry-run': dryRunOption,
  ...deploymentOptions,
} as const;

export const jobsCancel = defineCommand({
  arguments: jobArguments,
  notes: 'A failed job that holds its group stays failed, and lets the group go on.',
  options: {
    force: {
      type: 'boolean',
      default: false,
      help: 'cancel a running job without waiting for its worker',
    },
    ...changeOptions,
  },
  run: (shell, { reason, force, ...options }, args) =>
    applyAction(shell, options, args, { kind: 'cancel', reason, force }),
});

export const jobsErase = defineCommand({
  arguments: jobArguments,
  options: {
    ...changeOptions,
    reason: { type: 'string', value: 'TEXT', help: "required; the job's tombstone keeps it" },
  },
  notes:
    "If it is interrupted, run it again. docs/reference/cli.md lists the copies that it can't erase.",
  async run(shell, options, args) {
    const id = parseJobArguments(args);
    const reason = requireReason(options.reason);
    const deployment = await connect(shell, options);
    if (options['dry-run']) return previewAction(deployment, id, { kind: 'erase', reason });
    const result = await eraseJob(deployment.backend, id, { reason });
    deployment.printResult({ id, ...result }, formatErasure(id, result));
    return toCommandResult(result.kind);
  },
});

export async function applyAction(
  shell: Shell,
  options: OptionValues<typeof changeOptions>,
  args: readonly string[],
  action: OperatorAction,
): Promise<CommandResult> {
  const id = parseJobArguments(args);
  const deployment = await connect(shell, options);
  if (options['dry-run']) return previewAction(deployment, id, action);
  const result = await changeJob(createEngine(deployment.backend), id, action);
  const freesGroup =
    action.kind === 'cancel' && result.kind === 'changed' && result.job?.status === 'failed';
  if (!freesGroup) return printChange(deployment, id, action.kind, result);
  deployment.printResult({ id, kind: 'changed' }, [`${id}: ${groupGoesOn}`]);
  return 'succeeded';
}

const groupGoesOn = 'it stays failed, and its group goes on';

export function printChange(
  { printResult }: Deployment,
  id: JobId,
  action: OperatorAction['kind'],
  { kind }: ChangeResult,
): CommandResult {
  printResult({ id, kind }, [`${id}: ${describeChange(action, kind)}`]);
  return toCommandResult(kind);
}

/** Prints what an action would do, and the job's current state. */
export async function previewAction(
  { backend, printResult }: Deployment,
  id: JobId,
  action: OperatorAction,
): Promise<CommandResult> {
  const { job, kind } = await previewChange(backend, id, action);
  const effect = ['changed', 'requested', 'woken'].includes(kind)
    ? `${action.kind} this job`
    : 'change nothing';
  const freesGroup = action.kind === 'cancel' && kind === 'changed' && job?.status === 'failed';
  printResult({ id, would: kind }, [
    `would ${effect}: ${freesGroup ? groupGoesOn : describeChange(action.kind, kind)}`,
    ...(job === undefined ? [] : formatJob(job, backend.clock.now())),
  ]);
  return toCommandResult(kind);
}

/** A job that was already in the desired state counts as a success. */
function toCommandResult(kind: ChangeResult['kind']): CommandResult {
  return kind === 'finished' || kind === 'missing' ? 'failed' : 'succeeded';
}

const descriptions = {
  cancel: {
    changed: 'cancelled',
    already: 'already cancelled, or its cancellation is pending',
    finished: 'the job has already ended',
  },
  retry: {
    changed: 'runs again',
    already:
      'already queued, running or waiting. Add --force to take a running job from its worker',
    finished: 'only a failed job that still has its input can be retried',
  },
  erase: { changed: 'erased', already: 'already erased', finished: 'the job has already ended' },
} as const;

export function describeChange(action: OperatorAction['kind'], kind: ChangeResult['kind']): string {
  if (kind === 'missing') return 'there is no such job. Find jobs with "lanekeeper jobs list NAME"';
  if (kind === 'woken') return 'its delay is over, and its next attempt starts now';
  if (kind === 'requested')
    return 'cancellation requested. Add --force to end the job without waiting for its worker';
  return descriptions[action][kind];
}

export function formatErasure(id: JobId, result: EraseResult): readonly string[] {
  const lines = [`${id}: ${describeChange('erase', result.kind)}`];
  if (result.kind === 'missing') return lines;
  const { objects, rows, left } = result;
  lines.push(`deleted ${formatCount(objects, 'object')} and ${formatCount(rows, 'related row')}`);
  if (left > 0)
    lines.push(
      `only the sweeper may delete the remaining ${formatCount(left, 'object')}, and does so in its next run`,
    );
  return lines;
}
