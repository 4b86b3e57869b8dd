/**
 * CDK constructs that deploy lanekeeper as part of your own app.
 * @module lanekeeper/infra
 */

export type { MetricName } from '../core/telemetry/metric-names.ts';
export type { ILanekeeper } from './callers/callers.ts';
export type { FunctionOptions } from './function-options.ts';
export { Lanekeeper } from './lanekeeper.ts';
export type { LanekeeperAttributes, LanekeeperProps, QueueFunctionProps } from './props.ts';
export { QueueFunction } from './queue-function.ts';
