import type { Engine } from '../engine/engine.ts';
import type { SharedFills } from './shared-fills.ts';

/** One invocation of the relay or the timer. */
export interface FollowUpRun extends Engine {
  readonly caller: 'relay' | 'timer';
  readonly fills: SharedFills;
  /** Work that can be long, such as cancelling many children, stops when this is false. */
  hasTimeLeft(): boolean;
}
