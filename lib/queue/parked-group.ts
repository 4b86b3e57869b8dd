import type { Outcome } from '../batch/run-batch.ts';
import { type Message, queueName } from '../batch/sqs-messages.ts';
import { Failure, permanent } from '../core/failure.ts';
import { countBytes } from '../core/json.ts';
import { durations, maxParkedMessages, sizeLimits, tables } from '../core/resources.ts';
import { add, type Instant, minutes } from '../core/time.ts';
import type { Condition, Key, Row, Store, Write } from '../ports/store.ts';
import { outageError, tryCommit } from '../store/commit.ts';
import { deferredOutcome, supersededOutcome } from './backoff.ts';
import type { Delivery } from './process-message.ts';

/**
 * Parks the group of a poison message, which has failed for good: stores it in DynamoDB and marks the group as parked.
 *
 * From then on, {@link storeIfParked} stores the group's later messages behind it, until an operator releases the
 * group.
 */
export async function parkGroup(delivery: Delivery, failure: Failure): Promise<Outcome> {
  const { backend, groupCache, message } = delivery;
  // If another worker has the message or changes the group, this one is superseded and leaves the message in SQS.
  if (!(await extendVisibility(delivery))) return supersededOutcome;
  const group = await readGroupOnce(delivery);
  const parkedMessage = await prepareParkedMessage(delivery, { attempts: message.attempt });
  const writes = buildParkGroupWrites(group, parkedMessage, failure);
  if ((await commitParking(delivery, writes)) === 'superseded') return supersededOutcome;
  groupCache.delete(message.groupId);
  const { queue, groupId } = group;
  const at = backend.clock.now();
  backend.observe({ kind: 'group-parked', at, queue, groupId, parkedCount: 1 });
  return { kind: 'parked', failure, attempt: message.attempt };
}

/**
 * Stores a message behind the others if its group is parked. Returns `undefined` if the group is open.
 *
 * Only handlers with `poison: 'park'` check for parked groups, because that costs a read.
 */
export async function storeIfParked(delivery: Delivery): Promise<Outcome | undefined> {
  const { backend, groupCache, message, poison, retry } = delivery;
  if (poison !== 'park') return undefined;
  const group = await readGroupOnce(delivery);
  if (group.state === 'open') return undefined;
  // Once a group is full, its further messages wait in the queue, unless they are in the way of a release message.
  if (group.parkedCount >= maxParkedMessages && !(await hasReleaseRequest(backend.store, group)))
    return deferredOutcome(retry.maxDelay);
  const parkedMessage = await prepareParkedMessage(delivery, { attempts: 0 });
  const writes = buildAppendMessageWrites(group, parkedMessage);
  const result = await commitParking(delivery, writes);
  if (result === 'superseded') return supersededOutcome;
  if (result === 'parked')
    groupCache.set(group.groupId, { ...group, parkedCount: group.parkedCount + 1 });
  return { kind: 'parked', failure: groupParkedFailure(message), attempt: message.attempt };
}

/** Reads the state of a message's group, once per invocation. If it changes later, DynamoDB refuses our writes. */
async function readGroupOnce(delivery: Delivery): Promise<GroupState> {
  const { backend, groupCache, message } = delivery;
  const group =
    groupCache.get(message.groupId) ?? (await readGroup(backend.store, locateGroup(message)));
  groupCache.set(message.groupId, group);
  return group;
}

/** @throws Failure `group-malformed` */
export async function readGroup(store: Store, location: GroupLocation): Promise<GroupState> {
  const key = groupKey(location);
  const row = await store.read(tables.messages, key);
  const failure = row && findGroupRowFailure({ ...row, ...key });
  if (failure !== undefined) throw failure;
  return parseGroup(location, row);
}

