import type { JobId } from '../core/ids.ts';
import { previewChange } from '../jobs/client/operator-actions.ts';
import { type EraseResult, eraseJob } from '../jobs/maintenance/erase.ts';
import type { Outcome } from '../operations/action.ts';
import { formatCount } from '../operations/format.ts';
import { applyJobAction } from '../operations/jobs/actions.ts';
import { previewJobAction } from '../operations/jobs/preview.ts';
import type { JobAction } from '../operations/jobs/requests.ts';
import { formatText } from '../operations/text.ts';
import { type CommandResult, defineCommand, dryRunOption, requireReason } from './command.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import { jobArguments, parseJobArguments } from './jobs-show.ts';

export const changeOptions = {
  reason: { type: 'string', value: 'TEXT', help: "the reason, which the job's event carries" },
  'dry-run': dryRunOption,
  ...deploymentOptions,
} as const;

export const jobsCancel = defineCommand({
  arguments: jobArguments,
  notes:
    'A failed job can be cancelled too. No retry runs it then, and a group that it blocks goes on.',
  options: {
    force: {
      type: 'boolean',
      default: false,
      help: 'cancel a running job without waiting for its worker',
    },
    ...changeOptions,
  },
  async run(shell, options, args) {
    const { force, reason } = options;
    const action = { kind: 'cancel', job: { id: parseJobArguments(args) }, force, reason } as const;
    return runJobAction(await connect(shell, options), action, options['dry-run']);
  },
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
    const { backend, printResult } = await connect(shell, options);
    if (options['dry-run']) {
      const { kind } = await previewChange(backend, id, { kind: 'erase', reason });
      const effect = kind === 'changed' ? 'would be erased' : describeErasure(kind);
      printResult({ id, would: kind }, [`${id}: ${effect}`]);
      return kind === 'missing' ? 'failed' : 'succeeded';
    }
    const result = await eraseJob(backend, id, { reason });
    printResult({ id, ...result }, formatErasure(id, result));
    return result.kind === 'missing' ? 'failed' : 'succeeded';
  },
});

/** Performs an action and prints its outcome. A dry run prints what the console's dialog would say. */
export async function runJobAction(
  deployment: Pick<Deployment, 'source' | 'printResult'>,
  action: JobAction,
  dryRun: boolean,
): Promise<CommandResult> {
  const kind = await printJobAction(deployment, action, dryRun);
  // A job that was already in the desired state counts as a success.
  return kind === 'done' || kind === 'unchanged' ? 'succeeded' : 'failed';
}

export async function printJobAction(
  { source, printResult }: Pick<Deployment, 'source' | 'printResult'>,
  action: JobAction,
  dryRun: boolean,
): Promise<Outcome['kind']> {
  if (dryRun) {
    const { id, would, ...preview } = await previewJobAction(source, action);
    const effects = preview.effects.map(formatText);
    printResult({ id, would, effects }, [`${id} (dry run): ${effects.join(' ')}`]);
    return would;
  }
  const { id, kind, ...outcome } = await applyJobAction(source, action);
  const message = formatText(outcome.message);
  printResult({ id, kind, message }, [`${id}: ${message}`]);
  return kind;
}

function describeErasure(kind: string): string {
  if (kind === 'missing') return 'there is no such job. Find jobs with "lanekeeper jobs list NAME"';
  return kind === 'changed' ? 'erased' : 'already erased';
}

export function formatErasure(id: JobId, result: EraseResult): readonly string[] {
  const lines = [`${id}: ${describeErasure(result.kind)}`];
  if (result.kind === 'missing') return lines;
  const { objects, rows, left } = result;
  lines.push(`deleted ${formatCount(objects, 'object')} and ${formatCount(rows, 'related row')}`);
  if (left > 0)
    lines.push(
      `only the sweeper may delete the remaining ${formatCount(left, 'object')}, and does so in its next run`,
    );
  return lines;
}
