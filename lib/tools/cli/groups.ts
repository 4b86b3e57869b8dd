import { fatal } from '../../core/failures/failure.ts';
import { isQueueOrConsumer, listGroupNames } from '../operations/catalog.ts';
import { readGroup } from '../operations/lines/groups.ts';
import { listItems } from '../operations/section.ts';
import type { Source } from '../operations/source.ts';
import { formatText } from '../operations/text.ts';
import { runJobAction, runQueueAction } from './actions.ts';
import { type Arguments, type Command, defineCommand } from './command.ts';
import { actionOptions, connect, deploymentOptions } from './deployment.ts';
import { unknownNameError } from './errors.ts';
import { joinParagraphs } from './format.ts';
import { formatJobs, toJobJson } from './jobs/list.ts';

const groupArguments: Arguments = {
  usage: 'NAME KEY',
  help: "a job, a queue or a consumer, and the group's key",
  min: 2,
  max: 2,
};

export const groupsShow = defineCommand({
  arguments: groupArguments,
  options: deploymentOptions,
  examples: ['payout seller-7', 'webhooks cust-2'] as const,
  async run(shell, options, [name = '', group = '']) {
    const { source, printResult } = await connect(shell, options);
    const { isBlocked, causes, line } = await readKnownGroup(source, name, group);
    const jobs = line ? [...line.holders, ...listItems(line.waiting)] : [];
    const sentences = causes.map((cause) => [cause.title, cause.detail].map(formatText).join('. '));
    const error = jobs[0]?.error ?? causes[0]?.message?.error;
    const errorText = causes[0]?.message?.message;
    if (errorText) sentences.push(`${error}: ${errorText}`);
    const message = sentences.join(' ');
    printResult(
      { name, group, isBlocked, error, message, jobs: jobs.map(toJobJson) },
      joinParagraphs([
        [`Group ${group} of ${name} is ${isBlocked ? 'blocked' : 'not blocked'}.`, ...sentences],
        formatJobs(jobs, source.backend.clock.now()),
      ]),
    );
    return 'succeeded';
  },
});

export const groupsRetry = defineGroupCommand(
  'retry',
  'If it fails again, the group keeps waiting.',
);

export const groupsSkip = defineGroupCommand(
  'skip',
  "A job is cancelled, which can't be undone. A message becomes a dead letter.",
);

function defineGroupCommand(verb: 'retry' | 'skip', notes: string): Command {
  return defineCommand({
    arguments: groupArguments,
    options: {
      reason: {
        type: 'string',
        value: 'TEXT',
        help: 'why; the job or dead letter keeps this text',
      },
      ...actionOptions,
    },
    notes,
    examples: ['payout seller-7', 'webhooks cust-2'],
    async run(shell, { reason, 'dry-run': dryRun, ...options }, [name = '', group = '']) {
      const deployment = await connect(shell, options);
      const { isBlocked, causes, line } = await readKnownGroup(deployment.source, name, group);
      const message = causes[0]?.message;
      if (message !== undefined) {
        const first = { queue: name, group: message.group, messageId: message.id };
        const action = { kind: `${verb}-message`, ...first, reason } as const;
        return runQueueAction(deployment, { name, group }, action, dryRun);
      }
      const job = line?.holders[0];
      if (job === undefined || !(isBlocked || (verb === 'retry' && job.reason === 'retry')))
        throw fatal(
          'group-not-blocked',
          `group ${group} of ${name} has no failed job or message to ${verb}. "lanekeeper groups show" says what it waits for`,
        );
      const kind = verb === 'skip' ? 'cancel' : 'retry';
      return runJobAction(deployment, job, { kind, job, reason }, dryRun);
    },
  });
}

function readKnownGroup(source: Source, name: string, key: string) {
  const { jobs, queues } = source.catalog;
  const withGroups = jobs.filter(({ group }) => group !== undefined);
  const known = [...withGroups, ...queues.filter(isQueueOrConsumer)].map((each) => each.name);
  if ([...known, ...listGroupNames(source.catalog)].includes(name))
    return readGroup(source, { name, key }, true);
  throw unknownNameError('job with groups or queue', name, known);
}