/** Reads the parked message that SQS received first. A list read in advance could be out of date. */
export async function readFirstMessage(
  store: Store,
  location: GroupLocation,
): Promise<ParkedMessage | undefined> {
  const query = { pk: groupKey(location).pk, startAt: parkedPrefix, limit: 1 };
  const rows = store.query(tables.messages, query);
  // If no message is left, this is another row of the group, and the result is `undefined`.
  for await (const row of rows) return parseParkedMessage(row);
  return undefined;
}

async function hasReleaseRequest(store: Store, group: GroupState): Promise<boolean> {
  const query = { pk: groupKey(group).pk, startAt: requestPrefix };
  for await (const { sk, parkedAt } of store.query(tables.messages, query))
    if (String(sk).startsWith(requestPrefix) && parkedAt === group.parkedAt) return true;
  return false;
}

/**
 * Keeps a message hidden while it is being parked, so that no other worker receives it.
 *
 * Returns `false` if SQS refuses the receipt handle, because another worker may already have the message.
 */
async function extendVisibility({ backend, message, context }: Delivery): Promise<boolean> {
  if (context.worker) return context.worker.extendVisibility();
  const { eventSourceARN, receiptHandle } = message.record;
  const remaining = context.remaining();
  const timeout = add(
    Number.isFinite(remaining) ? remaining : durations.maxFunctionTimeout,
    minutes(1),
  );
  const change = { receiptHandle, timeout };
  const [result] = await backend.visibility.changeVisibility(eventSourceARN, [change]);
  if (result === 'outage')
    throw outageError(`SQS did not respond, so message ${message.id} was not parked`);
  return result === 'hidden';
}

/** Copies the SQS record without its receipt handle. Uploads it to S3 if it is too large for a DynamoDB item. */
async function prepareParkedMessage(
  delivery: Delivery,
  { attempts }: Pick<ParkedMessage, 'attempts'>,
): Promise<ParkedMessage> {
  const { backend, message } = delivery;
  if (message.sequenceNumber === undefined)
    throw permanent(
      'event-invalid',
      `message ${message.id} has no SequenceNumber, so it can't be parked in order`,
    );
  const { receiptHandle: _, ...rest } = message.record;
  const record = JSON.stringify(rest);
  const parkedMessage = {
    messageId: message.id,
    sequenceNumber: message.sequenceNumber,
    attempts,
    parkedAt: backend.clock.now(),
  };
  if (countBytes(record) <= sizeLimits.parkedMessage) return { ...parkedMessage, record };
  return { ...parkedMessage, recordKey: await uploadRecord(delivery, record) };
}

/** Uploads a record. The key belongs to the message, so an object that exists already holds the same record. */
async function uploadRecord({ backend, message }: Delivery, record: string): Promise<string> {
  const key = `parked/${queueName(message)}/${message.id}.json`;
  const chunks = async function* () {
    yield new TextEncoder().encode(record);
  };
  const metadata = { contentType: 'application/json', uploadId: message.id };
  const upload = await backend.bucket.create(key, chunks(), metadata);
  if (upload.kind === 'unconfirmed')
    throw outageError(`S3 did not respond, so message ${message.id} was not parked`);
  return key;
}

/** Commits a parked message together with the new state of its group. */
async function commitParking(
  { backend, context }: Delivery,
  writes: readonly [message: Write, ...group: Write[]],
): Promise<'parked' | 'already-parked' | 'superseded'> {
  const commit = await tryCommit(backend, writes, context.invocationScope);
  if (commit.kind === 'committed') return 'parked';
  // If the first write is refused, the message is parked already, for example by an earlier send of these writes.
  return commit.index === 0 ? 'already-parked' : 'superseded';
}

/** This failure is only logged. The message is stored and acknowledged, so its action has no effect. */
const groupParkedFailure = ({ groupId }: Message<unknown>): Failure =>
  new Failure(
    'behind-parked',
    `group "${groupId}" is parked, so its messages are stored until the group is released`,
    { action: 'retry-uncounted' },
  );

export interface GroupLocation {
  readonly queue: string;
  readonly groupId: string;
}

