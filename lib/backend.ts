/**
 * For scripts that repair data, and for code that wraps or replaces a part of the backend.
 * @module lanekeeper/backend
 */

export type { Bucket } from './core/ports/bucket.ts';
export type { Clock, Random } from './core/ports/clock.ts';
export type { Sender } from './core/ports/sender.ts';
export type { Store } from './core/ports/store.ts';
export type { Visibility } from './core/ports/visibility.ts';
export { type ReplaySettings, replayEvents } from './jobs/outbox/replay.ts';
