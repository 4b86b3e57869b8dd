import { inspect } from 'node:util';
import { assertNever } from '../core/assert-never.ts';
import { isFailure } from '../core/failure.ts';
import type { Duration } from '../core/time.ts';

/** `lanekeeper dev` prints these events, as text or as JSON. `name` is the name of a queue or a built-in function. */
export type DevEvent = ({ readonly name: string } & FunctionEvent) | WorkerEvent | ReloadEvent;

type WorkerEvent =
  | { readonly kind: 'worker-started'; readonly pid: number }
  | { readonly kind: 'worker-crashed'; readonly pid: number; readonly reason: string };

type FunctionEvent =
  /** `subject` is a job or a message. `responded` counts only the messages that have no such event. */
  | {
      readonly kind: 'outcome';
      readonly subject: string;
      readonly outcome: string;
      readonly reason: string | undefined;
    }
  | {
      readonly kind: 'responded';
      readonly count: number;
      readonly failed: number;
      readonly duration: Duration;
    }
  | {
      readonly kind: 'invocation-failed' | 'load-failed' | 'source-failed';
      readonly reason: string;
    }
  /** A job that the config doesn't list was submitted, or should continue. */
  | { readonly kind: 'job-unlisted'; readonly job: string }
  /** A reload or Ctrl-C has interrupted a message. */
  | { readonly kind: 'handed-back' };

interface ReloadEvent {
  readonly kind: 'reloaded';
  readonly added: readonly string[];
  readonly removed: readonly string[];
  /** The variables that the user's own processes need from now on. */
  readonly environment: Readonly<Record<string, string>>;
}

export function formatDevEvent(event: DevEvent): string {
  switch (event.kind) {
    case 'worker-started':
      return `worker ${event.pid} started`;
    case 'worker-crashed':
      return `worker ${event.pid} ended unexpectedly (${event.reason})`;
    case 'outcome':
      return `${event.name}  ${event.subject} ${event.outcome}${event.reason ? `: ${event.reason}` : ''}`;
    case 'responded': {
      const failures = event.failed === 0 ? '' : `, ${event.failed} failed or deferred`;
      return `${event.name}  ${event.count - event.failed} done${failures} in ${Math.round(event.duration)} ms`;
    }
    case 'invocation-failed':
      return `${event.name}  failed: ${event.reason}`;
    case 'load-failed':
      return `${event.name}  can't be loaded: ${event.reason}`;
    case 'source-failed':
      return `${event.name}  can't read its source: ${event.reason}`;
    case 'job-unlisted':
      return `${event.name}  job ${event.job} is not in the config, so it waits. Add it to "jobs"`;
    case 'handed-back':
      return `${event.name}  1 handed back for the next worker`;
    case 'reloaded': {
      const added = event.added.length === 0 ? '' : `, added: ${event.added.join(', ')}`;
      const removed = event.removed.length === 0 ? '' : `, removed: ${event.removed.join(', ')}`;
      return `reloaded${added}${removed}`;
    }
    default:
      return assertNever(event);
  }
}

/** Formats any value that the project's code throws. A Failure explains itself; other errors need their stack. */
export function toStack(error: unknown): string {
  if (isFailure(error)) return `${error.code}: ${error.message}`;
  if (error instanceof Error && typeof error.stack === 'string') return error.stack;
  return typeof error === 'string' ? error : inspect(error);
}
