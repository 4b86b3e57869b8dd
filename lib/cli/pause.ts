import { type Mapping, MappingClient } from '../aws/mappings.ts';
import { listJobNames, type QueueAddress } from '../aws/queues.ts';
import { permanent } from '../core/failure.ts';
import { addDuration, type Duration, seconds } from '../core/time.ts';
import { formatCount } from '../operations/format.ts';
import { type Command, defineCommand, dryRunOption, parseInteger } from './command.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import { formatTable } from './format.ts';

export const pause = defineMappingCommand('pause', 'Disabling', 'Disabled');
export const resume = defineMappingCommand('resume', 'Enabling', 'Enabled');

/** Defines a command that takes all event source mappings of a queue through `pendingState` to `finalState`. */
function defineMappingCommand(verb: string, pendingState: string, finalState: string): Command {
  return defineCommand({
    arguments: {
      usage: 'QUEUE',
      help: "the name of a job or a target, or a queue's name, URL or ARN",
      min: 1,
      max: 1,
    },
    options: {
      wait: { type: 'string', value: 'SECONDS', default: '120', help: 'time to wait for Lambda' },
      'dry-run': dryRunOption,
      ...deploymentOptions,
    },
    async run(shell, options, [queueName = '']) {
      const timeout = seconds(parseInteger('--wait', options.wait));
      const dryRun = options['dry-run'];
      const deployment = await connect(shell, options);
      const client = new MappingClient(deployment.env);
      const queue = await client.listForQueue(queueName);
      if (queue.mappings.length === 0)
        throw permanent(
          'queue-unread',
          `no event source mapping reads ${queue.arn}, so there is nothing to ${verb}. If containers read it, scale their service instead`,
        );

      warnIfShared(deployment, queue);

      // Lambda rejects an update while the same change is under way.
      const updates = queue.mappings.filter(
        ({ state }) => state !== pendingState && state !== finalState,
      );
      let { mappings } = queue;
      if (!dryRun) {
        for (const mapping of updates) await client.setEnabled(mapping, finalState === 'Enabled');
        const refresh = () => Promise.all(queue.mappings.map((mapping) => client.refresh(mapping)));
        mappings = await waitForState(deployment, refresh, finalState, timeout);
      }
      deployment.printResult({ queue: queue.arn, dryRun, mappings }, [
        formatSummary(verb, updates.length, dryRun),
        ...formatMappings(mappings),
      ]);
      return dryRun || mappings.every(({ state }) => state === finalState) ? 'succeeded' : 'failed';
    },
  });
}

function warnIfShared({ env, log }: Deployment, queue: QueueAddress): void {
  const jobNames = listJobNames(queue, env);
  if (jobNames.length > 1) log(`the queue is shared, so this affects ${jobNames.join(', ')}`);
}

/** Polls the mappings until all have reached the state or the time is up, and returns them as they are then. */
async function waitForState(
  { backend: { clock }, log }: Deployment,
  refresh: () => Promise<readonly Mapping[]>,
  finalState: string,
  timeout: Duration,
): Promise<readonly Mapping[]> {
  const deadline = addDuration(clock.now(), timeout);
  for (;;) {
    const mappings = await refresh();
    const pending = mappings.filter(({ state }) => state !== finalState);
    if (pending.length === 0) return mappings;
    if (clock.now() >= deadline) {
      log(
        `state-not-reached: not all mappings are ${finalState} yet. Run the command again, or check them in Lambda`,
      );
      return mappings;
    }
    log(`waiting for ${pending.map(({ id, state }) => `${id} (${state})`).join(', ')}`);
    await clock.sleep(seconds(2));
  }
}

function formatSummary(verb: string, count: number, dryRun: boolean): string {
  if (count === 0) return `nothing to ${verb}: the change is already done or under way`;
  return `${dryRun ? 'would send' : 'sent'} a request to ${verb} ${formatCount(count, 'event source mapping')}`;
}

function formatMappings(mappings: readonly Mapping[]): readonly string[] {
  return formatTable(
    mappings.map(({ id, state, functionArn }) => ({ mapping: id, state, function: functionArn })),
  );
}
