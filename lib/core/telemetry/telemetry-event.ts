import type { Failure } from '../failures/failure.ts';
import type { JobId } from '../ids.ts';
import type { Duration, Instant } from '../time.ts';

/** An event that a handler reports to its observer. */
export type TelemetryEvent = {
  [Kind in keyof TelemetryEvents]: { readonly kind: Kind; readonly at: Instant } & Readonly<
    TelemetryEvents[Kind]
  >;
}[keyof TelemetryEvents];

/**
 * The fields of each kind of {@link TelemetryEvent}. The table in docs/reference/telemetry.md quotes some of these
 * comments.
 *
 * "Look for" marks a recovery: nothing was lost, but the cause is still there.
 */
export interface TelemetryEvents {
  /** A message was processed and acknowledged. `duration` is the processing time. */
  'message-done': MessageFields & { duration: Duration };
  /** An inbox has skipped a message as a duplicate. `inboxId` is the id that it had already. */
  'message-duplicate': MessageFields & { duration: Duration; inboxId: string };
  /** A message had no effect: its job has moved on, or the projections have its event. */
  'message-repeated': MessageFields;
  /**
   * A message failed and will be retried. `attempt` is undefined if the failure isn't counted, as in an outage.
   * `failingFor` is the time since its first failure.
   */
  'message-failed': MessageFields & {
    attempt: number | undefined;
    failure: Failure;
    failingFor?: Duration | undefined;
    blocksGroup?: true | undefined;
  };
  /** A message that kept failing, or that an operator skipped, was sent to the dead-letter queue. */
  'message-dead-lettered': MessageFields & { attempt: number; failure: Failure };
  /** A redriven dead letter was processed. Look for the reason why it failed, and check that it was fixed. */
  'message-redriven': MessageFields;
  /** A message returns later, and no failure is counted. `behind` is the id of the message ahead of it. */
  'message-deferred': MessageFields & { behind: string | undefined };
  /** The invocation ran out of time before the message was started. */
  'message-not-started': MessageFields & { behind: string | undefined };
  /** A message is retried because an object was not found. Look for reads before the write, and for early deletes. */
  'not-found-retried': MessageFields & { attempt: number | undefined; failure: Failure };
  /** A call of `handleBatch` with `size` messages threw, so each of them runs alone. No failure is counted. */
  'batch-split': MessageFields & { size: number; failure: Failure };
  /**
   * Code ignored its signal and timed out. Its Lambda process ends, so that it can't write during a later invocation.
   */
  'process-ended': { failure: Failure };

  /**
   * A request to SQS failed, such as that for a retry delay, or the inbox could not record a message that has ended.
   * `request` says which. No message is lost.
   */
  'queue-request-failed': {
    queue: string;
    request: 'receive' | 'delete' | 'change-visibility' | 'record';
    failure: Failure;
  };
  /** A worker could not change the protection of its ECS task, so scale-in may interrupt its work. */
  'task-protection-failed': { failure: Failure };

