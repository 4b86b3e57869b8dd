import type { Failure } from '../failures/failure.ts';
import type { JobId } from '../ids.ts';
import type { Duration, Instant } from '../time.ts';
import type {
  EventFields,
  Gap,
  JobFields,
  MessageFields,
  UnpublishedEvent,
} from './event-fields.ts';

/**
 * A report of something that has happened to a message, a job or one of lanekeeper's built-in functions. lanekeeper
 * passes these events to your observer. `kind` says what happened and `at` says when. {@link TelemetryEvents} lists the
 * other fields of each kind.
 */
export type TelemetryEvent = {
  [Kind in keyof TelemetryEvents]: { readonly kind: Kind; readonly at: Instant } & Readonly<
    TelemetryEvents[Kind]
  >;
}[keyof TelemetryEvents];

/**
 * Lists each kind of {@link TelemetryEvent} with its fields.
 *
 * If a description tells you to "look for" something, lanekeeper has recovered from a problem and nothing was lost, but
 * the cause may still be there.
 *
 * Some events come from lanekeeper's built-in functions. The *relay* sends the messages and events of jobs. The *timer*
 * runs every minute to wake waiting jobs and to repeat what the relay has missed. The *cleanup* deletes old jobs and
 * files.
 *
 * @privateRemarks
 * The tables in docs/reference/telemetry.md quote some of these comments.
 */
export interface TelemetryEvents {
  /** A message was processed successfully. `duration` is how long the processing took. */
  'message-done': MessageFields & { duration: Duration };
  /**
   * A message was skipped as a duplicate, because the inbox, which records processed messages, already had its id.
   * `inboxId` is that id.
   */
  'message-duplicate': MessageFields & { duration: Duration; inboxId: string };
  /**
   * A message had no effect, because its job has moved on, the projections have already applied its event, or it was
   * dropped.
   */
  'message-repeated': MessageFields;
  /** A message of a queue with the setting `tenant` was deleted without a dead letter, because its `tenant` is closed. */
  'message-dropped': MessageFields & { tenant: string };
  /**
   * A message has failed and will be retried. `failingFor` is the time since its first failure. `attempt` is the number
   * of the failed attempt, and is undefined if the failure doesn't count, as during an outage.
   */
  'message-failed': MessageFields & {
    attempt: number | undefined;
    failure: Failure;
    failingFor?: Duration | undefined;
    blocksGroup?: true | undefined;
  };
  /**
   * A message was sent to the dead-letter queue, for example because it failed permanently, used up its attempts, was
   * about to expire, or was skipped by an operator.
   */
  'message-dead-lettered': MessageFields & { attempt: number; failure: Failure };
  /**
   * A message that was redriven from the dead-letter queue has been processed. Look for the reason why it failed
   * before, and check that the cause was fixed.
   */
  'message-redriven': MessageFields;
  /**
   * A message will be delivered again later, and no failure is counted. If it is waiting for an earlier message of its
   * group, `behind` is the id of that earlier message.
   */
  'message-deferred': MessageFields & { behind: string | undefined };
  /** The invocation ran out of time before it could start the message. */
  'message-not-started': MessageFields & { behind: string | undefined };
  /**
   * A message will be retried because your code didn't find an object, for example in S3. Look for code that reads the
   * object before it has been written, or deletes it too early.
   */
  'not-found-retried': MessageFields & { attempt: number | undefined; failure: Failure };
  /**
   * A call of `handleBatch` with `size` messages threw an error, so lanekeeper calls it again with one message at a
   * time. No failure is counted.
   */
  'batch-split': MessageFields & { size: number; failure: Failure };
  /**
   * Your code kept running after its time was up and its abort signal had fired. lanekeeper ends the Lambda process, so
   * that the code can't write anything during a later invocation.
   */
  'process-ended': { failure: Failure };

  /**
   * One of lanekeeper's own requests for a queue has failed, but no message is lost. `request` is `receive`, `delete`
   * or `change-visibility` for a request to SQS. It is `record` if lanekeeper couldn't record a message as processed.
   */
  'queue-request-failed': {
    queue: string;
    request: 'receive' | 'delete' | 'change-visibility' | 'record';
    failure: Failure;
  };
  /** A worker couldn't change the scale-in protection of its ECS task, so ECS may stop the task while it is busy. */
  'task-protection-failed': { failure: Failure };

