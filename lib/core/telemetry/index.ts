/**
 * Observers that turn a handler's telemetry events into logs and metrics. Pass one to `onAws({ observe })`.
 * @module lanekeeper/telemetry
 */

export { combineObservers } from './compose.ts';
export { type Correlation, correlationReplacer, getCorrelation } from './correlation.ts';
export type { Level } from './formats.ts';
export { consoleObserver, type LogEntry, toLogEntry } from './log-lines.ts';
export { type Log, type LogLine, logObserver } from './log-observer.ts';
export { type Metrics, metricsObserver } from './metrics.ts';
