import { transient } from '../../../core/failures/failure.ts';
import { addDuration, seconds } from '../../../core/time.ts';
import { pauseQueue, resumeQueue } from '../../operations/declarations/queues.ts';
import { findQueue } from '../../operations/queues/find-queue.ts';
import { mappingStates } from '../../operations/queues/pause.ts';
import type { PauseAction } from '../../operations/queues/views.ts';
import { type Command, queueArgument } from '../command.ts';
import { actionOptions, connect, type Deployment } from '../deployment.ts';
import { defineOperationCommand } from '../operation-command.ts';
import { runSafeAction } from '../run-action.ts';

const notes = {
  pause: `The command disables the queue's event source mapping in Lambda. Invocations
that are already running finish. Workers in containers are not paused.

If you pause a job's queue, the children that those jobs have already started
keep running, unless you pause their queues too.

SQS deletes a waiting message after 14 days at most, so resume the queue before
then. Jobs survive a longer pause, because lanekeeper sends them again.`,
  resume: `The command enables the queue's event source mapping in Lambda again, and waits
for up to two minutes until Lambda has applied that change.`,
};

export const queuesPause = definePauseCommand('pause');
export const queuesResume = definePauseCommand('resume');

function definePauseCommand(kind: PauseAction['kind']): Command {
  const action = kind === 'pause' ? pauseQueue : resumeQueue;
  return defineOperationCommand({
    operations: [action] as const,
    arguments: queueArgument,
    options: actionOptions,
    notes: notes[kind],
    examples: ['invoice --stack shop'],
    async run(shell, { options, toRequest }) {
      const { queue } = toRequest(action);
      const deployment = await connect(shell, options);
      const result = await runSafeAction(
        deployment,
        action,
        { queue },
        { ...options, subject: { name: queue } },
      );
      if (result === 'failed' || options['dry-run']) return result;
      return waitForLambda(deployment, { kind, queue });
    },
  });
}

/** Polls the queue's mappings until all have reached their new state, for at most two minutes. */
async function waitForLambda(
  { source, progress }: Deployment,
  { kind, queue }: PauseAction,
): Promise<'succeeded'> {
  const { clock } = source.backend;
  const { final } = mappingStates[kind];
  const { arn } = await source.queues.describe((await findQueue(source, queue)).address);
  const deadline = addDuration(clock.now(), seconds(120));
  for (;;) {
    const pending = (await source.queues.listMappings(arn))
      .filter(({ state }) => state !== final)
      .map(({ id, state }) => `${id} is ${state}`)
      .join(', ');
    if (pending === '') return 'succeeded';
    if (clock.now() >= deadline)
      throw transient(
        'state-not-reached',
        `the command stopped waiting after 2 minutes, because the event source mapping ${pending}, not ${final}. Run the command again, or check the mapping's state in the Lambda console`,
      );
    progress.setDetail(() => `the event source mapping ${pending}`);
    await clock.sleep(seconds(2));
  }
}
