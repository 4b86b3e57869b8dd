/**
 * Runs your jobs and handlers in memory, with the semantics of SQS, DynamoDB and S3, a manual clock and injected
 * faults. Start reading at `start-local.ts`.
 * @module lanekeeper/local
 */

export { crashWorker } from './compute/sandbox.ts';
export type { Faults, FaultTarget } from './faults/faults.ts';
export type { LocalQueue } from './local-queue.ts';
export { type SimulateSettings, type SimulationResult, simulate } from './simulation/simulate.ts';
export { type LocalEnvironment, type LocalSettings, startLocal } from './start-local.ts';
