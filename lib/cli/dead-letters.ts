import { type DeadLetter, DeadLetterQueue } from '../aws/dead-letters.ts';
import { permanent } from '../core/failure.ts';
import { toMessageGroupId } from '../core/ids.ts';
import { elapsed, type Instant, milliseconds } from '../core/time.ts';
import { formatCount } from '../operations/format.ts';
import { parseDeadLetterReason } from '../queue/dead-letter.ts';
import {
  type Arguments,
  type CommandResult,
  defineAgeOptions,
  defineCommand,
  dryRunOption,
  type OptionValues,
  parseAgeFilter,
  parseInteger,
  type Shell,
} from './command.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';
import { formatTable, formatTime } from './format.ts';

const queueArgument: Arguments = {
  usage: 'QUEUE',
  help: "the source queue: the name of a job or a target, or a queue's name, URL or ARN",
  min: 1,
  max: 1,
};

const filterOptions = {
  group: { type: 'string', value: 'ID', help: 'only messages of this group' },
  code: { type: 'string', value: 'CODE', help: 'only messages that failed with this code' },
  ...defineAgeOptions('failed'),
  limit: { type: 'string', value: 'N', default: '100', help: 'stop after this many messages' },
} as const;

const scanNotes = `SQS shows a message only by delivering it, and delivers at most ten messages of a group at a time.
A message that stays in the queue hides the rest of its group until the command ends.`;

export const deadLettersList = defineCommand({
  arguments: queueArgument,
  options: { ...filterOptions, ...deploymentOptions },
  notes: scanNotes,
  async run(shell, options, [queue = '']) {
    const scan = await prepareScan(shell, options, queue);
    const letters = await scanDeadLetters(scan);
    scan.deployment.printList(letters, formatDeadLetters(letters, scan.now));
    return 'succeeded';
  },
});

export const deadLettersShow = defineCommand({
  arguments: {
    usage: 'QUEUE ID',
    help: 'the source queue, and a message id from "dead-letters list"',
    min: 2,
    max: 2,
  },
  options: deploymentOptions,
  async run(shell, options, [queue = '', id]) {
    const scan = await prepareScan(shell, { ...options, limit: '1' }, queue);
    let match: DeadLetter | undefined;
    const matches = (letter: DeadLetterView) => letter.id === id;
    await visitDeadLetters({ ...scan, matches, limitNotice: undefined }, async (letter) => {
      match = letter;
      return 'kept';
    });
    if (match === undefined)
      throw permanent(
        'dead-letter-unknown',
        `SQS did not deliver a dead letter with the id "${id}"`,
      );
    const letter = { ...toDeadLetterView(match), body: match.body };
    scan.deployment.printResult(letter, [
      describeDeadLetter(letter, scan.now),
      `${letter.code}: ${letter.reason}`,
      '',
      ...letter.body.split('\n'),
    ]);
    return 'succeeded';
  },
});

export const deadLettersRedrive = defineCommand({
  arguments: queueArgument,
  options: {
    ...filterOptions,
    rate: { type: 'string', value: 'N', default: '10', help: 'maximum messages per second' },
    'dry-run': dryRunOption,
    ...deploymentOptions,
  },
  notes: `Each message keeps its group and body, and gets a new deduplication id. It arrives after all current messages of
its group, including parked ones. It is sent first and then deleted, so a crash in between leaves a duplicate.

${scanNotes}`,
  async run(shell, options, [queue = '']) {
    const interval = milliseconds(1_000 / parseInteger('--rate', options.rate));
    const scan = await prepareScan(shell, options, queue);
    if (options['dry-run']) return previewRemoval(scan, 'send back');
    const { clock, random } = scan.deployment.backend;
    return removeDeadLetters(scan, 'sent back', async (letter) => {
      await scan.queue.redrive(letter, random.ulid());
      await clock.sleep(interval);
    });
  },
});

export const deadLettersPurge = defineCommand({
  arguments: queueArgument,
  options: {
    ...filterOptions,
    all: { type: 'boolean', default: false, help: 'delete without a filter, up to --limit' },
    'dry-run': dryRunOption,
    ...deploymentOptions,
  },
  notes: scanNotes,
  async run(shell, options, [queue = '']) {
    const filters = [options.group, options.code, options['older-than'], options['newer-than']];
    const hasFilter = filters.some((filter) => filter !== undefined);
    if (hasFilter === options.all) throw usageError('pass either a filter or --all');
    const scan = await prepareScan(shell, options, queue);
    if (options['dry-run']) return previewRemoval(scan, 'delete');
    return removeDeadLetters(scan, 'deleted', (letter) => scan.queue.purge(letter));
  },
});

interface DeadLetterScan {
  readonly deployment: Deployment;
  readonly queue: DeadLetterQueue;
  readonly limit: number;
  /** Logged if the scan reaches its limit. */
  readonly limitNotice: string | undefined;
  readonly now: Instant;
  matches(letter: DeadLetterView): boolean;
}

async function prepareScan(
  shell: Shell,
  options: OptionValues<typeof filterOptions & typeof deploymentOptions>,
  sourceQueue: string,
): Promise<DeadLetterScan> {
  const matchesAge = parseAgeFilter(options);
  const limit = parseInteger('--limit', options.limit);
  const deployment = await connect(shell, options);
  const now = deployment.backend.clock.now();
  const queue = await DeadLetterQueue.forSourceQueue(sourceQueue, deployment.env);
  const matches = ({ groupId, code, failedAt }: DeadLetterView) =>
    (options.group === undefined || toMessageGroupId(options.group) === groupId) &&
    (options.code === undefined || options.code === code) &&
    matchesAge(elapsed(failedAt, now));
  const limitNotice = `stopped at --limit ${limit}, so more dead letters may match. Raise it to include them`;
  return { deployment, queue, limit, limitNotice, now, matches };
}

