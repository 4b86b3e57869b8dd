// The command `lanekeeper outbox replay`, which publishes old events from the jobs' rows to the SNS topic again.

import { replayEvents } from '../../operations/declarations/events.ts';
import { formatText, joinSentences } from '../../operations/text.ts';
import { riskyActionOptions } from '../confirm.ts';
import { connect } from '../deployment.ts';
import { usageError } from '../errors.ts';
import { formatDryRun, wrapText } from '../format.ts';
import { defineOperationCommand } from '../operation-command.ts';
import { runAction } from '../run-action.ts';

export const outboxReplay = defineOperationCommand({
  operations: [replayEvents] as const,
  arguments: {
    usage: '[NAME [KEY]]',
    help: 'only events of the jobs with this name, or of one job',
    min: 0,
    max: 2,
  },
  options: riskyActionOptions,
  notes: `Use this command to give old events to a new consumer, or to a consumer that has
missed them. It counts the events, shows what they will cause, and asks first.

Without --for, every consumer receives the events. A consumer remembers for only
36 days which events it has processed, so older events need --for. To name a
subscriber that isn't part of this deployment, write --for external:NAME.

To make a consumer also repeat the events that it remembers, add --as with any
label, such as "fixed-template". The consumer repeats each event once for that
label, and skips it if you run the same command again within 36 days.

A projection, which builds a table from events, skips the events that it has
applied, even with --as. But a replay can bring back a row that a projection has
removed more than 36 days ago, unless it includes the event that removed it.

Unless you name one job with its KEY, you must pass --since or --group. Even
with those filters, the command has to scan the whole jobs table.

The exit code is 1 if the SNS topic didn't accept all events, or if the row of a
job could not be read.`,
  examples: [
    'invoice --since 2026-01-01T00:00Z --for totals',
    'invoice inv-7 --for mail --as fix',
  ] as const,
  async run(shell, { options, toRequest }) {
    const request = toRequest(replayEvents);
    if (request.as !== undefined && request.for === undefined)
      throw usageError(
        '--as works only together with --for. Name the consumers that should process the events again, as in --for mail,audit',
      );
    const { printResult, columns } = shell;
    const dryRun = options['dry-run'];
    return runAction(await connect(shell, options), replayEvents, request, {
      ...options,
      subject: { name: 'replay' },
      printPreview({ report, effects }) {
        const lines = dryRun
          ? formatDryRun(['replay'], effects, columns)
          : wrapText(formatText(joinSentences(...effects)), columns);
        printResult({ ...report, dryRun }, lines);
        return report?.unreadable === 0 ? 'succeeded' : 'failed';
      },
      printOutcome({ kind, message, report }) {
        printResult({ ...report, dryRun }, wrapText(formatText(message), columns));
        return kind === 'done' ? 'succeeded' : 'failed';
      },
    });
  },
});
