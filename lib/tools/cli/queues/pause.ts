import { transient } from '../../../core/failures/failure.ts';
import { addDuration, type Duration, seconds } from '../../../core/time.ts';
import { findQueue } from '../../operations/queues/find-queue.ts';
import { mappingStates } from '../../operations/queues/pause.ts';
import type { PauseAction } from '../../operations/queues/views.ts';
import { runQueueAction } from '../actions.ts';
import { type Command, defineCommand, parseInteger, queueArgument } from '../command.ts';
import { actionOptions, connect, type Deployment } from '../deployment.ts';

export const queuesPause = definePauseCommand('pause');
export const queuesResume = definePauseCommand('resume');

function definePauseCommand(kind: PauseAction['kind']): Command {
  return defineCommand({
    arguments: queueArgument,
    options: {
      wait: { type: 'string', value: 'SECONDS', default: '120', help: 'time to wait for Lambda' },
      ...actionOptions,
    },
    examples: ['invoice --stack shop'],
    async run(shell, options, [queue = '']) {
      const timeout = seconds(parseInteger('--wait', options.wait));
      const deployment = await connect(shell, options);
      const result = await runQueueAction(
        deployment,
        { name: queue },
        { kind, queue },
        options['dry-run'],
      );
      if (result === 'failed' || options['dry-run']) return result;
      return waitForLambda(deployment, { kind, queue }, timeout);
    },
  });
}

/** Polls the queue's mappings until all have reached their new state, or the time is up. */
async function waitForLambda(
  { source, progress }: Deployment,
  { kind, queue }: PauseAction,
  timeout: Duration,
): Promise<'succeeded'> {
  const { clock } = source.backend;
  const { final } = mappingStates[kind];
  const { arn } = await source.queues.describe((await findQueue(source, queue)).address);
  const deadline = addDuration(clock.now(), timeout);
  for (;;) {
    const pending = (await source.queues.listMappings(arn))
      .filter(({ state }) => state !== final)
      .map(({ id, state }) => `${id} is ${state}`)
      .join(', ');
    if (pending === '') return 'succeeded';
    if (clock.now() >= deadline)
      throw transient(
        'state-not-reached',
        `the event source mapping ${pending}, not ${final}. Run the command again, or check it in Lambda`,
      );
    progress.setDetail(() => `the event source mapping ${pending}`);
    await clock.sleep(seconds(2));
  }
}
