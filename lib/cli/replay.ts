import { busConsumerName } from '../core/resources.ts';
import { formatCount, formatNumber } from '../operations/format.ts';
import { type ReplayReport, replayEvents } from '../outbox/replay.ts';
import { defineCommand, dryRunOption, parseInteger } from './command.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';
import { jobArguments, parseJobArguments } from './jobs-show.ts';
import { withReadProgress } from './read-progress.ts';

export const replay = defineCommand({
  arguments: { ...jobArguments, help: 'only events of this job (optional)', min: 0 },
  options: {
    group: { type: 'string', value: 'ID', help: 'only events of this message group' },
    since: {
      type: 'string',
      value: 'TIME',
      help: 'only events since this time, such as 2026-12-01T13:00:00Z',
    },
    until: { type: 'string', value: 'TIME', help: 'only events before this time' },
    name: { type: 'string', value: 'NAME', help: 'only events of jobs with this name' },
    for: {
      type: 'string',
      value: 'A,B',
      help: 'only for these consumers; all others skip the events',
    },
    as: {
      type: 'string',
      value: 'NAME',
      help: 'those consumers also repeat the events that they remember, once for each NAME',
    },
    rate: { type: 'string', value: 'N', default: '100', help: 'maximum events per second' },
    'dry-run': dryRunOption,
    ...deploymentOptions,
  },
  notes: `Without --for, every consumer repeats the events that are older than 36 days, because it has forgotten them.
Without a job, it scans the entire jobs table.
The exit code is 1 if a target didn't accept all events, or if a row is malformed or from a newer deployment.`,
  async run(shell, options, args) {
    const { group, name, since, until, 'dry-run': dryRun } = options;
    const consumers = options.for?.split(',');
    if (options.as !== undefined && consumers === undefined)
      throw usageError('--as needs --for, with the consumers that process the events again');
    const rate = parseInteger('--rate', options.rate);
    const job = args.length === 0 ? undefined : parseJobArguments(args);
    const deployment = await connect(shell, options);
    if (consumers !== undefined) checkConsumers(deployment, consumers);
    const report = await replayEvents(
      withReadProgress(deployment),
      { job, group, name, since, until },
      { for: consumers, as: options.as, rate, dryRun },
    );
    deployment.printResult({ ...report, dryRun }, formatReport(report, dryRun));
    return report.unsent.length + report.unreadable === 0 ? 'succeeded' : 'failed';
  },
});

/** With a misspelled name, all consumers would skip the replay. */
function checkConsumers({ source, log }: Deployment, names: readonly string[]): void {
  const known = source.catalog.queues
    .filter(({ kind }) => kind === 'consumer')
    .map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  if (known.some((name) => name !== busConsumerName))
    throw usageError(
      `--for names "${unknown}", which is no consumer of this deployment. Use one of ${known.join(', ')}. For a consumer in another app, call replayEvents`,
    );
  log(`this deployment lists no consumers. The replay has no effect unless "${unknown}" exists`);
}

function formatReport(report: ReplayReport, dryRun: boolean): readonly string[] {
  const { sent, unsent, erased, incomplete, unreadable } = report;
  const total = `${formatCount(report.events, 'event')} from ${formatCount(report.jobs, 'job')}`;
  const lines = [dryRun ? `would send ${total}` : `sent ${formatNumber(sent)} of ${total}`];
  if (unsent[0] !== undefined)
    lines.push(
      `could not send ${formatCount(unsent.length, 'event')}, starting with ${unsent[0].event} of group ${unsent[0].group}`,
      'Run the command again when the target has recovered. Consumers recognize duplicates by their ids',
    );
  if (erased > 0) lines.push(`skipped ${formatCount(erased, 'event')} erased during the replay`);
  if (unreadable > 0)
    lines.push(
      `skipped ${formatCount(unreadable, 'job')} written by a newer deployment, or malformed`,
    );
  if (incomplete.length > 0)
    lines.push(
      `the earliest events of at least ${formatCount(incomplete.length, 'job')} are no longer stored, starting with ${incomplete[0]}`,
    );
  return lines;
}