export const locateGroup = (message: Message<unknown>): GroupLocation => ({
  queue: queueName(message),
  groupId: message.groupId,
});

/** The state of a group, as its row in DynamoDB has it. A group without a row is open. */
export interface GroupState extends GroupLocation {
  readonly state: 'open' | 'parked';
  readonly parkedCount: number;
  /**
   * Rises when the group is parked, claimed by a release, or reopened. DynamoDB then refuses all writes that were built
   * from an older state. It is 0 if the group has no row.
   */
  readonly epoch: number;
  /** `undefined` while the group is open. */
  readonly parkedAt: Instant | undefined;
}

/** A parked group, as operators see it. */
export interface ParkedGroup extends GroupLocation {
  readonly parkedCount: number;
  readonly parkedAt: Instant;
  readonly code: string;
  readonly reason: string;
}

export interface ParkedMessage {
  readonly messageId: string;
  readonly sequenceNumber: string;
  readonly attempts: number;
  readonly parkedAt: Instant;
  /** The SQS record as JSON. */
  readonly record?: string;
  /** The S3 key of the record, if it is too large for the row. */
  readonly recordKey?: string;
}

/** The key of a group's state. The rows of its messages and release requests have the same `pk`. */
export const groupKey = ({ queue, groupId }: GroupLocation): Key => ({
  pk: `group#${queue}#${groupId}`,
  sk: 'state',
});

/**
 * The key of a group's entry in the list of its queue's parked groups. The transactions that park and reopen the group
 * write and delete it. No group has an empty id, so the list's `pk` is that of no group, and needs no other permission.
 */
export const parkedListKey = ({ queue, groupId }: GroupLocation): Key => ({
  pk: groupKey({ queue, groupId: '' }).pk,
  sk: groupId,
});

export const parkedPrefix = 'parked#';
export const droppedPrefix = 'dropped#';
export const requestPrefix = 'release#';

/** The padding makes DynamoDB sort sequence numbers as numbers. They have up to 39 digits (SQS API reference). */
const pad = (sequenceNumber: string): string => sequenceNumber.padStart(39, '0');

export const parkedMessageKey = (
  group: GroupLocation,
  { sequenceNumber }: ParkedMessage,
  prefix: string = parkedPrefix,
): Key => ({ pk: groupKey(group).pk, sk: `${prefix}${pad(sequenceNumber)}` });

export const parseGroup = (location: GroupLocation, row: Row | undefined): GroupState => ({
  ...location,
  state: row?.['state'] === 'parked' ? 'parked' : 'open',
  parkedCount: Number(row?.['parkedCount'] ?? 0),
  epoch: Number(row?.['epoch'] ?? 0),
  parkedAt: row?.['parkedAt'] as Instant | undefined,
});

/** Checks the row with a group's state. If a malformed one counted as open, messages could overtake parked ones. */
export function findGroupRowFailure(row: Row): Failure | undefined {
  const { pk, sk, state, epoch, parkedCount, parkedAt } = row;
  const rules = {
    'state must be "open" or "parked"': state === 'open' || state === 'parked',
    'epoch must be a positive integer': Number.isInteger(epoch) && Number(epoch) > 0,
    'parkedCount must be an integer': Number.isInteger(parkedCount),
    'parkedAt must be a time in milliseconds': state === 'open' || Number.isFinite(parkedAt),
  };
  const [brokenRule] = Object.entries(rules).find(([, holds]) => !holds) ?? [];
  if (brokenRule === undefined) return undefined;
  return permanent(
    'group-malformed',
    `${describeRow({ pk: String(pk), sk: String(sk) })} is malformed: ${brokenRule}. The group's messages wait until you repair it`,
  );
}

export const describeRow = ({ pk, sk }: Key): string =>
  `the row with pk "${pk}" and sk "${sk}" in the table "${tables.messages}"`;

