// These commands reach the database through the `connect` of the project's config, and need no deployment.

import { pathToFileURL } from 'node:url';
import { permanent } from '../core/failure.ts';
import { findConfigFile, loadConfig } from '../dev/load-config.ts';
import { formatAge, formatError } from '../operations/format.ts';
import { callDatabase, type PostgresBacklog, readPostgresBacklog } from '../operations/postgres.ts';
import { postgresSchema } from '../postgres/sql/schema.ts';
import { defineCommand, dryRunOption, jsonOption, parseInteger, type Shell } from './command.ts';
import { usageError } from './errors.ts';
import { formatTable, formatTime } from './format.ts';

export const databaseOptions = {
  config: {
    type: 'string',
    value: 'FILE',
    help: 'the config whose postgres connects to the database (default: lanekeeper.config.ts)',
  },
  json: jsonOption,
} as const;

export const postgresSql = defineCommand({
  options: {},
  notes:
    'Put the output into a migration of your own tool. The same script also upgrades an older schema.',
  async run(shell) {
    for (const line of postgresSchema.trim().split('\n')) shell.print(line);
    return 'succeeded';
  },
});

export const postgresBacklog = defineCommand({
  options: {
    limit: { type: 'string', value: 'N', default: '100', help: 'stop after this many groups' },
    ...databaseOptions,
  },
  notes: 'It shows the first row of each group. The later ones wait behind it.',
  async run(shell, options) {
    const limit = parseInteger('--limit', options.limit, { max: 10_000 });
    const postgres = await loadPostgres(shell, options.config);
    const { kind, value } = await readPostgresBacklog(postgres['~database'], limit).catch(
      explainFailure('was not read'),
    );
    const lines = options.json
      ? value.groups.map((group) => JSON.stringify(group))
      : formatBacklog(value);
    for (const line of lines) shell.print(line);
    shell.log(`read the database "${value.database}"`);
    if (kind === 'cut-off')
      shell.log(`more rows wait. These are up to ${limit} groups of the oldest 10,000`);
    return 'succeeded';
  },
});

export const postgresRetry = defineCommand({
  options: { 'dry-run': dryRunOption, ...databaseOptions },
  notes: 'The relay then tries the blocked groups in its next run.',
  async run(shell, options) {
    const dryRun = options['dry-run'];
    const postgres = await loadPostgres(shell, options.config);
    const result = await callDatabase<{ database: string; blocks: number }>(
      postgres['~database'],
      'end_blocks',
      { dryRun },
    ).catch(explainFailure('did not confirm the change'));
    const count = `${result.blocks} ${result.blocks === 1 ? 'group or target' : 'groups or targets'}`;
    const ended = `${dryRun ? 'would unblock' : 'unblocked'} ${count} in the database "${result.database}"`;
    const text = `${ended}. The relay runs at least every ${formatAge(postgres.interval)}`;
    shell.print(options.json ? JSON.stringify({ ...result, dryRun }) : text);
    return 'succeeded';
  },
});

interface DroppedRow {
  readonly id: string;
  readonly target: string;
  readonly group: string;
  readonly body: string;
}

export const postgresDrop = defineCommand({
  arguments: { usage: 'ID', help: 'the id of a row from "postgres backlog"', min: 1, max: 1 },
  options: { 'dry-run': dryRunOption, ...databaseOptions },
  notes: 'It prints the row with its body, which is then the only copy. The rows behind it go on.',
  async run(shell, options, [id = '']) {
    if (!/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(id))
      throw usageError(`ID must be an id from "lanekeeper postgres backlog", got "${id}"`);
    const dryRun = options['dry-run'];
    const postgres = await loadPostgres(shell, options.config);
    const { database, row } = await callDatabase<{ database: string; row: DroppedRow | null }>(
      postgres['~database'],
      'drop_row',
      { id, dryRun },
    ).catch(explainFailure('did not confirm the change'));
    if (row === null)
      throw permanent(
        'row-unknown',
        `the database "${database}" has no row ${id}. It may have been sent. Run "lanekeeper postgres backlog"`,
      );
    const lines = [
      `${dryRun ? 'would drop' : 'dropped'} ${id} of the target ${row.target} and the group ${row.group} from the database "${database}":`,
      row.body,
    ];
    for (const line of options.json ? [JSON.stringify({ ...row, dryRun })] : lines)
      shell.print(line);
    return 'succeeded';
  },
});

/** @throws Failure `config-missing` or `config-invalid` */
export async function loadPostgres({ cwd }: Shell, configPath: string | undefined) {
  const file = findConfigFile(configPath, cwd);
  const { postgres } = await loadConfig(pathToFileURL(file));
  if (postgres !== undefined) return postgres;
  throw permanent(
    'config-invalid',
    `${file} has no postgres. Add the result of createPostgres to it, or pass another --config`,
  );
}

const explainFailure =
  (outcome: string) =>
  (cause: unknown): never => {
    throw permanent('database-failed', `the database ${outcome}: ${formatError(cause)}`, { cause });
  };

function formatBacklog({ groups, now }: PostgresBacklog): readonly string[] {
  if (groups.length === 0) return ['no rows wait for their target'];
  return formatTable(
    groups.map(({ id, target, group, rows, committedAt, block }) => ({
      id,
      target,
      group,
      rows,
      since: formatTime(committedAt, now),
      'next try': block ? formatTime(block.retryAt, now) : undefined,
      'last error': block?.reason,
    })),
  );
}
