import { sendToQueue } from '../../operations/declarations/queues.ts';
import { formatCount } from '../../operations/format.ts';
import type { Sending } from '../../operations/queues/send.ts';
import type { CommandResult } from '../command.ts';
import { actionOptions, connect } from '../deployment.ts';
import { defineOperationCommand } from '../operation-command.ts';
import { runSafeAction } from '../run-action.ts';

export const queuesSend = defineOperationCommand({
  operations: [sendToQueue] as const,
  arguments: {
    usage: 'NAME BODY',
    help: "a queue's name, URL or ARN; and the message, or @FILE to read it from a file",
    min: 2,
    max: 2,
  },
  options: actionOptions,
  notes: `The command sends the body exactly as you pass it, without checking it against
the queue's schema. To start a job, use "lanekeeper jobs submit" instead.`,
  examples: [`orders '{"id":7}' --group cust-2`] as const,
  async run(shell, { options, toRequest }) {
    const request = toRequest(sendToQueue);
    const { queue: name } = request;
    const { 'dry-run': dryRun } = options;
    const deployment = await connect(shell, options);
    function print(sending: Sending): CommandResult {
      const destination = sending.group === undefined ? name : `group ${sending.group} of ${name}`;
      deployment.printResult({ name, ...sending, dryRun }, [
        `${dryRun ? 'would send' : 'sent'} ${formatCount(sending.bytes, 'byte')} to ${destination}`,
      ]);
      return 'succeeded';
    }
    return runSafeAction(deployment, sendToQueue, request, {
      ...options,
      subject: { name },
      printPreview: ({ sending }) => print(sending),
      printOutcome: ({ sending }) => print(sending),
    });
  },
});