  /** A job's message was ignored because the job no longer exists. */
  'job-message-ignored': MessageFields & { reason: string };
  /** The queue of a job got a message that names no job. It becomes a dead letter. */
  'job-message-invalid': MessageFields;
  /**
   * A worker postponed a job, because it doesn't know the job, its `codeVersion` or the format of its row or input.
   * Look for an unfinished deployment.
   */
  'job-message-deferred': MessageFields & {
    reason: 'unknown-job' | 'newer-schema' | 'newer-code' | 'input-invalid';
  };
  /** A job was submitted. */
  'job-submitted': JobFields;
  /**
   * A submitter or worker could not send a job's message or event, and leaves that to the relay for up to a minute.
   * `reason` says why.
   */
  'early-send-failed': { target: string; reason: string };
  /** A worker took a job, and begins an attempt. */
  'job-claimed': JobFields;
  /**
   * An attempt threw an error or ran too long, and its job waits for a retry. `failingFor` is the time since its
   * attempts began to fail.
   */
  'attempt-failed': JobFields & { failure: Failure; failingFor: Duration | undefined };
  /** The value of a step was saved, or its error that the job caught. */
  'step-saved': JobFields & { step: string };
  /** A step has no retry left, so the job's code gets its error, and may catch it. */
  'step-failed': JobFields & { step: string; failure: Failure };
  /** A job waits without a worker: until `wakeAt`, for a notification, or for its children. */
  'job-waiting': JobFields & { reason: string; wakeAt: Instant | undefined };
  /** A job accepted a notification. `notification` is its name. */
  'job-notified': JobFields & { notification: string };
  /** A job succeeded. */
  'job-succeeded': JobFields;
  /** A job was cancelled. */
  'job-cancelled': JobFields;
  /** A job failed and will not be retried. */
  'job-failed': JobFields & { failure: Failure };
  /**
   * A worker did not finish its attempt in time, so the job is retried. Look for workers that crash, freeze, time out
   * or lack memory.
   */
  'job-crashed': JobFields & { leaseExpiredFor: Duration; failingFor: Duration | undefined };
  /** A progress note was too large or not JSON, so the job continued without it. Reported once per attempt. */
  'progress-skipped': JobFields & { failure: Failure };
  /** A job in a container could not renew its lease or save its work, and keeps trying. Reported once per outage. */
  'write-delayed': JobFields & { failure: Failure };
  /** A job in a container was told to stop, because neither its lease nor its message could be extended. */
  'lease-expired': JobFields;
  /** DynamoDB refused the write of an attempt that no longer owns its job. */
  'write-refused': JobFields & { action: string; currentGeneration: number };
  /**
   * A request got no response, or its queue or topic was unavailable, and was sent again. Look for timeouts and
   * throttling.
   */
  'response-lost': { table?: string; target?: string };
  /** A row could not be read and was skipped. `key` is its partition key. Repair or delete it. */
  'row-malformed': { table: string; key: string; reason: string };

  /**
   * A job has changed, but what follows from that has failed, such as starting the next job of its group. The timer
   * tries again.
   */
  'bookkeeping-failed': { job: JobId; failure: Failure };
  /** The timer has run. `count` is the number of jobs that it looked at. */
  'timer-ran': { count: number };
  /** The function for schedules has run. */
  'schedules-ran': object;
  /**
   * The timer could not read or handle an index, a group, a limit or a schedule. `subject` names it. The next run tries
   * again.
   */
  'timer-failed': { subject: string; failure: Failure };
  /**
   * A schedule skipped runs, because they were older than its `catchUp`, overlapped its last job, or had an invalid
   * input.
   */
  'scheduled-runs-skipped': {
    schedule: string;
    count: number;
    reason: 'late' | 'overlap' | 'input-invalid';
    /** How long ago the job was submitted that is still running or waiting. */
    jobAge: Duration | undefined;
  };
  /**
   * The timer is 5 minutes behind, or the cleanup is a day behind. `oldest` says how far. Look for timeouts and
   * throttling.
   */
  'engine-late': { oldest: Duration };
  /**
   * A job should have continued 10 minutes ago but has not, for example because its queue refuses messages. Run
   * `lanekeeper jobs show`.
   */
  'job-overdue': JobFields;
  /**
   * A group, a limit or a parent waited for a job that was deleted or edited, and now continues. Look for manual edits.
   */
  'wait-repaired': { subject: string; reason: string };
  /**
   * Failed jobs block their groups, because of `onFailure: 'block'`. `job` is one of them. Retry or cancel it. Reported
   * every minute for each name.
   */
  'group-blocked': { job: JobId };
  /**
   * The timer found finished jobs that the relay had not handled. Look for a disabled event source mapping, a new
   * stream or crashes.
   */
  'relay-missed': { count: number };

