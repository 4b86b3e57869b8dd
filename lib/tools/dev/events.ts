/**
 * Something that `lanekeeper dev`, the local development server, prints as text or as JSON. An event's `name` says what
 * it is about: usually a job, a queue, a consumer, or one of lanekeeper's built-in functions.
 */
export type DevEvent =
  | AttemptReport
  | {
      /**
       * - `invocation-failed`: a handler or a built-in function has thrown.
       * - `load-failed`: the user's config or code couldn't be loaded.
       * - `source-failed`: `dev` couldn't poll the DynamoDB stream or a built-in queue, or couldn't watch the files.
       */
      readonly kind: 'invocation-failed' | 'load-failed' | 'source-failed' | 'warning';
      readonly name: string;
      readonly reason: string;
    }
  /** A worker is a child process of `dev` that runs the user's handlers. */
  | { readonly kind: 'worker-started'; readonly pid: number }
  | { readonly kind: 'worker-crashed'; readonly pid: number; readonly reason: string }
  /** A line that the project's code has printed. Its control characters are escaped. */
  | { readonly kind: 'output'; readonly stream: 'stdout' | 'stderr'; readonly line: string }
  | Reload;

/**
 * How an attempt to run a job or to process a message has ended. The outcome `caught` means that one of a job's steps
 * has failed, but the job's code has caught the error and continued. A debounced job that is `superseded` has ended
 * without any attempt.
 */
export interface AttemptReport {
  readonly kind: 'outcome';
  readonly name: string;
  readonly outcome:
    | 'succeeded'
    | 'waiting'
    | 'cancelled'
    | 'superseded'
    | 'skipped'
    | 'retrying'
    | 'caught'
    | 'failed'
    | 'blocked'
    | 'dead-lettered';
  /** As in `inv-2 will retry in 6 s (attempt 1 of 6)`. */
  readonly text: string;
  readonly error?: ErrorReport;
  /** If the outcome is `blocked`, this is the key of the group that waits behind the failure. */
  readonly group?: string;
}

export interface ErrorReport {
  /** The same for all repeats of an error. */
  readonly id: string;
  /** As in `TypeError` or `iban-closed`. */
  readonly name: string;
  /** The error's message, and the stack frames that are in the user's code. */
  readonly text: string;
}

/** `dev` has loaded the user's code again, usually because a file has changed. */
export interface Reload {
  readonly kind: 'reloaded';
  /** The absolute paths of the files that have changed. */
  readonly files: readonly string[];
  /** The names of the jobs, queues and consumers that the config has gained or lost. */
  readonly added: readonly string[];
  readonly removed: readonly string[];
  /**
   * The environment variables with which the user's other programs, such as a web server, find the tables and queues of
   * `dev`. They can change at a reload, because a new config may have new tables or queues.
   */
  readonly environment: Readonly<Record<string, string>>;
}
