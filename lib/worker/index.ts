/**
 * Runs your handlers in a process of your own, such as a container, for jobs that take hours.
 *
 * @module lanekeeper/worker
 */
export { startWorker, type WorkerSettings } from './start-worker.ts';
