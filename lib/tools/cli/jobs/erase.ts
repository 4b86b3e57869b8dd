import { previewChange } from '../../../jobs/client/operator-actions.ts';
import { type EraseResult, eraseJob } from '../../../jobs/maintenance/erase.ts';
import { formatCount } from '../../operations/format.ts';
import { defineCommand } from '../command.ts';
import { actionOptions, connect } from '../deployment.ts';
import { usageError } from '../errors.ts';
import { findJob, jobArguments } from './arguments.ts';

export const jobsErase = defineCommand({
  arguments: jobArguments,
  options: {
    reason: { type: 'string', value: 'TEXT', help: 'required; the erased job keeps this text' },
    ...actionOptions,
  },
  notes: `If it is interrupted, run it again. The job's key, its group and the ids of unread notifications stay.
Copies stay in the table's stream (24 hours), in queues (14 days), in old versions of files (30 days),
in backups (35 days), and in whatever your consumers have saved.`,
  examples: ['invoice inv-7 --reason "request 512"'] as const,
  async run(shell, options, args) {
    const { reason, 'dry-run': dryRun } = options;
    if (!reason) throw usageError("--reason TEXT is required, because this change can't be undone");
    const { source, printResult } = await connect(shell, options);
    const { id, name, key } = await findJob(source, args);
    if (dryRun) {
      const { kind } = await previewChange(source.backend, id, { kind: 'erase', reason });
      const effect = kind === 'changed' ? 'would be erased' : 'is already erased';
      printResult({ name, key, kind, dryRun }, [`${name} ${key} ${effect}`]);
    } else {
      const result = await eraseJob(source.backend, id, { reason });
      printResult({ name, key, ...result, dryRun }, [`${name} ${key}: ${describeErasure(result)}`]);
    }
    return 'succeeded';
  },
});

export function describeErasure(result: EraseResult): string {
  if (result.kind === 'missing') return 'The job has just expired.';
  const { kind, objects, rows, left } = result;
  const deleted = `Deleted ${formatCount(objects, 'file')} and ${formatCount(rows, 'related row')}.`;
  const rest =
    left > 0 ? ` The next cleanup deletes the remaining ${formatCount(left, 'file')}.` : '';
  return `The job ${kind === 'changed' ? 'is' : 'was already'} erased. ${deleted}${rest}`;
}
