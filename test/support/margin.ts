import { overrideBackend } from '../../lib/core/ports/backend.ts';
import { sqsMaximum } from '../../lib/core/resources/queue-limits.ts';
import { type Backend, type Duration, minutes } from '../../lib/index.ts';

/** Gives a backend the margin that a construct would set. Its other limits fit every job. */
export function withMargin(backend: Backend, margin: Duration): Backend {
  const functionLimits = {
    timeout: minutes(30),
    visibility: minutes(180),
    batchSize: 10,
    maxReceiveCount: sqsMaximum.receiveCount,
    retention: sqsMaximum.retention,
    margin,
  };
  return { ...overrideBackend(backend, {}), functionLimits };
}
