/**
 * For scripts that repair data, and for code that wraps or replaces a part of the backend.
 * @module lanekeeper/backend
 */

export { type ReplaySettings, replayEvents } from '../outbox/replay.ts';
export type { Bucket } from '../ports/bucket.ts';
export type { Clock, Random } from '../ports/clock.ts';
export type { Sender } from '../ports/sender.ts';
export type { Store } from '../ports/store.ts';
export type { Visibility } from '../ports/visibility.ts';
