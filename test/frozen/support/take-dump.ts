import { text } from 'node:stream/consumers';
import type { PGlite } from '@electric-sql/pglite';
import { defaultKeySchema, pickKey, resolveTable } from '../../../lib/core/ports/table.ts';
import { marshall } from '../../../lib/core/values/dynamodb-json.ts';
import type { LocalParts } from '../../../lib/local/assemble.ts';
import type { Dump } from './dump.ts';
import type { Stack } from './stack.ts';

/** Copies what a stack has stored, without interpreting any of it. */
export async function takeDump(
  { parts }: Stack,
  { database, schema, outside }: Pick<Dump, 'schema' | 'outside'> & { readonly database: PGlite },
): Promise<Dump> {
  return {
    time: new Date(parts.clock.now()).toISOString(),
    outside,
    rows: dumpRows(parts),
    messages: dumpMessages(parts),
    files: await dumpFiles(parts),
    schema,
    sqlRows: await dumpSqlRows(database),
    sequences: await dumpSequences(database),
  };
}

function dumpRows({ store, topology }: LocalParts): Dump['rows'] {
  const builtInTables = ['jobs', 'messages'].map((name) => ({ name, ...defaultKeySchema }));
  return [...builtInTables, ...topology.tables.map(resolveTable)].flatMap((table) =>
    store.rawRows(table.name).map((row) => ({
      table: table.name,
      key: marshall({ ...pickKey(table, row) }),
      item: marshall(row),
    })),
  );
}

function dumpMessages({ sqs }: LocalParts): Dump['messages'] {
  return sqs.all.flatMap((queue) =>
    queue.messages().map((message) => {
      // These fields belong to our imitation of SQS, and not to the message.
      const { lineage, retainedSince, sequenceNumber, delay, ...fields } = message;
      return { queue: queue.name, ...fields };
    }),
  );
}

function dumpFiles({ bucket }: LocalParts): Promise<Dump['files']> {
  return Promise.all(
    bucket.keys('').map(async (key) => {
      const info = await bucket.head(key);
      if (info === undefined) throw new Error(`${key} was deleted during the dump`);
      const { size, checksum, ...metadata } = info;
      return { ...metadata, body: await text(bucket.open(key)) };
    }),
  );
}

async function dumpSqlRows(database: PGlite): Promise<Dump['sqlRows']> {
  const { rows: tables } = await database.query<{ name: string }>(
    "select schemaname || '.' || tablename as name from pg_tables where schemaname in ('lanekeeper', 'public') order by 1",
  );
  const selects = tables.map(
    ({ name }) => `select '${name}' as table, to_json(each) as row from ${name} as each`,
  );
  if (selects.length === 0) return [];
  return (await database.query<Dump['sqlRows'][number]>(selects.join(' union all '))).rows;
}

async function dumpSequences(database: PGlite): Promise<Dump['sequences']> {
  const { rows } = await database.query<{ name: string; value: number }>(
    "select schemaname || '.' || sequencename as name, last_value as value from pg_sequences where last_value > 0",
  );
  return Object.fromEntries(rows.map(({ name, value }) => [name, value]));
}
