/*
 * `lanekeeper dev` simulates DynamoDB, S3 and SQS in its own memory. Other processes, such as its workers, use these
 * services through HTTP requests, which lib/aws/dev-client sends. This file has the table of the methods that they can
 * call. For example, `POST /<token>/store/read` calls `store.read` with the array of arguments in the request's body.
 *
 * A method that returns an async iterable, such as a query, is answered in pages. Each page but the last comes with a
 * *cursor*, an id that the client passes to `cursor.next` to get the following page.
 */

import { randomUUID } from 'node:crypto';
import type { Page } from '../../../aws/dev-client/connection.ts';
import { fatal } from '../../../core/failures/failure.ts';
import type { ObjectMetadata } from '../../../core/ports/bucket.ts';
import type { ReceiveRequest } from '../../../core/ports/receiver.ts';
import type { Store } from '../../../core/ports/store.ts';
import type { VisibilityChange } from '../../../core/ports/visibility.ts';
import type { Source } from '../../operations/source.ts';
import type { MemoryServices } from './memory-services.ts';
import { createWaitingReceiver } from './waiting-receiver.ts';

interface CallRequest {
  /** The content of the file, if the call is an upload. */
  readonly content: Uint8Array;
  /** Fires if the caller disconnects. */
  readonly signal: AbortSignal;
}

/**
 * Runs one method. The type `never` lets each method declare its own arguments. We don't validate them, because they
 * come from our own client, which has the same version as this server.
 */
type Call = (args: never, request: CallRequest) => unknown;

const itemsPerPage = 100;
const bytesPerChunk = 1024 * 1024;
/** A download's page has room for two chunks, so a file with only one chunk is read to its end in a single call. */
const chunksPerPage = 2;

export function createCalls(
  services: MemoryServices,
  getSource: () => Source,
): Readonly<Record<string, Readonly<Record<string, Call>>>> {
  const { store, bucket, sender, visibility, readDeployedJobs } = services.backend;
  const { queues } = services;
  const cursors = new Cursors();
  const openReceiver = (arn: string, { signal }: CallRequest) =>
    createWaitingReceiver(services.findQueue(arn), signal);
  return {
    store: {
      ...forward(store, ['read', 'commit']),
      query: ([table, query]: Parameters<Store['query']>) =>
        cursors.open(store.query(table, query), query.pageSize ?? itemsPerPage),
      scan: (args: Parameters<Store['scan']>) => cursors.open(store.scan(...args), itemsPerPage),
    },
    bucket: {
      ...forward(bucket, ['head', 'url', 'delete']),
      create: ([key, metadata]: [string, ObjectMetadata], { content }) =>
        bucket.create(key, splitIntoChunks(content), metadata),
      open: ([key]: [string]) => cursors.open(bucket.open(key), chunksPerPage),
      list: ([prefix]: [string]) => cursors.open(bucket.list(prefix), itemsPerPage),
    },
    sender: forward(sender, ['send', 'countMessages']),
    visibility: forward(visibility, ['changeVisibility']),
    receiver: {
      receive: ([arn, options]: [string, ReceiveRequest], request) =>
        openReceiver(arn, request).receive(options),
      delete: ([arn, handles]: [string, string[]], request) =>
        openReceiver(arn, request).delete(handles),
      changeVisibility: ([arn, changes]: [string, VisibilityChange[]], request) =>
        openReceiver(arn, request).changeVisibility(changes),
    },
    queues: forward(queues, Object.keys(queues) as (keyof typeof queues)[]),
    cursor: forward(cursors, ['next', 'close']),
    dev: {
      readDeployedJobs: () => readDeployedJobs?.(),
      describeProject() {
        const { name, catalog } = getSource();
        return { name, catalog };
      },
    },
  };
}

/** Returns calls that pass their arguments unchanged to the methods with these names. */
function forward<T>(service: T, names: readonly (keyof T)[]): Record<string, Call> {
  const callMethod = (name: keyof T) => (args: never) =>
    Reflect.apply(service[name] as () => unknown, service, args);
  return Object.fromEntries(names.map((name) => [name, callMethod(name)]));
}

async function* splitIntoChunks(content: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let start = 0; start < content.length; start += bytesPerChunk)
    yield content.subarray(start, start + bytesPerChunk);
}

/** A client that is killed never closes its cursors. So at this limit, we drop the cursor that is oldest. */
const maxCursors = 1_000;

/** Keeps the iterator of each result that a client has begun to read, until the client asks for the next page. */
class Cursors {
  readonly #readers = new Map<string, { iterator: AsyncIterator<unknown>; pageSize: number }>();

  open(items: AsyncIterable<unknown>, pageSize: number): Promise<Page<unknown>> {
    return this.#readPage(items[Symbol.asyncIterator](), pageSize);
  }

  /** @throws Failure `cursor-expired` */
  next(cursor: string): Promise<Page<unknown>> {
    const reader = this.#readers.get(cursor);
    if (reader === undefined)
      throw fatal(
        'cursor-expired',
        'lanekeeper dev can no longer return the next page of this query or download, for example because it was restarted. Start the query or download again',
      );
    this.close(cursor);
    return this.#readPage(reader.iterator, reader.pageSize);
  }

  close(cursor: string): void {
    this.#readers.delete(cursor);
  }

  async #readPage(iterator: AsyncIterator<unknown>, pageSize: number): Promise<Page<unknown>> {
    const items: unknown[] = [];
    do {
      const next = await iterator.next();
      if (next.done) return { items };
      items.push(next.value);
    } while (items.length < pageSize);
    const [oldest = ''] = this.#readers.keys();
    if (this.#readers.size >= maxCursors) this.close(oldest);
    const cursor = randomUUID();
    this.#readers.set(cursor, { iterator, pageSize });
    return { items, cursor };
  }
}
