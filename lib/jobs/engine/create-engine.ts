import type { Backend, DeployedJobs } from '../../core/ports/backend.ts';
import { ignoreObserverErrors } from '../../core/telemetry/instrument.ts';
import { createEarlySend } from './early-send.ts';
import type { Engine } from './engine.ts';

/**
 * Creates the engine of a caller or a worker. Keep it for the life of the process, since it remembers failed targets.
 */
export function createEngine(backend: Backend, deployed: DeployedJobs = {}): Engine {
  const { store, clock, random } = backend;
  const send = createEarlySend(backend);
  return { store, clock, random, observe: ignoreObserverErrors(backend.observe), deployed, send };
}
