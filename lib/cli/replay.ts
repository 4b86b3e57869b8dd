import { formatCount, formatNumber } from '../operations/format.ts';
import { type ReplayReport, replayEvents } from '../outbox/replay.ts';
import { defineCommand, dryRunOption, parseInteger } from './command.ts';
import { connect, deploymentOptions } from './deployment.ts';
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
    kind: { type: 'string', value: 'NAME', help: 'only events of jobs with this name' },
    for: { type: 'string', value: 'A,B', help: 'the consumers that process the events again' },
    as: {
      type: 'string',
      value: 'NAME',
      help: 'a name for this replay; those consumers process an event once for each name',
    },
    rate: { type: 'string', value: 'N', default: '100', help: 'maximum events per second' },
    'dry-run': dryRunOption,
    ...deploymentOptions,
  },
  notes: `Consumers that --for doesn't name ignore the events that they have already processed.
Without a job, it scans the entire jobs table.
The exit code is 1 if a target didn't accept all events, or if a row is malformed or from a newer deployment.`,
  async run(shell, options, args) {
    const { group, kind, since, until, 'dry-run': dryRun } = options;
    const reprocessBy = parseReprocessBy(options.as, options.for);
    const rate = parseInteger('--rate', options.rate);
    const job = args.length === 0 ? undefined : parseJobArguments(args);
    const deployment = await connect(shell, options);
    const report = await replayEvents(
      withReadProgress(deployment),
      { job, group, kind, since, until },
      { reprocessBy, rate, dryRun },
    );
    deployment.printResult({ ...report, dryRun }, formatReport(report, dryRun));
    return report.unsent.length + report.unreadable === 0 ? 'succeeded' : 'failed';
  },
});

function parseReprocessBy(name: string | undefined, consumers: string | undefined) {
  if (name === undefined && consumers === undefined) return undefined;
  if (name === undefined || consumers === undefined)
    throw usageError('--as and --for must be used together');
  return { name, consumers: consumers.split(',') };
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
