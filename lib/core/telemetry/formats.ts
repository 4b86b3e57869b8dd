import type { TelemetryEvent } from './telemetry-event.ts';

/** The level at which `logObserver` logs a telemetry event. */
export type Level = 'debug' | 'warn' | 'error';

/** How one kind of telemetry event is logged and measured. */
export interface TelemetryFormat {
  readonly level: Level;
  readonly unit: 'Count' | 'Milliseconds';
  /** The field that has the metric's value. @default each event counts as 1 */
  readonly value?: 'duration' | 'leaseExpiredFor' | 'count' | 'latency' | 'oldest';
  /** The field that has the metric's dimension. */
  readonly dimension?: 'queue' | 'job' | 'consumer' | 'projection' | 'target' | 'table';
}

/** Routine events have the level `debug`, so they cost nothing by default. */
export const telemetryFormats: { readonly [Kind in TelemetryEvent['kind']]: TelemetryFormat } = {
  'message-done': { level: 'debug', unit: 'Milliseconds', value: 'duration', dimension: 'queue' },
  'message-duplicate': { level: 'warn', unit: 'Count', dimension: 'queue' },
  'message-repeated': { level: 'debug', unit: 'Count', dimension: 'queue' },
  'message-dropped': { level: 'warn', unit: 'Count', dimension: 'queue' },
  'message-failed': { level: 'warn', unit: 'Count', dimension: 'queue' },
  'message-dead-lettered': { level: 'error', unit: 'Count', dimension: 'queue' },
  'message-redriven': { level: 'warn', unit: 'Count', dimension: 'queue' },
  'message-deferred': { level: 'debug', unit: 'Count', dimension: 'queue' },
  'message-not-started': { level: 'debug', unit: 'Count', dimension: 'queue' },
  'not-found-retried': { level: 'warn', unit: 'Count', dimension: 'queue' },
  'batch-split': { level: 'warn', unit: 'Count', dimension: 'queue' },
  'process-ended': { level: 'error', unit: 'Count' },
  'queue-request-failed': { level: 'warn', unit: 'Count', dimension: 'queue' },
  'task-protection-failed': { level: 'warn', unit: 'Count' },
  'job-message-ignored': { level: 'warn', unit: 'Count', dimension: 'queue' },
  'job-message-invalid': { level: 'error', unit: 'Count', dimension: 'queue' },
  'job-message-deferred': { level: 'warn', unit: 'Count', dimension: 'queue' },
  'job-submitted': { level: 'debug', unit: 'Count', dimension: 'job' },
  'call-refused': { level: 'error', unit: 'Count' },
  'early-send-failed': { level: 'warn', unit: 'Count', dimension: 'target' },
  'job-claimed': { level: 'debug', unit: 'Count', dimension: 'job' },
  'attempt-failed': { level: 'warn', unit: 'Count', dimension: 'job' },
  'step-saved': { level: 'debug', unit: 'Count', dimension: 'job' },
  'step-failed': { level: 'warn', unit: 'Count', dimension: 'job' },
  'job-waiting': { level: 'debug', unit: 'Count', dimension: 'job' },
  'job-notified': { level: 'debug', unit: 'Count', dimension: 'job' },
  'job-succeeded': { level: 'debug', unit: 'Count', dimension: 'job' },
  'job-cancelled': { level: 'debug', unit: 'Count', dimension: 'job' },
  'job-superseded': { level: 'debug', unit: 'Count', dimension: 'job' },
  'late-update-skipped': { level: 'warn', unit: 'Count', dimension: 'job' },
  'job-failed': { level: 'error', unit: 'Count', dimension: 'job' },
  'job-crashed': {
    level: 'warn',
    unit: 'Milliseconds',
    value: 'leaseExpiredFor',
    dimension: 'job',
  },
  'progress-skipped': { level: 'warn', unit: 'Count', dimension: 'job' },
  'write-delayed': { level: 'warn', unit: 'Count', dimension: 'job' },
  'lease-expired': { level: 'warn', unit: 'Count', dimension: 'job' },
  'write-refused': { level: 'warn', unit: 'Count', dimension: 'job' },
  'response-lost': { level: 'warn', unit: 'Count', dimension: 'table' },
  'row-malformed': { level: 'error', unit: 'Count', dimension: 'table' },
  'bookkeeping-failed': { level: 'warn', unit: 'Count', dimension: 'job' },
  'timer-ran': { level: 'debug', unit: 'Count' },
  'schedules-ran': { level: 'debug', unit: 'Count' },
  'timer-failed': { level: 'error', unit: 'Count' },
  'scheduled-runs-skipped': { level: 'warn', unit: 'Count', value: 'count' },
  'engine-late': { level: 'error', unit: 'Count' },
  'job-overdue': { level: 'error', unit: 'Count', dimension: 'job' },
  'job-not-deployed': { level: 'error', unit: 'Count', dimension: 'job' },
  'schedules-not-deployed': { level: 'error', unit: 'Count' },
  'wait-repaired': { level: 'error', unit: 'Count' },
  'group-blocked': { level: 'error', unit: 'Count', dimension: 'job' },
  'relay-missed': { level: 'warn', unit: 'Count', value: 'count' },
  'events-published': { level: 'debug', unit: 'Count', value: 'count' },
  'publish-delayed': { level: 'warn', unit: 'Count', dimension: 'target' },
  'event-rejected': { level: 'error', unit: 'Count', dimension: 'target' },
  'event-late': { level: 'error', unit: 'Count', dimension: 'target' },
  'outbox-measured': { level: 'debug', unit: 'Milliseconds', value: 'oldest' },
  'outbox-blocked': { level: 'error', unit: 'Count', dimension: 'target' },
  'outbox-dropped': { level: 'error', unit: 'Count', dimension: 'job' },
  'relay-missing': { level: 'warn', unit: 'Count' },
  'outbox-relay-failed': { level: 'error', unit: 'Count' },
  'event-duplicate': { level: 'debug', unit: 'Count', dimension: 'consumer' },
  'event-stale': { level: 'debug', unit: 'Count', dimension: 'consumer' },
  'event-ignored': { level: 'debug', unit: 'Count', dimension: 'consumer' },
  'gap-seen': { level: 'warn', unit: 'Count', dimension: 'projection' },
  'gap-filled': { level: 'warn', unit: 'Count', dimension: 'projection' },
  'gap-resynced': { level: 'warn', unit: 'Count', dimension: 'projection' },
  'job-messages-resent': { level: 'warn', unit: 'Count', value: 'count' },
  'events-replayed': { level: 'warn', unit: 'Count', value: 'count' },
  'cleanup-ran': { level: 'debug', unit: 'Count' },
  'leftover-files-deleted': { level: 'warn', unit: 'Count', value: 'count' },
  'jobs-deleted': { level: 'debug', unit: 'Count', value: 'count' },
  'cleanup-failed': { level: 'warn', unit: 'Count', dimension: 'job' },
};

/** Returns the name of the queue, stream, table or cluster in an ARN. Any other text is returned unchanged. */
export function parseResourceName(arn: string): string {
  return /^arn:(?:[^:]*:){4}(?:[^:/]*\/)?([^:/]+)/.exec(arn)?.[1] ?? arn;
}
