// The groups of fields that several kinds of telemetry event share.

import type { Failure } from '../failures/failure.ts';
import type { JobId } from '../ids.ts';

/** The fields of a {@link TelemetryEvent} that say which message the event is about. */
export interface MessageFields {
  /** The ARN of the queue, stream, table or topic that the message came from. */
  queue: string;
  /** The message's group. For a record from a stream, this is the partition key. */
  groupId: string;
  /** The message's id. */
  messageId: string;
  /**
   * SQS's sequence number, which rises within a group but has gaps. It is undefined for standard queues and streams.
   */
  sequenceNumber: string | undefined;
  /**
   * The job's key, if the message is about a job. It is only set when such a message fails, goes to the dead-letter
   * queue, or is reported as `message-duplicate`.
   */
  key?: string;
}

/** The fields of a {@link TelemetryEvent} that say which job and attempt the event is about. */
export interface JobFields {
  /** The job's id. */
  job: JobId;
  /** The key with which the job was submitted. */
  key: string;
  /** The job's group key, or the job's id if it has no group. */
  groupId: string;
  /**
   * A number that rises with each attempt. It can also rise when an operator retries the job or takes it from its
   * worker.
   */
  generation: number;
  /** A number that rises whenever the job's state changes. */
  version: number;
  /** The id of the job's current or most recent attempt. It is undefined before the first attempt and after a crash. */
  attemptId: string | undefined;
}

/** The fields that say which job event a consumer or one of its projections has received. */
export interface EventFields {
  /** The consumer's name. */
  consumer: string;
  /** The id of the job's event. */
  event: string;
  /** The event's type, such as `invoice.succeeded`. */
  type: string;
  /** The projection's name, if the report is about one projection. */
  projection?: string;
}

/** The fields that describe a job's event that couldn't be published. */
export interface UnpublishedEvent {
  /** The name of the queue or topic that didn't accept the event. */
  target: string;
  /** The id of the job's event. */
  event: string;
  /** The reason why the event wasn't accepted. */
  failure: Failure;
}

/**
 * A range of one job's events that a delta projection has missed. A delta projection adds up events in a table, so it
 * needs every event of a job.
 */
export interface Gap {
  /** The id of the job whose events are missing. */
  readonly job: JobId;
  /** An id that distinguishes this job from an earlier job that had the same key and was deleted. */
  readonly incarnation: string;
  /** The sequence number of the first missing event. */
  readonly firstSequence: number;
  /** The sequence number of the last missing event. */
  readonly lastSequence: number;
}
