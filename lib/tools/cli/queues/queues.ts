import { parseGroupId } from '../../../core/ids.ts';
import { countBytes } from '../../../core/values/json.ts';
import { formatCount } from '../../operations/format.ts';
import { findQueue } from '../../operations/queues/find-queue.ts';
import { sendAndConfirm } from '../../operations/queues/send.ts';
import { defineCommand, readTextOrFile } from '../command.ts';
import { actionOptions, connect } from '../deployment.ts';
import { usageError } from '../errors.ts';

export const queuesSend = defineCommand({
  arguments: {
    usage: 'NAME BODY',
    help: "a queue's name, URL or ARN; and the message, or @FILE to read it from a file",
    min: 2,
    max: 2,
  },
  options: {
    group: { type: 'string', value: 'KEY', help: 'the message group, which a FIFO queue requires' },
    id: {
      type: 'string',
      value: 'ID',
      help: 'the deduplication id for a FIFO queue (default: a new one)',
    },
    ...actionOptions,
  },
  notes: `The command sends the body exactly as you pass it, without checking it against
the queue's schema. To start a job, use "lanekeeper jobs submit" instead.`,
  examples: [`orders '{"id":7}' --group cust-2`] as const,
  async run(shell, options, [name = '', bodyOrFile = '']) {
    const { group, 'dry-run': dryRun } = options;
    const body = readTextOrFile(shell, bodyOrFile);
    if (body === '') throw usageError('the body is empty, but SQS requires at least one character');
    const { source, printResult } = await connect(shell, options);
    const { backend } = source;
    const queue = await findQueue(source, name);
    if (queue.kind === 'job')
      throw usageError(
        `"${name}" is the queue of a job, so a message would start nothing. Use "lanekeeper jobs submit ${queue.jobs.includes(name) ? name : 'NAME'} KEY --input JSON"`,
      );
    const { arn } = await source.queues.describe(queue.address);
    const isFifo = arn.endsWith('.fifo');
    checkFifoOptions(name, isFifo, options);

    const id = options.id ?? backend.random.ulid();
    // The sender leaves out the group for a standard queue.
    const message = { id, groupId: parseGroupId(group ?? id), body };
    if (!dryRun) await sendAndConfirm(backend.sender, arn, message);
    const bytes = countBytes(body);
    const destination = isFifo ? `group ${group} of ${name}` : name;
    printResult({ name, ...(isFifo && { group, id }), bytes, dryRun }, [
      `${dryRun ? 'would send' : 'sent'} ${formatCount(bytes, 'byte')} to ${destination}`,
    ]);
    return 'succeeded';
  },
});

function checkFifoOptions(
  name: string,
  isFifo: boolean,
  { group, id }: { group?: string; id?: string },
): void {
  if (isFifo && group === undefined)
    throw usageError(`"${name}" is a FIFO queue, so --group KEY is required`);
  if (!isFifo && (group ?? id) !== undefined)
    throw usageError(`"${name}" is a standard queue, so leave out --group and --id`);
}