/** Parses the row of a parked group for an operator. Returns `undefined` for any other row. */
export function parseParkedGroup(row: Row): ParkedGroup | undefined {
  if (row['sk'] !== 'state' || row['state'] !== 'parked') return undefined;
  return {
    queue: String(row['queue']),
    groupId: String(row['groupId']),
    parkedCount: Number(row['parkedCount']),
    parkedAt: Number(row['parkedAt']) as Instant,
    code: String(row['code'] ?? ''),
    reason: String(row['reason'] ?? ''),
  };
}

/**
 * Parses the row of a parked message. Returns `undefined` for any other row.
 *
 * It accepts malformed fields, so that an operator can always see the message and drop it.
 */
export function parseParkedMessage(
  row: Row,
  prefix: string = parkedPrefix,
): ParkedMessage | undefined {
  const { sk, record, recordKey } = row;
  const paddedNumber = String(sk).slice(prefix.length);
  if (!String(sk).startsWith(prefix) || paddedNumber !== pad(paddedNumber)) return undefined;
  const sequenceNumber = String(row['sequenceNumber']);
  return {
    messageId: String(row['messageId']),
    sequenceNumber: pad(sequenceNumber) === paddedNumber ? sequenceNumber : paddedNumber,
    attempts: Number(row['attempts']) || 0,
    parkedAt: (Number(row['parkedAt']) || 0) as Instant,
    ...(typeof record === 'string' ? { record } : {}),
    ...(typeof recordKey === 'string' ? { recordKey } : {}),
  };
}

/** Builds the writes that park an open group with its first message. */
export const buildParkGroupWrites = (
  group: GroupState,
  parkedMessage: ParkedMessage,
  failure: Failure,
): readonly [Write, Write, Write] => [
  buildStoreMessageWrite(group, parkedMessage),
  buildUpdateGroupWrite(group, {
    set: {
      queue: group.queue,
      groupId: group.groupId,
      state: 'parked',
      parkedCount: 1,
      epoch: group.epoch + 1,
      parkedAt: parkedMessage.parkedAt,
      ...failureFields(failure),
    },
    remove: ['ttl'],
  }),
  { table: tables.messages, key: parkedListKey(group), when: [], kind: 'put', fields: {} },
];

/** Builds the writes that store a message behind the others of a parked group. */
export const buildAppendMessageWrites = (
  group: GroupState,
  parkedMessage: ParkedMessage,
): readonly [Write, Write] => [
  buildStoreMessageWrite(group, parkedMessage),
  buildUpdateGroupWrite(group, { add: { parkedCount: 1 } }),
];

const buildStoreMessageWrite = (group: GroupLocation, parkedMessage: ParkedMessage): Write => ({
  table: tables.messages,
  key: parkedMessageKey(group, parkedMessage),
  when: [{ kind: 'absent', guard: 'parked-row' }],
  kind: 'put',
  fields: { ...parkedMessage },
});

type UpdateWrite = Extract<Write, { readonly kind: 'update' }>;

/** The write is refused if the group was parked, claimed or reopened since its state was read. */
export const buildUpdateGroupWrite = (
  group: GroupState,
  change: Pick<UpdateWrite, 'set' | 'add' | 'remove'>,
): UpdateWrite => ({
  table: tables.messages,
  key: groupKey(group),
  when: unchangedGroupConditions(group),
  kind: 'update',
  ...change,
});

/** The conditions that fail if the group has another state or epoch by now. */
const unchangedGroupConditions = ({ state, epoch }: GroupState): readonly Condition[] =>
  epoch === 0
    ? [{ kind: 'absent', guard: 'group-absent' }]
    : [
        { kind: 'equals', field: 'state', value: state, guard: 'group-state' },
        { kind: 'equals', field: 'epoch', value: epoch, guard: 'group-epoch' },
      ];

/** The fields that show operators why a group is parked, cut to a size that always fits into the row. */
export const failureFields = ({ code, message }: Failure): Row => ({
  code: code.slice(0, 128),
  reason: message.slice(0, 1_000),
});
