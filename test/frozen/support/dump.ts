/*
 * A *dump* is everything that a stack has stored at one moment, in the form in which AWS holds it. It is saved as a
 * folder of text files, with one row, file or message on each line, so that you can search it.
 */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AttributeValue } from '../../../lib/core/values/dynamodb-json.ts';

export interface Dump {
  /** When the dump was taken, in ISO 8601. */
  readonly time: string;
  /** What the systems that the app calls remember, such as a payment provider's charges. */
  readonly outside: unknown;
  readonly rows: readonly DumpedRow[];
  readonly files: readonly DumpedFile[];
  readonly messages: readonly DumpedMessage[];
  /** The SQL that has created the database's tables and functions. */
  readonly schema: string;
  readonly sqlRows: readonly DumpedSqlRow[];
  /** The last value of each of the database's sequences. */
  readonly sequences: Readonly<Record<string, number>>;
}

interface DumpedRow {
  readonly table: string;
  /** The row's key and the whole row, in DynamoDB's JSON. */
  readonly key: Readonly<Record<string, AttributeValue>>;
  readonly item: Readonly<Record<string, AttributeValue>>;
}

interface DumpedFile {
  readonly key: string;
  readonly contentType: string;
  readonly contentDisposition?: string;
  readonly uploadId: string;
  readonly body: string;
}

/** A message, with times in milliseconds since 1970. */
interface DumpedMessage {
  readonly queue: string;
  readonly id: string;
  readonly group: string;
  readonly dedupId: string;
  readonly body: string;
  readonly attributes?: object;
  readonly receiveCount: number;
  readonly receiptHandle?: string;
  readonly sentAt: number;
  readonly receivedAt?: number;
  readonly visibleAt: number;
}

interface DumpedSqlRow {
  readonly table: string;
  readonly row: object;
}

export function readDump(folder: string): Dump {
  const read = (name: string) => readFileSync(join(folder, name), 'utf8');
  const readLines = (name: string) =>
    read(name)
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line));
  return {
    ...readLines('world.jsonl')[0],
    rows: readLines('dynamodb.jsonl'),
    files: readLines('s3.jsonl'),
    messages: readLines('sqs.jsonl'),
    schema: read('schema.sql'),
    sqlRows: readLines('postgres.jsonl'),
  };
}

/** @throws if the folder exists, because a dump is never taken again */
export function writeDump(folder: string, dump: Dump): void {
  mkdirSync(folder);
  // Stack traces get the folder in which Lambda runs a function, instead of the checkout's.
  const write = (name: string, text: string) =>
    writeFileSync(join(folder, name), text.replaceAll(process.cwd(), '/var/task'));
  const writeLines = (name: string, values: readonly object[]) =>
    write(name, values.map((value) => `${JSON.stringify(value)}\n`).join(''));
  writeLines('world.jsonl', [
    { time: dump.time, outside: dump.outside, sequences: dump.sequences },
  ]);
  writeLines('dynamodb.jsonl', dump.rows);
  writeLines('s3.jsonl', dump.files);
  writeLines('sqs.jsonl', dump.messages);
  write('schema.sql', dump.schema);
  writeLines('postgres.jsonl', dump.sqlRows);
}
