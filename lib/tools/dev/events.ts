/**
 * `lanekeeper dev` prints these events, as text or as JSON. `name` is that of a job, a queue, a consumer or a built-in
 * function.
 */
export type DevEvent =
  | AttemptReport
  | {
      readonly kind: 'invocation-failed' | 'load-failed' | 'source-failed' | 'warning';
      readonly name: string;
      readonly reason: string;
    }
  | { readonly kind: 'worker-started'; readonly pid: number }
  | { readonly kind: 'worker-crashed'; readonly pid: number; readonly reason: string }
  /** A line that the project's code has printed. Its control characters are escaped. */
  | { readonly kind: 'output'; readonly stream: 'stdout' | 'stderr'; readonly line: string }
  | Reload;

/** How an attempt of a job or a message has ended. `caught` is a step that has failed, while its job continues. */
export interface AttemptReport {
  readonly kind: 'outcome';
  readonly name: string;
  readonly outcome:
    | 'succeeded'
    | 'waiting'
    | 'cancelled'
    | 'skipped'
    | 'retrying'
    | 'caught'
    | 'failed'
    | 'blocked'
    | 'dead-lettered';
  /** As in `inv-2 will retry in 6 s (attempt 1 of 6)`. */
  readonly text: string;
  readonly error?: ErrorReport;
  /** The key of the group that this failure blocks. */
  readonly group?: string;
}

export interface ErrorReport {
  /** The same for all repeats of an error. */
  readonly id: string;
  /** As in `TypeError` or `iban-closed`. */
  readonly name: string;
  /** Its message, and the frames of the user's code. */
  readonly text: string;
}

export interface Reload {
  readonly kind: 'reloaded';
  /** The absolute paths of the files that have changed. */
  readonly files: readonly string[];
  /** The names of jobs, queues and consumers. */
  readonly added: readonly string[];
  readonly removed: readonly string[];
  /** The variables that the user's own processes need from now on. */
  readonly environment: Readonly<Record<string, string>>;
}