  /**
   * The relay handled a batch. `count` is the number of events that it published, and `oldest` the first record's age.
   */
  'events-published': { count: number; oldest: Duration };
  /** A queue or topic was unavailable. The timer sends the event again, followed by the job's later events. */
  'publish-delayed': UnpublishedEvent;
  /** The topic refused an event, for example as too large. The timer keeps trying, and the job's group waits. */
  'event-rejected': UnpublishedEvent;
  /** An event is still unpublished after 10 minutes. `age` is the time since its commit. */
  'event-late': { target: string; event: string; age: Duration };

  /** The PostgreSQL relay has run. `oldest` is the age of the outbox's oldest row, or 0. */
  'outbox-measured': { oldest: Duration; blocks: number };
  /**
   * A row of the PostgreSQL outbox was not sent. Its group waits behind it. If `groupId` is empty, all rows for that
   * queue or topic wait.
   */
  'outbox-blocked': { target: string; groupId: string; row: string; failure: Failure };
  /**
   * The PostgreSQL relay deleted a submission, notification or cancellation that its job refused. `failure` says why.
   */
  'outbox-dropped': { job: JobId; row: string; failure: Failure };
  /**
   * A process writes to the PostgreSQL outbox but can't wake the relay, so its rows wait for up to `interval`. Reported
   * once.
   */
  'relay-missing': { reason: string };
  /** The PostgreSQL relay could not read or change the outbox, and tries again. */
  'outbox-relay-failed': { failure: Failure };

  /** A consumer received an event that it had already processed. */
  'event-duplicate': EventFields;
  /** A snapshot projection already had a newer version of the job. */
  'event-stale': EventFields;
  /** A consumer received an event of a type that it has not selected, or from a replay for other consumers. */
  'event-ignored': EventFields;
  /** A delta projection received an event while earlier events of the job were missing. */
  'gap-seen': Gap & { projection: string };
  /** Missing events were read from the job's row. Look for subscription filters, dropped messages and dead letters. */
  'gap-filled': Gap & { projection: string };
  /** The `onGap` function replaced missing events. Look for lost events, and for jobs that are erased too early. */
  'gap-resynced': Gap & { projection: string };

  /** The timer sent new messages for jobs that had no worker. Look for a backlog, a paused queue and crashes. */
  'job-messages-resent': { count: number };
  /** An operator replayed events. Look for the reason why consumers needed them again. */
  'events-replayed': { count: number };
  /** The function `cleanup` has cleaned up. */
  'cleanup-ran': object;
  /** The cleanup deleted leftover files, which can't become a job's result any more. */
  'leftover-files-deleted': { count: number };
  /** The cleanup deleted jobs whose `retention` was over, with their files. */
  'jobs-deleted': { count: number };
  /** The cleanup could not delete a job or its leftover files. The next run tries again. */
  'cleanup-failed': { job: JobId; failure: Failure };
}

/** Identifies the message of a {@link TelemetryEvent}. */
export interface MessageFields {
  /** The ARN of the queue, stream, table or topic. */
  queue: string;
  /** For a stream record, this is the partition key. */
  groupId: string;
  messageId: string;
  /** Rises within a group, with gaps. Undefined for standard queues and streams. */
  sequenceNumber: string | undefined;
  /** The job's key, in the failure, dead letter or `message-duplicate` of a message that is about a job. */
  key?: string;
}

/** Identifies the job and the attempt of a {@link TelemetryEvent}. */
export interface JobFields {
  job: JobId;
  /** The key with which the job was submitted. */
  key: string;
  groupId: string;
  generation: number;
  version: number;
  /** The current or last attempt. Undefined before the first attempt. */
  attemptId: string | undefined;
}

/** Identifies a job's event, and the consumer or projection that received it. */
interface EventFields {
  consumer: string;
  event: string;
  type: string;
  projection?: string;
}

/** An event that was not accepted, and the reason. `target` names the queue or topic. */
interface UnpublishedEvent {
  target: string;
  event: string;
  failure: Failure;
}

/** The events of one job that a delta projection has missed. Both sequence numbers are included. */
export interface Gap {
  readonly job: JobId;
  /** Tells this job from an earlier one that had the same key and was deleted. */
  readonly incarnation: string;
  readonly firstSequence: number;
  readonly lastSequence: number;
}
