/*
 * Converts a job's fields to and from the form in which its DynamoDB row stores them.
 *
 * DynamoDB charges each write by the size of the whole row, including field names, rounded up to a KB. So we *pack* a
 * job's events and result files: we shorten their field names, and leave out what we can rebuild from the job's id,
 * name and incarnation. The *incarnation* is a unique id that a job gets when its row is created. It tells the job
 * apart from an earlier, deleted job with the same key.
 *
 * An event's data and the job's `progress` are stored as JSON text, because DynamoDB's own types can't hold all JSON.
 * For example, they can't hold the number 1e-200, an empty key, or objects that are nested 40 levels deep.
 */

import type { PromotedFile, StoredEvent } from '../../core/cloud-event.ts';
import type { Row } from '../../core/ports/store.ts';
import type { Incarnation } from '../../core/stored/job-keys.ts';
import { createEventId, formatEventType } from '../../core/stored/message-ids.ts';
import { getIncarnationPrefix } from '../../core/stored/s3-keys.ts';
import { tryParseJson } from '../../core/values/json.ts';
import type { ChangedFields, JobRow } from './job-row.ts';

export const eventNames = ['succeeded', 'failed', 'cancelled'] as const;

export type EventName = (typeof eventNames)[number];

type PackedEvent = Pick<StoredEvent, 'time' | 'trace' | 'traceState'> & {
  /** The event's data. */
  readonly json?: string;
  readonly name: string;
  readonly seq: number;
  readonly ver: number;
  readonly gen: number;
};

type PackedFile = Omit<PromotedFile, 'key' | 'contentType'> & Record<'path' | 'type', string>;

/** The fields that are stored in another form. A damaged row may have `null` for an event or a file. */
interface PackedFields {
  readonly events?: PackedEvent[];
  readonly result?: PackedFile[];
  readonly progress?: unknown;
}

/**
 * Restores a row's packed fields, and leaves out its `pk` and `sk`. It doesn't check that the row is well formed.
 */
export function unpackJob({ pk: _pk, sk: _sk, ...row }: Row): JobRow {
  const job = row as unknown as JobRow & PackedFields;
  const { events, result, progress }: PackedFields = job;
  return {
    ...job,
    ...(Array.isArray(events) && {
      events: events.map((event) => unpackEvent(job, { ...event })),
    }),
    ...(Array.isArray(result) && { result: result.map((file) => unpackFile(job, { ...file })) }),
    ...(typeof progress === 'string' && { progress: tryParseJson(progress) ?? null }),
  };
}

/** The opposite of {@link unpackJob}, for some or all fields of a job. */
export function packFields(job: Incarnation, fields: ChangedFields): Row {
  const { events, result, progress } = fields;
  return {
    ...fields,
    ...(events && { events: events.map(packEvent) }),
    ...(result && { result: result.map((file) => packFile(job, file)) }),
    ...(progress !== undefined && { progress: JSON.stringify(progress) }),
  } as Row;
}

export function packEvent(event: StoredEvent): PackedEvent {
  const { type, time, data, trace, traceState } = event;
  return {
    name: type.slice(type.lastIndexOf('.') + 1),
    seq: event.sequence,
    ver: event.version,
    gen: event.generation,
    time,
    ...(trace !== undefined && { trace }),
    ...(traceState !== undefined && { traceState }),
    ...(data !== undefined && { json: JSON.stringify(data) }),
  };
}

function unpackEvent(job: JobRow, event: PackedEvent): StoredEvent {
  const { name, seq, ver, gen, json, ...rest } = event;
  return {
    ...rest,
    ...(json !== undefined && { data: tryParseJson(json) }),
    id: createEventId(job, seq),
    sequence: seq,
    type: formatEventType(job.name, name),
    version: ver,
    generation: gen,
  };
}

function packFile(job: Incarnation, { key, contentType, ...rest }: PromotedFile): PackedFile {
  return { path: key.slice(getIncarnationPrefix(job).length), type: contentType, ...rest };
}

function unpackFile(job: Incarnation, { path, type, ...rest }: PackedFile): PromotedFile {
  return { ...rest, key: `${getIncarnationPrefix(job)}${path}`, contentType: type };
}
