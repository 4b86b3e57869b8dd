import { busConsumerName } from '../../../core/resources/resources.ts';
import { formatIsoTime } from '../../../core/time.ts';
import { type ReplayReport, replayEvents } from '../../../jobs/outbox/replay.ts';
import { formatCount, formatNumber } from '../../operations/format.ts';
import { defineCommand, defineSinceOption, parseInteger, parseTime } from '../command.ts';
import { actionOptions, connect, type Deployment, withReadProgress } from '../deployment.ts';
import { unknownNameError, usageError } from '../errors.ts';
import { checkJobName, findJob, namesOneJob } from '../jobs/arguments.ts';

export const outboxReplay = defineCommand({
  arguments: { usage: '[NAME [KEY]]', help: 'only events of these jobs', min: 0, max: 2 },
  options: {
    group: { type: 'string', value: 'KEY', help: 'only events of this group' },
    since: defineSinceOption('happened'),
    until: { type: 'string', value: 'TIME', help: 'only what happened before this time' },
    for: { type: 'string', value: 'A,B', help: 'only for these consumers' },
    as: {
      type: 'string',
      value: 'LABEL',
      help: 'those consumers also repeat the events that they remember, once for each LABEL',
    },
    rate: { type: 'string', value: 'N', default: '100', help: 'maximum events per second' },
    ...actionOptions,
  },
  notes: `Without --for, every consumer repeats the events that are older than 36 days, because it has forgotten them.
Without a KEY, it needs --since or --group, and scans the entire jobs table.
The exit code is 1 if the topic didn't accept all events, or if a job could not be read.`,
  examples: [
    'invoice --since 2026-01-01T00:00Z --for totals',
    'invoice inv-7 --for mail --as fix',
  ] as const,
  async run(shell, options, args) {
    const { group, 'dry-run': dryRun } = options;
    const consumers = options.for?.split(',');
    if (options.as !== undefined && consumers === undefined)
      throw usageError('--as needs --for, with the consumers that process the events again');
    const rate = parseInteger('--rate', options.rate);
    const deployment = await connect(shell, options);
    const { source } = deployment;
    const [since, until] = (['since', 'until'] as const)
      .map((flag) => parseTime(`--${flag}`, options[flag], source.backend.clock.now()))
      .map((time) => (time === undefined ? undefined : formatIsoTime(time)));
    const job = namesOneJob(args) ? (await findJob(source, args)).id : undefined;
    const name = job === undefined ? args[0] : undefined;
    if (name !== undefined) await checkJobName(source, name);
    if (consumers !== undefined) checkConsumers(deployment, consumers);
    const report = await replayEvents(
      withReadProgress(shell, source).backend,
      { job, group, name, since, until },
      { for: consumers, as: options.as, rate, dryRun },
    );
    deployment.printResult({ ...report, dryRun }, formatReplay(report, dryRun));
    if (report.events > 0) deployment.log(describeSkipping(options.as));
    return report.unsent.length + report.unreadable === 0 ? 'succeeded' : 'failed';
  },
});

function describeSkipping(label: string | undefined): string {
  if (label !== undefined)
    return `Consumers skip the events that they have already processed with --as ${label}.`;
  return 'Consumers skip the events that they have already processed in the last 36 days. To repeat those, use --for CONSUMER with --as LABEL.';
}

/** With a misspelled name, all consumers would skip the replay. */
function checkConsumers({ source, log }: Deployment, names: readonly string[]): void {
  const known = source.catalog.queues
    .filter(({ kind }) => kind === 'consumer')
    .map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  if (known.some((name) => name !== busConsumerName))
    throw unknownNameError('consumer', unknown, known);
  log(`this deployment lists no consumers. The replay has no effect unless "${unknown}" exists`);
}

function formatReplay(report: ReplayReport, dryRun: boolean): readonly string[] {
  const { sent, unsent, erased, incomplete, unreadable } = report;
  const total = `${formatCount(report.events, 'event')} from ${formatCount(report.jobs, 'job')}`;
  const lines = [dryRun ? `would send ${total}` : `sent ${formatNumber(sent)} of ${total}`];
  if (unsent[0] !== undefined)
    lines.push(
      `could not send ${formatCount(unsent.length, 'event')}, starting with ${unsent[0].event} of group ${unsent[0].group}`,
      'Run the command again when the topic has recovered. Consumers recognize duplicates by their ids',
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
