import { toMessageGroupId } from '../../core/ids.ts';
import { tryParseJson } from '../../core/json.ts';
import { tables } from '../../core/resources.ts';
import type { Row, Store } from '../../ports/store.ts';
import {
  droppedPrefix,
  findGroupRowFailure,
  type GroupLocation,
  groupKey,
  type ParkedMessage,
  parkedListKey,
  parkedPrefix,
  parseParkedGroup,
  parseParkedMessage,
} from '../../queue/parked-group.ts';
import { queryRows } from '../jobs/indexes.ts';
import { cutOff, type Found, found } from '../section.ts';
import type { CatalogQueue, JobSource, Source } from '../source.ts';
import { findQueue, getSqsName } from './find-queue.ts';
import type { ParkedGroupData, ParkedGroupView, ParkedMessageView } from './views.ts';

export type ParkedGroupWithReason = NonNullable<ParkedGroupData['parked']>;

/** Lists up to `limit` parked groups of a queue, without the messages of their failures. */
export async function listParkedGroups(
  source: JobSource,
  queue: CatalogQueue,
  limit: number,
): Promise<Found<readonly ParkedGroupView[]>> {
  const { kind, value } = await listParkedGroupsWithReasons(source, queue, limit);
  return { kind, value: value.map(hideReason) };
}

/** Reads the first `limit` groups by their ids, and sorts them oldest first. */
export async function listParkedGroupsWithReasons(
  { backend }: JobSource,
  queue: CatalogQueue,
  limit: number,
): Promise<Found<readonly ParkedGroupWithReason[]>> {
  if (!canPark(queue) || !backend.store.knows(tables.messages)) return found([]);
  const { pk } = parkedListKey(locateGroup(queue, ''));
  const rows = await queryRows(backend.store, { pk, limit: limit + 1 }, tables.messages);
  const { kind, value } = cutOff(rows, limit);
  const groups = await Promise.all(
    value.map(({ sk }) => readParkedGroup(backend.store, queue, String(sk))),
  );
  // A group that was reopened after the query is left out.
  const parked = groups.filter((group) => group !== undefined);
  return { kind, value: parked.sort((a, b) => a.parkedAt - b.parkedAt) };
}

/** Finds the queues that have parked a group with this key. It takes one read for each queue that can park. */
export async function listParkedGroupsNamed(
  { backend, catalog }: JobSource,
  key: string,
): Promise<readonly ParkedGroupView[]> {
  const groups = await Promise.all(
    catalog.queues
      .filter(canPark)
      .map((queue) => readParkedGroup(backend.store, queue, toMessageGroupId(key))),
  );
  return groups.filter((group) => group !== undefined).map(hideReason);
}

/** Reads why a group is parked, and its first messages. @throws Failure `queue-unknown` */
export async function readParkedGroupData(
  source: Source,
  request: { readonly queue: string; readonly group: string; readonly limit?: number },
): Promise<ParkedGroupData> {
  const { store } = source.backend;
  const { limit = 20 } = request;
  const queue = await findQueue(source, request.queue);
  const group = toMessageGroupId(request.group);
  const { pk } = groupKey(locateGroup(queue, group));
  const messages = await readMessages(store, pk, parkedPrefix, limit + 1);
  if (messages.length <= limit)
    messages.push(...(await readMessages(store, pk, droppedPrefix, limit + 1 - messages.length)));
  return { parked: await readParkedGroup(store, queue, group), messages: cutOff(messages, limit) };
}

/** Returns `undefined` if the group is open. A malformed row holds up its group too, so it counts as parked. */
export async function readParkedGroup(
  store: Store,
  queue: CatalogQueue,
  group: string,
): Promise<ParkedGroupWithReason | undefined> {
  const key = groupKey(locateGroup(queue, group));
  const stored = await store.read(tables.messages, key);
  if (stored === undefined) return undefined;
  const row = { ...stored, ...key };
  const failure = findGroupRowFailure(row);
  const defect = failure && {
    state: 'parked',
    parkedCount: Number(stored['parkedCount']) || 0,
    parkedAt: Number(stored['parkedAt']) || 0,
    code: failure.code,
    reason: failure.message,
  };
  const parked = parseParkedGroup({ ...row, ...defect });
  if (parked === undefined) return undefined;
  const { parkedCount, parkedAt, code, reason } = parked;
  // The epoch changes when a release begins. The first message changes while it runs, and "drop the first" depends on that.
  const [first] = await queryRows(
    store,
    { pk: key.pk, prefix: parkedPrefix, limit: 1 },
    tables.messages,
  );
  const version = `${parkedAt}-${stored['epoch']}-${first?.['sk']}`;
  return { queue: queue.name, group, messages: parkedCount, parkedAt, code, reason, version };
}

export function locateGroup(queue: CatalogQueue, groupId: string): GroupLocation {
  return { queue: getSqsName(queue), groupId };
}

/** Jobs wait in their own rows, and a standard queue has no order to keep. */
const canPark = ({ kind, address }: CatalogQueue) => kind !== 'job' && address.endsWith('.fifo');

const hideReason = ({ reason: _, ...view }: ParkedGroupWithReason): ParkedGroupView => view;

async function readMessages(store: Store, pk: string, prefix: string, limit: number) {
  const messages: ParkedMessageView[] = [];
  for await (const row of store.query(tables.messages, { pk, prefix, limit })) {
    const message = parseParkedMessage(row, prefix);
    if (message !== undefined) messages.push(describeMessage(message, row));
  }
  return messages;
}

function describeMessage(message: ParkedMessage, { dropReason }: Row): ParkedMessageView {
  const { sequenceNumber, messageId, attempts, parkedAt, record = '' } = message;
  const { body } = Object(tryParseJson(record));
  return {
    messageId,
    sequenceNumber,
    attempts,
    parkedAt,
    ...(dropReason === undefined
      ? { state: 'parked' }
      : { state: 'dropped', dropReason: String(dropReason) }),
    body: typeof body === 'string' ? shortenBody(body) : undefined,
  };
}

const maxBodyLength = 10_000;

/** A body can have 1 MiB, and a list has many. */
export function shortenBody(body: string): string {
  return body.length > maxBodyLength ? `${body.slice(0, maxBodyLength)} …` : body;
}
