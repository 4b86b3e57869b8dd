// Puts a dump into the in-memory services and the database, without any code that knows what the data means.

import type { PGlite } from '@electric-sql/pglite';
import type { StoreWrite } from '../../../lib/core/ports/store.ts';
import { unmarshall } from '../../../lib/core/values/dynamodb-json.ts';
import type { LocalParts } from '../../../lib/local/assemble.ts';
import type { StoredMessage } from '../../../lib/local/sqs/queue-messages.ts';
import type { Dump } from './dump.ts';

/** Every message is visible afterwards, so start the stack at a time when their visibility timeouts have ended. */
export async function loadDump(parts: LocalParts, dump: Dump): Promise<void> {
  for (const { key, body, ...metadata } of dump.files)
    await parts.bucket.create(key, toChunks(body), metadata);

  // Each write also appears in the table's stream, so the rows must all be there before anything else can run.
  const puts = dump.rows.map(({ table, key, item }) => {
    const put = { kind: 'put', table, key: unmarshall(key), fields: unmarshall(item), when: [] };
    return parts.store.commit([put as StoreWrite]);
  });
  await Promise.all(puts);

  for (const {
    queue: name,
    id,
    group,
    dedupId,
    body,
    attributes,
    receiveCount,
    sentAt,
  } of dump.messages) {
    const queue = parts.sqs.all.find((each) => each.name === name);
    if (queue === undefined) throw new Error(`the stack no longer has the queue ${name}`);
    // This is the only way into a queue that keeps a message's id, but it replaces the deduplication id.
    queue.acceptRedrive({ id, group, body, attributes, receiveCount, sentAt } as StoredMessage);
    Object.assign(queue.peek(id) ?? {}, { dedupId });
  }
}

async function* toChunks(text: string): AsyncIterable<Uint8Array> {
  yield Buffer.from(text);
}

/** @param database - an empty database */
export async function loadSql(database: PGlite, dump: Dump): Promise<void> {
  await database.exec(dump.schema);
  for (const [table, rows] of Map.groupBy(dump.sqlRows, (each) => each.table))
    await database.query(
      `insert into ${table} overriding system value select * from json_populate_recordset(null::${table}, $1)`,
      [
        JSON.stringify(
          rows.map(({ row }) => row),
          replaceTime,
        ),
      ],
    );
  for (const [name, value] of Object.entries(dump.sequences))
    await database.query('select setval($1, $2)', [name, value]);
}

/** PostgreSQL uses the real clock. Its rows would expire as the dump gets older, so we load them as new. */
const replaceTime = (column: string, value: unknown): unknown =>
  column.endsWith('_at') ? 'now' : value;