  /** A message for a job was ignored, because the job no longer exists. */
  'job-message-ignored': MessageFields & { reason: string };
  /** A job's queue received a message that doesn't refer to a job. The message goes to the dead-letter queue. */
  'job-message-invalid': MessageFields;
  /**
   * A worker has postponed a job, because the deployed code doesn't know the job's name, its `codeVersion`, or the
   * format of its row or input. Look for a deployment that hasn't finished.
   */
  'job-message-deferred': MessageFields & {
    reason: 'unknown-job' | 'newer-schema' | 'newer-code' | 'input-invalid';
  };
  /** A job was submitted. */
  'job-submitted': JobFields;
  /**
   * A call was refused for an unlisted field, `submit-in-transaction` or `job-notified`. This is reported even if you
   * catch the error.
   */
  'call-refused': { failure: Failure };
  /**
   * To save time, the code that submits or runs a job tries to send the job's message or event itself. That has failed,
   * so it leaves the sending to the built-in relay function for up to a minute. `reason` says what went wrong.
   */
  'early-send-failed': { target: string; reason: string };
  /** A worker has taken a job, and is starting an attempt. */
  'job-claimed': JobFields;
  /**
   * An attempt of a job threw an error or ran too long, and the job will be retried. `failingFor` is the time since the
   * job's attempts began to fail.
   */
  'attempt-failed': JobFields & { failure: Failure; failingFor: Duration | undefined };
  /** The result of a job's step was saved. The result is either a value, or an error that the job's code caught. */
  'step-saved': JobFields & { step: string };
  /** A `job.step` has failed and has no retries left. Its error is thrown in the job's code, which may catch it. */
  'step-failed': JobFields & { step: string; failure: Failure };
  /** A job has released its worker to wait for the time `wakeAt`, for a notification, or for its child jobs. */
  'job-waiting': JobFields & { reason: string; wakeAt: Instant | undefined };
  /** A job has accepted a notification. `notification` is the notification's name. */
  'job-notified': JobFields & { notification: string };
  /** A job succeeded. */
  'job-succeeded': JobFields;
  /** A job was cancelled. */
  'job-cancelled': JobFields;
  /** A debounced job has ended without running, because the job with the key `by` is newer. */
  'job-superseded': JobFields & { by: string };
  /**
   * A debounced job was superseded after its burst was over, because its key remembers a higher version. If this
   * happens to every update of a key, that version is probably wrong.
   */
  'late-update-skipped': JobFields & { failure: Failure };
  /** A job has failed and will not be retried. */
  'job-failed': JobFields & { failure: Failure };
  /**
   * A worker didn't finish its attempt in time. The job is retried, unless it has crashed too often or was cancelled.
   * Look for workers that crash, freeze, time out or run out of memory.
   */
  'job-crashed': JobFields & { leaseExpiredFor: Duration; failingFor: Duration | undefined };
  /**
   * A job's progress note was not saved, because it was too large or not JSON. The job continues. This is reported once
   * per attempt.
   */
  'progress-skipped': JobFields & { failure: Failure };
  /**
   * A worker in a container couldn't save a job's work or renew its lease, the time for which it owns the job. The
   * worker keeps trying. This is reported once per outage.
   */
  'write-delayed': JobFields & { failure: Failure };
  /**
   * A job in a container was told to stop, because its worker could extend neither its lease (the time for which it
   * owns the job) nor the visibility timeout of the job's message.
   */
  'lease-expired': JobFields;
  /** DynamoDB refused a write, because it came from an attempt that no longer owns its job. */
  'write-refused': JobFields & { action: string; currentGeneration: number };
  /**
   * One of lanekeeper's requests was sent again, because no response arrived or because the queue or topic was
   * unavailable. Look for timeouts and throttling.
   */
  'response-lost': { table?: string; target?: string };
  /**
   * A row of the jobs table was skipped, because lanekeeper couldn't read it. `key` is the row's partition key. Repair
   * the row.
   */
  'row-malformed': { table: string; key: string; reason: string };

  /**
   * A change to a job was saved, but the work that follows from it has failed, such as starting the next job of the
   * group. The built-in timer function will try that work again.
   */
  'bookkeeping-failed': { job: JobId; failure: Failure };
  /** The built-in timer function has run. `count` is the number of jobs that it looked at. */
  'timer-ran': { count: number };
  /** The built-in function that submits scheduled jobs has run. */
  'schedules-ran': object;
  /**
   * The built-in timer or schedules function couldn't process the index, job or schedule that `subject` names. It tries
   * again in a later invocation, unless the error has made it skip a scheduled run.
   */
  'timer-failed': { subject: string; failure: Failure };
  /**
   * A schedule has skipped `count` runs. `reason` is `late` if they were older than `catchUp` allows, `missed` if a
   * newer run was due by the end of an outage, `replaced` if the schedule got new times meanwhile, `overlap` if
   * the previous job hadn't finished, `input-invalid` for a bad input, or `tenant-closed` if their tenant wasn't open.
   */
  'scheduled-runs-skipped': {
    schedule: string;
    count: number;
    reason: 'late' | 'missed' | 'replaced' | 'overlap' | 'input-invalid' | 'tenant-closed';
    /** If `reason` is `overlap`, this is how long ago the unfinished job was submitted. */
    jobAge: Duration | undefined;
  };
  /**
   * The built-in timer function or a dynamic schedule is at least 5 minutes behind, or the cleanup function is at least
   * a day behind. `oldest` is the delay. Look for timeouts and throttling in the built-in functions.
   */
  'engine-late': { oldest: Duration };
  /**
   * A job is stuck. For example, it should have continued 10 minutes ago but its queue refuses messages, or it waits
   * for a job that is no longer deployed. Inspect it with `lanekeeper jobs show`.
   */
  'job-overdue': JobFields;
  /**
   * Nothing runs this unfinished job, because the config doesn't list its name. Deploy its definition, or cancel it.
   * Each report stands for all unfinished jobs with that name.
   */
  'job-not-deployed': { job: JobId };
  /**
   * A job's dynamic schedules don't run, because the config doesn't list the job, or the job has no `dynamicSchedules`.
   * Deploy the job with that setting, or remove the schedules with `lanekeeper schedules remove`.
   */
  'schedules-not-deployed': { jobName: string };
  /**
   * A group, a limit or a parent job was waiting for a job whose row had been deleted or edited, and can now continue.
   * Look for manual edits of the jobs table.
   */
  'wait-repaired': { subject: string; reason: string };
  /**
   * A failed job is blocking its group because of `onFailure: 'block'`. Retry or cancel the job in `job`. This is
   * reported every minute, but for only one job of each job name, so other groups may be blocked too.
   */
  'group-blocked': { job: JobId };
  /**
   * The built-in timer function found finished jobs that the relay function should have handled. Look for a disabled
   * event source mapping on the relay, a new stream on the jobs table, or crashes of the relay.
   */
  'relay-missed': { count: number };

