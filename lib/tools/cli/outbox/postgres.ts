// `outbox list --postgres` and `outbox drop --postgres`, which need the project's config instead of a deployment.

import { onAws } from '../../../aws/on-aws.ts';
import { SqsQueueAdmin } from '../../operations/aws/queue-admin.ts';
import { dropPostgresMessage, postgresGroups } from '../../operations/declarations/events.ts';
import { formatDistance } from '../../operations/format.ts';
import type { RequestOf } from '../../operations/operation.ts';
import type { OutboxRow } from '../../operations/outbox/postgres-messages.ts';
import type { Source } from '../../operations/source.ts';
import { formatText } from '../../operations/text.ts';
import type { CommandResult, Shell } from '../command.ts';
import type { RiskyActionOptions } from '../confirm.ts';
import { formatTable } from '../format.ts';
import { createCall } from '../operation-command.ts';
import { loadPostgres } from '../postgres.ts';
import { runAction } from '../run-action.ts';

export async function listOutboxRows(
  shell: Shell,
  request: RequestOf<typeof postgresGroups>,
  limit: number,
): Promise<CommandResult> {
  // For the command line, one page has the whole list.
  const page = await postgresGroups.read(await openDatabase(shell), request, createCall(shell));
  const groups = page.items.slice(0, limit);
  const items = groups.map(({ target: name, block, ...group }) => {
    return { name, ...group, nextTry: block?.retryAt, error: block?.reason };
  });
  const rows = items.map(({ id, name, group, rows, committedAt, nextTry, error }) => ({
    name,
    group,
    rows,
    'first row': id,
    since: formatDistance(committedAt, page.now),
    'next try': nextTry && formatDistance(nextTry, page.now),
    error: { errorText: error },
  }));
  const empty =
    (request.target ?? request.group) ? 'no waiting row matches' : 'no rows wait to be sent';
  shell.printList(items, rows.length > 0 ? formatTable(rows, shell.columns) : [empty]);
  shell.log(`read the database "${page.database}"`);
  if (page.items.length > limit)
    shell.log(`stopped at ${limit}. Add a filter, or raise --limit to include the others`);
  for (const note of page.incomplete) shell.log(formatText(note));
  return 'succeeded';
}

export async function dropRow(
  shell: Shell,
  request: RequestOf<typeof dropPostgresMessage>,
  options: RiskyActionOptions,
): Promise<CommandResult> {
  const dryRun = options['dry-run'];
  function print(row: OutboxRow): CommandResult {
    const { database, id, target: name, group, body } = row;
    const title = `${dryRun ? 'would drop' : 'dropped'} ${id} for ${name} and the group ${group} from the database "${database}":`;
    shell.printResult({ name, group, id, body, dryRun }, [title, body]);
    return 'succeeded';
  }
  return runAction({ ...shell, source: await openDatabase(shell) }, dropPostgresMessage, request, {
    ...options,
    subject: { name: `row ${request.id}` },
    printPreview: ({ row }) => print(row),
    printOutcome: ({ row }) => print(row),
  });
}

/** Returns a source that has only the database of the project's config. Its clients for AWS are never used. */
async function openDatabase(shell: Shell): Promise<Source> {
  const { program, configPath } = shell;
  return {
    kind: 'deployment',
    name: 'PostgreSQL',
    database: (await loadPostgres(shell))['~database'],
    backend: onAws({ tables: {}, observe: () => {} }),
    queues: new SqsQueueAdmin(),
    catalog: { jobs: [], queues: [] },
    program,
    commandOptions: [],
    configPath,
  };
}
