// An operator's request has two parts. A row in DynamoDB says what to do, and a message in the group names that row.
// The message alone has no effect, because every sender of the queue could have made it.
import type { Outcome } from '../batch/run-batch.ts';
import type { Message } from '../batch/sqs-messages.ts';
import { describeMessage } from '../batch/telemetry.ts';
import { parseGroupId } from '../core/ids.ts';
import { durations, tables } from '../core/resources.ts';
import type { TelemetryEvents } from '../core/telemetry-event.ts';
import { timeToLive } from '../core/time.ts';
import type { Backend } from '../ports/backend.ts';
import type { OutgoingMessage } from '../ports/sender.ts';
import type { Key, Store, Write } from '../ports/store.ts';
import { tryCommit } from '../store/commit.ts';
import { ignoreObserverErrors } from '../telemetry/instrument.ts';
import {
  type GroupLocation,
  groupKey,
  readFirstMessage,
  readGroup,
  requestPrefix,
} from './parked-group.ts';

/** An operator's request to release a parked group. */
export interface ReleaseRequest {
  /** Which messages leave the group. `first` is the message that is first at the time of the request. */
  readonly messages: 'all' | 'first';
  /**
   * If set, the messages are dropped instead of processed. The reason is kept with each of them for 36 days.
   * @default the messages are processed
   */
  readonly dropReason?: string;
}

/** A request as its row has it. It names what it is meant for, so a second run can't remove other messages. */
export interface StoredRequest extends ReleaseRequest {
  readonly id: string;
  /** When the group was parked. The request doesn't apply if the group is parked again later. */
  readonly parkedAt: number;
  /** Identifies the message that `first` means. */
  readonly sequenceNumber: string;
}

/**
 * Stores a request, and returns the message to send to the group's queue. Returns `undefined` if the group is open.
 *
 * @param requestId - 26 digits or capital letters. Requests with the same id run once. By default, it is a new one
 */
export async function storeReleaseRequest(
  backend: Pick<Backend, 'store' | 'clock' | 'random'>,
  location: GroupLocation,
  request: ReleaseRequest,
  requestId?: string,
): Promise<OutgoingMessage | undefined> {
  const { store, clock, random } = backend;
  const { state, parkedAt } = await readGroup(store, location);
  if (state === 'open') return undefined;
  const sequenceNumber = (await readFirstMessage(store, location))?.sequenceNumber;
  // The release deletes the row when it ends. The time to live is for a request whose message never arrives.
  const ttl = timeToLive(clock.now(), durations.recordRetention);
  const fields = { ...request, parkedAt, sequenceNumber, ttl };
  const id = requestId ?? random.ulid();
  const key = requestKey(location, id);
  await tryCommit(backend, [{ table: tables.messages, key, when: [], kind: 'put', fields }]);
  return buildReleaseMessage(location, id, id);
}

/** The message attribute that holds the id of a request. */
export const releaseAttribute = 'lanekeeper-release';

/**
 * Builds the message that starts or continues a release.
 *
 * It goes to the group's own queue and message group. SQS gives a group to one worker at a time, so no other worker
 * receives the group's new messages while the release runs.
 */
export const buildReleaseMessage = (
  { groupId }: GroupLocation,
  requestId: string,
  deduplicationId: string,
): OutgoingMessage => ({
  id: deduplicationId,
  groupId: parseGroupId(groupId),
  body: JSON.stringify({ release: groupId }),
  attributes: { [releaseAttribute]: requestId },
});

/** Returns the id of the request that a release message names, or `undefined` for an ordinary message. */
export const findRequestId = ({ record }: Message<unknown>): string | undefined =>
  record.messageAttributes?.[releaseAttribute]?.stringValue;

/** Returns `undefined` if no operator made this request, or its release has ended. */
export async function readReleaseRequest(
  store: Store,
  location: GroupLocation,
  id: string,
): Promise<StoredRequest | undefined> {
  // The id comes from outside, and may not even fit into a key.
  if (!/^[0-9A-Z]{26}$/.test(id)) return undefined;
  const row = await store.read(tables.messages, requestKey(location, id));
  const { messages, dropReason, parkedAt, sequenceNumber = '' } = row ?? {};
  if (messages !== 'all' && messages !== 'first') return undefined;
  return {
    id,
    messages,
    parkedAt: Number(parkedAt),
    sequenceNumber: String(sequenceNumber),
    ...(dropReason !== undefined && { dropReason: String(dropReason) }),
  };
}

/** Reports and acknowledges a release message that has nothing to do. If it waited, any sender could block a group. */
export function ignoreReleaseMessage(
  { clock, observe }: Pick<Backend, 'clock' | 'observe'>,
  message: Message<unknown>,
  reason: TelemetryEvents['release-ignored']['reason'],
): Outcome {
  const fields = { ...describeMessage(message), at: clock.now(), reason };
  ignoreObserverErrors(observe)({ ...fields, kind: 'release-ignored' });
  return { kind: 'done' };
}

export const buildDeleteRequestWrite = (location: GroupLocation, id: string): Write => ({
  table: tables.messages,
  key: requestKey(location, id),
  when: [],
  kind: 'delete',
});

const requestKey = (location: GroupLocation, id: string): Key => ({
  pk: groupKey(location).pk,
  sk: `${requestPrefix}${id}`,
});
