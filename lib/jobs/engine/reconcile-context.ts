import type { Coalescer } from '../../core/coalescer.ts';
import type { Engine } from './engine.ts';

/**
 * One invocation of a built-in function that does the pending work of jobs: the *relay*, which reads the table's
 * stream, or the *timer*, which runs every minute. The command line can also act as the timer.
 */
export interface ReconcileContext extends Engine {
  readonly caller: 'relay' | 'timer';
  /** Lets jobs share the work on a semaphore or a parent. The work returns false if it must be tried again later. */
  readonly coalescer: Coalescer<boolean>;
  /** Work that can be long, such as cancelling many children, stops when this is false. */
  hasTimeLeft(): boolean;
}