async function previewRemoval(scan: DeadLetterScan, verb: string): Promise<CommandResult> {
  const letters = await scanDeadLetters(scan);
  const items = letters.map((letter) => ({ ...letter, dryRun: true }));
  scan.deployment.printList(items, formatDeadLetters(letters, scan.now));
  scan.deployment.log(`would ${verb} ${formatCount(letters.length, 'dead letter')}`);
  return 'succeeded';
}

/** Prints each dead letter as soon as it is removed, so that the output is complete even if a later one fails. */
async function removeDeadLetters(
  scan: DeadLetterScan,
  verb: string,
  remove: (letter: DeadLetter) => Promise<void>,
): Promise<CommandResult> {
  let count = 0;
  await visitDeadLetters(scan, async (letter) => {
    await remove(letter);
    count += 1;
    const view = toDeadLetterView(letter);
    scan.deployment.printResult(view, [`${verb} ${describeDeadLetter(view, scan.now)}`]);
    return 'removed';
  });
  scan.deployment.log(`${verb} ${formatCount(count, 'dead letter')}`);
  return 'succeeded';
}

/** Returns the matching dead letters, and leaves them in the queue. */
export async function scanDeadLetters(scan: DeadLetterScan): Promise<readonly DeadLetterView[]> {
  const letters: DeadLetterView[] = [];
  await visitDeadLetters(scan, async (letter) => {
    letters.push(toDeadLetterView(letter));
    return 'kept';
  });
  return letters;
}

/** Bounds the memory of a scan, and ends one that is so slow that SQS keeps delivering the same messages again. */
const maxPassedOver = 20_000;

/**
 * Calls `visit` once for each matching dead letter, up to the limit.
 *
 * Receiving a message hides it, so all that stay in the queue are made visible again at the end, even after an error.
 */
async function visitDeadLetters(
  scan: DeadLetterScan,
  visit: (letter: DeadLetter) => Promise<'removed' | 'kept'>,
): Promise<void> {
  const { deployment, queue, matches } = scan;
  // By message id. The messages themselves are not kept, because their bodies can be large.
  const receiptHandles = new Map<string, string>();
  const counts = { matched: 0, passedOver: 0 };
  deployment.progress.setDetail(
    () => `${counts.matched} of ${counts.matched + counts.passedOver} dead letters match`,
  );
  try {
    for await (const { letter, isRepeat } of receiveAll(queue, receiptHandles)) {
      const isMatch = !isRepeat && matches(toDeadLetterView(letter));
      counts[isMatch ? 'matched' : 'passedOver'] += 1;
      if (isMatch && (await visit(letter)) === 'removed') receiptHandles.delete(letter.id);
      if (stopAtLimit(scan, counts)) break;
    }
  } finally {
    await queue.makeVisible([...receiptHandles.values()]);
  }
}

/** Returns whether the scan must stop, and if so, logs why. */
function stopAtLimit(
  { deployment, limit, limitNotice }: DeadLetterScan,
  { matched, passedOver }: Record<'matched' | 'passedOver', number>,
): boolean {
  if (matched === limit && limitNotice !== undefined) deployment.log(limitNotice);
  if (passedOver === maxPassedOver)
    deployment.log(
      `stopped after passing over ${maxPassedOver} messages, so more may match. Redrive or purge others first`,
    );
  return matched === limit || passedOver === maxPassedOver;
}

/** Records the handles of a batch before yielding it, because the caller may stop in the middle of a batch. */
async function* receiveAll(queue: DeadLetterQueue, receiptHandles: Map<string, string>) {
  for (let batch = await queue.receive(); batch.length > 0; batch = await queue.receive()) {
    yield* batch.map((letter) => {
      const isRepeat = receiptHandles.has(letter.id);
      receiptHandles.set(letter.id, letter.receiptHandle);
      return { letter, isRepeat };
    });
  }
}

/** A dead letter without its body, which may contain personal data. */
interface DeadLetterView {
  readonly id: string;
  readonly groupId: string;
  readonly sequenceNumber: string;
  readonly failedAt: Instant;
  readonly code: string;
  readonly reason: string;
  readonly attempt: number | undefined;
}

function toDeadLetterView(letter: DeadLetter): DeadLetterView {
  const { id, group, sequenceNumber, sentAt } = letter;
  const { code, reason, attempt } = parseDeadLetterReason(letter.attributes, letter.dedupId);
  return { id, groupId: group, sequenceNumber, failedAt: sentAt as Instant, code, reason, attempt };
}

export function formatDeadLetters(
  letters: readonly DeadLetterView[],
  now: Instant,
): readonly string[] {
  if (letters.length === 0) return ['no dead letters found'];
  return formatTable(
    letters.map((letter) => ({
      message: letter.id,
      group: letter.groupId,
      'failed at': formatTime(letter.failedAt, now),
      attempts: letter.attempt,
      code: letter.code,
      reason: letter.reason,
    })),
  );
}

function describeDeadLetter({ id, groupId, failedAt }: DeadLetterView, now: Instant): string {
  return `message ${id} of group ${groupId}, failed at ${formatTime(failedAt, now)}`;
}
