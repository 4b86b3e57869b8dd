import { permanent } from '../core/failure.ts';
import { type Instant, milliseconds } from '../core/time.ts';
import { formatCount } from '../operations/format.ts';
import {
  type DeadLetterSelection,
  maxPassedOver,
  type Visit,
  visitDeadLetters,
} from '../operations/queues/dead-letters.ts';
import { removeDeadLetters } from '../operations/queues/redrive.ts';
import type { DeadLetterView } from '../operations/queues/views.ts';
import {
  type CommandResult,
  defineAgeOptions,
  defineCommand,
  dryRunOption,
  type OptionValues,
  parseAge,
  parseInteger,
  queueArgument,
  type Shell,
} from './command.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';
import { formatTable, formatTime } from './format.ts';

const filterOptions = {
  id: { type: 'string', value: 'ID', help: 'only the message with this id' },
  group: { type: 'string', value: 'ID', help: 'only messages of this group' },
  code: { type: 'string', value: 'CODE', help: 'only messages that failed with this code' },
  ...defineAgeOptions('failed'),
  limit: { type: 'string', value: 'N', default: '100', help: 'stop after this many messages' },
} as const;

type FilterOptions = OptionValues<typeof filterOptions & typeof deploymentOptions>;

const visitNotes = `SQS shows a message only by delivering it, and delivers at most ten messages of a group at a time.
A message that stays in the queue hides the rest of its group until the command ends.`;

export const deadLettersList = defineCommand({
  arguments: queueArgument,
  options: { ...filterOptions, ...deploymentOptions },
  notes: visitNotes,
  async run(shell, options, [queue = '']) {
    const { deployment, selection } = await select(shell, options, queue);
    await printDeadLetters(deployment, selection);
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
  async run(shell, options, [queue = '', id = '']) {
    const deployment = await connect(shell, options);
    async function print(letter: DeadLetterView) {
      deployment.printResult(letter, [
        describeDeadLetter(letter, deployment.backend.clock.now()),
        `${letter.code}: ${letter.reason}`,
        '',
        ...letter.body.split('\n'),
      ]);
      return 'keep' as const;
    }
    const visitor = { visit: print, onProgress: showProgress(shell) };
    const { matched } = await visitDeadLetters(deployment.source, { queue, id, limit: 1 }, visitor);
    if (matched > 0) return 'succeeded';
    throw permanent('dead-letter-unknown', `SQS did not deliver a dead letter with the id "${id}"`);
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
  notes: `Each message keeps its group and body. It arrives after all current messages of its group.
It is sent first and then deleted, so a crash in between can leave a duplicate.

${visitNotes}`,
  run: (shell, options, [queue = '']) => remove(shell, options, queue, 'redrive'),
});

export const deadLettersPurge = defineCommand({
  arguments: queueArgument,
  options: {
    ...filterOptions,
    all: { type: 'boolean', default: false, help: 'delete without a filter, up to --limit' },
    'dry-run': dryRunOption,
    ...deploymentOptions,
  },
  notes: visitNotes,
  async run(shell, options, [queue = '']) {
    const { id, group, code, 'older-than': olderThan, 'newer-than': newerThan } = options;
    const hasFilter = (id ?? group ?? code ?? olderThan ?? newerThan) !== undefined;
    if (hasFilter === options.all) throw usageError('pass either a filter or --all');
    return remove(shell, options, queue, 'purge');
  },
});

async function select(shell: Shell, options: FilterOptions, queue: string) {
  const [minAge, maxAge] = (['older-than', 'newer-than'] as const).map((flag) =>
    options[flag] === undefined ? undefined : parseAge(`--${flag}`, options[flag]),
  );
  const limit = parseInteger('--limit', options.limit);
  const deployment = await connect(shell, options);
  const now = deployment.backend.clock.now();
  const subtract = (age: number | undefined) => (age === undefined ? undefined : now - age);
  const { id, group, code } = options;
  const times = { since: subtract(maxAge), until: subtract(minAge) };
  return { deployment, now, selection: { queue, limit, id, group, code, ...times } };
}

const verbs = { redrive: ['send back', 'sent back'], purge: ['delete', 'deleted'] } as const;

async function remove(
  shell: Shell,
  options: FilterOptions & { readonly 'dry-run': boolean; readonly rate?: string },
  queue: string,
  kind: keyof typeof verbs,
): Promise<CommandResult> {
  const { rate } = options;
  const interval =
    rate === undefined ? undefined : milliseconds(1_000 / parseInteger('--rate', rate));
  const { deployment, now, selection: filters } = await select(shell, options, queue);
  // A message that fails again while the command runs must not be sent back a second time.
  const selection = { ...filters, until: filters.until ?? now };
  const [verb, pastVerb] = verbs[kind];
  if (options['dry-run']) {
    const count = await printDeadLetters(deployment, selection, { dryRun: true });
    shell.log(`would ${verb} ${formatCount(count, 'dead letter')}`);
    return 'succeeded';
  }
  const visit = await removeDeadLetters(deployment.source, kind, selection, {
    interval,
    onProgress: showProgress(shell),
    // Each is printed at once, so that the output is complete even if a later one fails.
    onRemoved: ({ body: _, ...letter }) =>
      deployment.printResult(letter, [`${pastVerb} ${describeDeadLetter(letter, now)}`]),
  });
  explainStop(shell, visit);
  shell.log(`${pastVerb} ${formatCount(visit.matched, 'dead letter')}`);
  return 'succeeded';
}

/** A body may contain personal data, so only `show` prints it. */
type DeadLetterSummary = Omit<DeadLetterView, 'body'>;

/** Returns how many it has printed. @param fields - are added to each line of JSON */
async function printDeadLetters(
  deployment: Deployment,
  selection: DeadLetterSelection,
  fields: object = {},
): Promise<number> {
  const letters: DeadLetterSummary[] = [];
  const visit = await visitDeadLetters(deployment.source, selection, {
    onProgress: showProgress(deployment),
    async visit({ body: _, ...letter }) {
      letters.push({ ...letter, ...fields });
      return 'keep';
    },
  });
  explainStop(deployment, visit);
  deployment.printList(letters, formatDeadLetters(letters, deployment.backend.clock.now()));
  return letters.length;
}

function showProgress({ progress }: Shell) {
  return ({ matched, passedOver }: Visit) =>
    progress.setDetail(() => `${matched} of ${matched + passedOver} dead letters match`);
}

function explainStop({ log }: Shell, { matched, stop }: Visit): void {
  if (stop === 'limit')
    log(`stopped at --limit ${matched}, so more dead letters may match. Raise it to include them`);
  if (stop === 'passed-over')
    log(
      `stopped after passing over ${maxPassedOver} messages, so more may match. Redrive or purge others first`,
    );
}

export function formatDeadLetters(
  letters: readonly DeadLetterSummary[],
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

function describeDeadLetter({ id, groupId, failedAt }: DeadLetterSummary, now: Instant): string {
  return `message ${id} of group ${groupId}, failed at ${formatTime(failedAt, now)}`;
}
