/**
 * Ordered message processing and durable jobs for SQS FIFO queues on AWS Lambda.
 *
 * - {@link fifoHandler} processes the messages of each group in order, and different groups in parallel.
 * - {@link defineJob}, {@link createJobs} and {@link jobHandler} define, submit and run jobs. One worker owns a job at
 *   a time, and a worker that lost its job can no longer change it.
 * - {@link relayHandler} publishes the events of jobs, and {@link eventHandler} consumes them.
 * @module lanekeeper
 */

export {
  type Answer,
  type BatchPromise,
  type Candidate,
  type CompleteAnswer,
  complete,
  type DoneWithWritesAnswer,
  done,
  type FailAnswer,
  fail,
  type HandlerPromise,
  type JobAnswer,
  type MessageAnswer,
  type PlainAnswer,
  type RetryLaterAnswer,
  retryLater,
} from './batch/answers.ts';
export type { ClassifyError } from './batch/classify-error.ts';
export type { HandlerContext } from './batch/handler-context.ts';
export type { BatchSettings } from './batch/options.ts';
export type { BodyParser } from './batch/parse-body.ts';
export type { Handler, HandlerFactory, SqsHandler } from './batch/sqs-handler.ts';
export type { Message } from './batch/sqs-messages.ts';
export { type Config, defineConfig } from './config.ts';
export {
  type DeltaChange,
  type DeltaSettings,
  deltaProjection,
  type OnGap,
  type ResyncResult,
} from './consumers/delta-projection.ts';
export { eventBusHandler } from './consumers/event-bus.ts';
export {
  type EventConsumer,
  type EventHandlerSettings,
  eventHandler,
} from './consumers/event-handler.ts';
export type { EventFrom, EventSelection } from './consumers/event-source.ts';
export { inboxWrite } from './consumers/inbox-write.ts';
export type { Projection, ProjectionSettings } from './consumers/projection.ts';
export {
  type RebuildCursor,
  type RebuildResult,
  type RebuildSettings,
  rebuildProjections,
} from './consumers/rebuild.ts';
export { type SnapshotChange, snapshotProjection } from './consumers/snapshot-projection.ts';
export type { TraceContext } from './core/cloud-event.ts';
export type { Cursor } from './core/cursor.ts';
export type { RowValue } from './core/dynamodb-json.ts';
export { LongDecimal } from './core/dynamodb-number.ts';
export {
  Failure,
  type FailureAction,
  type FailureDetails,
  type FailureFacts,
  type FailureInit,
  isFailure,
  permanent,
  transient,
  unavailable,
} from './core/failure.ts';
export { type HttpResponse, httpFailure } from './core/http-failure.ts';
export type { Branded, GroupId, JobId } from './core/ids.ts';
export type { InvocationScope } from './core/invocation-scope.ts';
export type { Json } from './core/json.ts';
export type { FunctionLimits } from './core/queue-limits.ts';
export type { Issue, Schema, SchemaResult } from './core/schema.ts';
export type {
  EventFields,
  Gap,
  GroupFields,
  JobFields,
  MessageFields,
  TelemetryEvent,
  TelemetryEvents,
  UnpublishedEvent,
} from './core/telemetry-event.ts';
export { type Duration, days, hours, type Instant, minutes, seconds } from './core/time.ts';
export type { Jsonable } from './core/values.ts';
export type { ChildRequest, Children, ChildSteps } from './jobs/children/api.ts';
export {
  createJobs,
  type JobClient,
  type JobResult,
  type SubmitResult,
} from './jobs/client.ts';
export {
  type Attempt,
  defineJob,
  type Job,
  type JobIdentity,
  type JobLimits,
  type JobRequest,
  type JobSettings,
} from './jobs/define-job.ts';
export type { EventOf, JobEvent } from './jobs/job-event.ts';
export { jobHandler } from './jobs/job-handler.ts';
export type { WaitReason } from './jobs/job-row.ts';
export type { JobView } from './jobs/job-view.ts';
export type { GroupSettings, LimitSettings } from './jobs/lines/settings.ts';
export type { JobFilter } from './jobs/list.ts';
export type { ChangeResult } from './jobs/operator-actions.ts';
export type { Bytes } from './jobs/result-objects.ts';
export type { ScheduleSettings } from './jobs/schedule-settings.ts';
export type {
  NotificationRequest,
  NotificationSchemas,
  NotifyResult,
  ReceivedNotification,
  StepContext,
  Steps,
  StepView,
  WaitSettings,
} from './jobs/steps/api.ts';
export { type SweepReport, sweepHandler } from './jobs/sweeper.ts';
export { canaryHandler } from './outbox/canary.ts';
export type { ReadUsage } from './outbox/read-usage.ts';
export { relayHandler } from './outbox/relay.ts';
export {
  type ReplayFilter,
  type ReplayReport,
  type ReplaySettings,
  replayEvents,
} from './outbox/replay.ts';
export type {
  Backend,
  Carrier,
  DeployedJob,
  DeployedJobs,
  Instrument,
  Observer,
  TracedWork,
} from './ports/backend.ts';
export type {
  Bucket,
  CreateResult,
  ObjectInfo,
  ObjectMetadata,
  StoredObjectInfo,
  UploadDigest,
} from './ports/bucket.ts';
export type { Clock, Random } from './ports/clock.ts';
export type {
  MessageAttributes,
  OutgoingMessage,
  Sender,
  SendResult,
  TypedAttribute,
} from './ports/sender.ts';
export type {
  Change,
  CommitResult,
  Condition,
  Fields,
  FieldValue,
  InterfaceValue,
  JsonableWrite,
  Key,
  Row,
  RowQuery,
  Store,
  Write,
} from './ports/store.ts';
export type {
  KeyAttribute,
  KeyTypes,
  PrimaryKey,
  TableDefinition,
  TableReference,
} from './ports/table.ts';
export type { Visibility, VisibilityChange } from './ports/visibility.ts';
export {
  type FifoHandlerSettings,
  fifoHandler,
  type MessageConsumer,
} from './queue/fifo-handler.ts';
export type { DeliverySettings, Inbox, PoisonPolicy, RetrySettings } from './queue/options.ts';
export type {
  KafkaBatchResponse,
  KafkaOffset,
  StreamMessage,
  StreamTypes,
} from './streams/records.ts';
export {
  type StreamBodyParser,
  type StreamSettings,
  streamHandler,
} from './streams/stream-handler.ts';
export { defineTable, type KeyOf, type Table } from './tables/define-table.ts';
export { type LogEntry, toLogEntry } from './telemetry/log-lines.ts';
export {
  type ScheduleEvent,
  type ScheduleHandlerSettings,
  scheduleHandler,
} from './timer/schedule-handler.ts';
export { timerHandler } from './timer/timer-handler.ts';