  /**
   * The built-in relay function has processed a batch from the jobs table's stream. `count` is the number of events
   * that it published, and `oldest` is the age of the batch's first record.
   */
  'events-published': { count: number; oldest: Duration };
  /**
   * A job's event couldn't be published, because the queue or topic was unavailable. The built-in timer function will
   * send the event again, followed by the job's later events.
   */
  'publish-delayed': UnpublishedEvent;
  /**
   * The SNS topic refused a job's event, for example because the event is too large. The built-in timer function keeps
   * trying to publish it, and the later jobs of the group wait.
   */
  'event-rejected': UnpublishedEvent;
  /** A job's event is still unpublished after 10 minutes. `age` is the time since the event was saved. */
  'event-late': { target: string; event: string; age: Duration };

  /**
   * The relay that sends the rows of the PostgreSQL outbox has run. `oldest` is the age of the oldest row that is still
   * in the outbox, or 0 if there is none.
   */
  'outbox-measured': { oldest: Duration; blocks: number };
  /**
   * A row of the PostgreSQL outbox couldn't be sent, so the later rows of its group have to wait. If `groupId` is
   * empty, all rows for the queue or topic in `target` have to wait.
   */
  'outbox-blocked': { target: string; groupId: string; row: string; failure: Failure };
  /**
   * A row of the PostgreSQL outbox asked to submit, notify or cancel a job, but that request was refused, so the row
   * was deleted. `call` says which request it was, and `failure` says why.
   */
  'outbox-dropped': {
    job: JobId;
    call: 'submit' | 'notify' | 'cancel';
    row: string;
    failure: Failure;
  };
  /**
   * A process writes to the PostgreSQL outbox, but can't wake the relay that sends the rows. Its rows therefore wait
   * for up to the `interval` of `createPostgres`. This is reported once.
   */
  'relay-missing': { reason: string };
  /** The relay that sends the rows of the PostgreSQL outbox couldn't read or change the outbox, and will try again. */
  'outbox-relay-failed': { failure: Failure };

  /** A consumer received an event that it had already processed. */
  'event-duplicate': EventFields;
  /** A snapshot projection skipped an event, because its row already reflects a newer version of the job. */
  'event-stale': EventFields;
  /**
   * A consumer ignored an event, because it hasn't selected that type, or the event is a replay for other consumers.
   */
  'event-ignored': EventFields;
  /** A delta projection received an event before it had received all the earlier events of the same job. */
  'gap-seen': Gap & { projection: string };
  /**
   * A delta projection had missed some events, and has read them from the job's row. Look for subscription filters,
   * dropped messages and dead letters.
   */
  'gap-filled': Gap & { projection: string };
  /**
   * A delta projection had missed some events, and your `onGap` function has replaced them. Look for lost events, and
   * for jobs that are erased too early.
   */
  'gap-resynced': Gap & { projection: string };

  /**
   * The built-in timer function sent new messages for `count` jobs that no worker had taken. Look for a backlog, a
   * paused queue or crashing workers.
   */
  'job-messages-resent': { count: number };
  /** An operator has replayed `count` events. Look for the reason why the consumers needed them again. */
  'events-replayed': { count: number };
  /** The built-in cleanup function, which deletes old jobs and files, has run. */
  'cleanup-ran': object;
  /** The built-in cleanup function deleted `count` leftover files, which could no longer become a job's result. */
  'leftover-files-deleted': { count: number };
  /** The built-in cleanup function deleted `count` jobs whose `retention` had ended, together with their files. */
  'jobs-deleted': { count: number };
  /** The built-in cleanup function couldn't delete a job or its leftover files. It tries again in its next run. */
  'cleanup-failed': { job: JobId; failure: Failure };
}
