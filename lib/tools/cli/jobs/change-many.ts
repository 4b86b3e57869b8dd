// Runs `lanekeeper jobs retry` or `lanekeeper jobs cancel` on all jobs that match some filters.

import { checkReason } from '../../../jobs/client/operator-actions.ts';
import { cancelJobs, retryJobs } from '../../operations/declarations/jobs.ts';
import { formatCount } from '../../operations/format.ts';
import type { BulkAction, BulkOutcome } from '../../operations/jobs/actions/requests.ts';
import { hasFilter } from '../../operations/jobs/filters.ts';
import type { RequestOf } from '../../operations/operation.ts';
import { formatText } from '../../operations/text.ts';
import type { CommandResult, OptionValues, Shell } from '../command.ts';
import type { riskyActionOptions } from '../confirm.ts';
import { connect, type Deployment } from '../deployment.ts';
import { usageError } from '../errors.ts';
import { formatFacts, formatFields, wrapText } from '../format.ts';
import { runAction } from '../run-action.ts';
import { toJobJson } from './list.ts';

type BulkRequest = RequestOf<typeof retryJobs> | RequestOf<typeof cancelJobs>;
type Preview = Awaited<ReturnType<typeof cancelJobs.preview>>;

export async function changeMany(
  shell: Shell,
  kind: BulkAction['kind'],
  request: BulkRequest,
  options: OptionValues<typeof riskyActionOptions>,
): Promise<CommandResult> {
  // In a script, a KEY may be missing only because its variable is not set.
  if (!hasFilter(request))
    throw usageError(
      `pass a KEY, or a filter such as --status ${kind === 'retry' ? 'failed' : 'waiting'}`,
    );
  checkReason(request.reason);
  const { name = '' } = request;
  const deployment = await connect(shell, options);
  const formatHeading = ({ pins }: Preview) =>
    `${name}: ${formatCount(pins.jobs.length, 'job')} to ${kind}`;
  const action = (kind === 'retry' ? retryJobs : cancelJobs) as typeof cancelJobs;
  return runAction(deployment, action, request, {
    ...options,
    subject: { name },
    formatHeading,
    printPreview(preview) {
      const { effects, quotes, isPossible, left } = preview;
      // The jobs' error messages may be personal data, which we keep out of the JSON.
      const sentences = effects.filter((effect) => !quotes.includes(effect)).map(formatText);
      const result = { done: 0, left, message: sentences.join(' '), dryRun: options['dry-run'] };
      deployment.printResult(
        { ...toJson(name, preview), ...result },
        isPossible ? [formatHeading(preview), ...formatFacts(effects, shell.columns)] : sentences,
      );
      return left === 0 ? 'succeeded' : 'failed';
    },
    printOutcome: (outcome, preview) => printOutcome(deployment, name, outcome, preview),
  });
}

function toJson(name: string, { pins, errors }: Preview): object {
  return { name, selected: pins.jobs.length, errors };
}

function printOutcome(
  { printResult, columns }: Deployment,
  name: string,
  outcome: BulkOutcome,
  preview: Preview,
): CommandResult {
  const { done, left: refusals } = outcome;
  // Count the jobs that the preview has left out, plus the jobs of the preview that we didn't change, for example
  // because the change was refused, or because their state was no longer the same as in the preview.
  const left = preview.left + preview.pins.jobs.length - done;
  const message = formatText(outcome.message);
  const refused = refusals.map(({ job, why }) => toJobJson({ ...job, activity: why }));
  printResult({ ...toJson(name, preview), done, left, refused, message, dryRun: false }, [
    ...wrapText(outcome.message, columns),
    ...formatFields(
      refusals.map(({ job, why }) => [`  ${job.key}`, why]),
      columns,
    ),
  ]);
  return left === 0 ? 'succeeded' : 'failed';
}
