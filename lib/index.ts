/**
 * Ordered message processing and durable jobs for SQS FIFO queues on AWS Lambda.
 *
 * - {@link fifoHandler} processes the messages of each group in order, and different groups in parallel.
 * - {@link defineJob} and {@link createJobs} define and submit jobs. One worker owns a job at
 *   a time, and a worker that lost its job can no longer change it.
 * - {@link defineConsumer} consumes the events of jobs.
 * @module lanekeeper
 */

export type {
  Candidate,
  CompleteAnswer,
  DoneWithWritesAnswer,
  RetryLaterAnswer,
} from './batch/answers.ts';
export type { Backoff } from './batch/backoff.ts';
export { fifoHandler } from './batch/fifo-handler.ts';
export type { SqsHandler } from './batch/sqs-handler.ts';
export type { Message } from './batch/sqs-messages.ts';
export { type Config, defineConfig } from './config/config.ts';
export { type ConsumerSettings, defineConsumer } from './consumers/define-consumer.ts';
export { deltaProjection } from './consumers/delta-projection.ts';
export type { Projection } from './consumers/projection.ts';
export { snapshotProjection } from './consumers/snapshot-projection.ts';
export type { Cursor } from './core/cursor.ts';
export { LongDecimal } from './core/dynamodb-number.ts';
export {
  expectedFailure as permanent,
  Failure,
  isFailure,
  transient,
  unavailable,
} from './core/failure.ts';
export { httpFailure } from './core/http-failure.ts';
export type { Json } from './core/json.ts';
export type { Schema } from './core/schema.ts';
export type { TelemetryEvent } from './core/telemetry-event.ts';
export { type Duration, days, hours, type Instant, minutes, seconds } from './core/time.ts';
export type { Consumer, Definition, Queue } from './definitions/definition.ts';
export type { Handler } from './invocation/handler.ts';
export type { HandlerContext } from './invocation/handler-context.ts';
export type { Children } from './jobs/children/api.ts';
export {
  createJobs,
  type JobClient,
} from './jobs/client/client.ts';
export type { JobView } from './jobs/client/job-view.ts';
export type { ResultFile } from './jobs/client/result-file.ts';
export { declareJob, type JobDeclaration } from './jobs/define/declare-job.ts';
export {
  type Attempt,
  defineJob,
  type Job,
  type JobIdentity,
  type JobRequest,
  type JobSettings,
} from './jobs/define/define-job.ts';
export type { EventOf, JobEvent } from './jobs/define/job-event.ts';
export type { ScheduleSettings } from './jobs/define/schedule-settings.ts';
export type { WaitReason } from './jobs/job-row.ts';
export type { GroupSettings, LimitSettings } from './jobs/lines/settings.ts';
export type { ReceivedNotification, StepContext } from './jobs/steps/api.ts';
export type { Backend, Observer } from './ports/backend.ts';
export { defineQueue, type QueueSettings } from './queue/define-queue.ts';
export type { QueueContext } from './queue/queue-context.ts';
export type { RetrySettings } from './queue/retry-policy.ts';
export type { KafkaBatchResponse, StreamMessage } from './streams/records.ts';
export { type StreamSettings, streamHandler } from './streams/stream-handler.ts';
export { defineTable, type Table } from './tables/define-table.ts';
export type { Tables } from './tables/reader.ts';
export type { Condition, Write } from './tables/writes.ts';
