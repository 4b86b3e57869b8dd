// Lists and drops the messages that wait in the outbox in PostgreSQL. postgres.ts explains that outbox.

import { fatal, unavailable } from '../../../core/failures/failure.ts';
import type { ActionOutcome } from '../action.ts';
import { formatError } from '../format.ts';
import type { ActionPreview, Call } from '../operation.ts';
import type { Page } from '../page.ts';
import {
  callDatabase,
  type PostgresBacklog,
  readPostgresBacklog,
  requireDatabase,
  type WaitingGroup,
} from '../postgres.ts';
import { takeSortedPage } from '../sorted-page.ts';
import type { Source } from '../source.ts';
import { code, listPresent, say } from '../text.ts';

export interface OutboxRow {
  /** The name of the database that has the row. */
  readonly database: string;
  readonly id: string;
  readonly target: string;
  readonly group: string;
  readonly body: string;
}

type GroupQuery = Readonly<Partial<Record<'target' | 'group' | 'after', string | undefined>>>;

/** The SQL function `backlog` looks at this many rows. It has no filter and no cursor, so we ask for all their groups. */
const maxRows = 10_000;

export async function listWaitingGroups(
  source: Source,
  { target, group, after }: GroupQuery,
  { caller }: Call,
): Promise<Page<WaitingGroup> & Omit<PostgresBacklog, 'groups'>> {
  const { kind, value } = await readPostgresBacklog(requireDatabase(source), maxRows).catch(
    rethrowAsUnread,
  );
  const matching = value.groups.filter(
    (each) => each.target === (target ?? each.target) && each.group === (group ?? each.group),
  );
  const { items, next } = takeSortedPage(
    matching,
    (each) => `${each.committedAt} ${each.target} ${each.group}`,
    { after, size: caller === 'console' ? 50 : maxRows },
  );
  const incomplete = listPresent(
    kind === 'cut-off' &&
      say`This list and its counts cover only the oldest 10,000 waiting messages.`,
  );
  return { items, next, incomplete, database: value.database, now: value.now };
}

export async function previewDropMessage(
  source: Source,
  { id }: Pick<OutboxRow, 'id'>,
  { caller }: Call,
): Promise<ActionPreview<object> & { readonly row: OutboxRow }> {
  const row = await readRow(source, id);
  const effects = [
    say`This permanently deletes a message from the outbox table in the database ${code(row.database)}, so ${row.target} doesn't receive it.`,
    say`The later messages of the group ${row.group} are then sent without it.`,
    // The console shows the body beforehand, because the answer to the deletion may never reach the page.
    caller === 'console'
      ? say`Copy the body if you may need it, because no other copy remains: ${code(row.body)}`
      : say`The command prints the body of the deleted message, because no other copy remains.`,
  ];
  const confirmation = source.kind === 'deployment' ? source.name : undefined;
  return {
    title: 'Drop the message?',
    button: 'Drop',
    effects,
    isPossible: true,
    confirmation,
    row,
  };
}

export async function applyDropMessage(
  source: Source,
  { id }: Pick<OutboxRow, 'id'>,
): Promise<ActionOutcome & { readonly row: OutboxRow }> {
  // We read the body first, because the database may delete the row without its answer reaching us.
  const { body } = await readRow(source, id);
  const row = await callDropRow(source, { id, dryRun: false }, (cause) => {
    throw unavailable(
      'database-failed',
      `the database did not confirm the change: ${formatError(cause)}. The message may be gone, and its body was ${body}`,
      { cause },
    );
  });
  const message = say`Dropped the message for ${row.target} and the group ${row.group}. This is the last copy of its body: ${code(row.body)}`;
  return { kind: 'done', message, isKept: true, row };
}

const readRow = (source: Source, id: string): Promise<OutboxRow> =>
  callDropRow(source, { id, dryRun: true }, rethrowAsUnread);

/** Returns the row, and deletes it unless `dryRun` is set. @throws Failure `row-unknown` */
async function callDropRow(
  source: Source,
  request: { readonly id: string; readonly dryRun: boolean },
  rethrow: (cause: unknown) => never,
): Promise<OutboxRow> {
  type Answer = { database: string; row: Omit<OutboxRow, 'database'> | null };
  const client = requireDatabase(source);
  const { database, row } = await callDatabase<Answer>(client, 'drop_row', request).catch(rethrow);
  if (row !== null) return { database, ...row };
  throw fatal(
    'row-unknown',
    `the outbox in the database "${database}" has no message with the id ${request.id}. The message may already have been sent. To see what still waits, run "lanekeeper outbox list --postgres"`,
  );
}

function rethrowAsUnread(cause: unknown): never {
  throw fatal('database-failed', `the database was not read: ${formatError(cause)}`, { cause });
}
