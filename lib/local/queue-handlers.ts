import type { SQSEvent } from 'aws-lambda';
import type { SqsHandler } from '../batch/sqs-handler.ts';
import { assertNever } from '../core/assert-never.ts';
import type { Backend } from '../core/ports/backend.ts';
import { getDefinition, wrapRun } from '../jobs/definition/job-definition.ts';
import type { Job } from '../jobs/job.ts';
import { findDefinition, isWrapped } from '../plan/config/describe-config.ts';
import type { WorkerQueue } from '../plan/topology.ts';
import type { PostgresDefinition } from '../postgres/create-postgres.ts';
import { postgresRelayHandler } from '../postgres/relay.ts';
import { createHandlerOn } from '../queues/create-handler.ts';
import { wrapLocally } from '../queues/wrap.ts';
import type { SharedParts } from './assemble.ts';
import type { CreateHandler } from './compute/lambda-function.ts';
import type { FaultGate } from './faults/fault-gate.ts';
import { recordSteps } from './recorder.ts';

/** Returns the function with which each worker of a queue creates its handler. */
export function chooseHandler(shared: SharedParts, queue: WorkerQueue): CreateHandler<SQSEvent> {
  const { settings } = shared;
  const plainHandler = new Map(Object.entries(settings.handlers ?? {})).get(queue.localName);
  if (plainHandler !== undefined) return () => plainHandler;
  const create = chooseUnwrappedHandler(shared, queue);
  const { wrap } = settings;
  if (typeof wrap !== 'function' || !isWrapped(settings, queue)) return create;
  const definition = findDefinition(settings, queue);
  return (backend, gate) =>
    wrapLocally(wrap, definition, backend, (observed) => create(observed, gate));
}

function chooseUnwrappedHandler(
  shared: SharedParts,
  queue: WorkerQueue,
): (backend: Backend, gate: FaultGate) => SqsHandler {
  const { settings, topology } = shared;
  switch (queue.kind) {
    case 'job': {
      const jobs = settings.jobs?.filter(({ name }) => queue.jobs.includes(name)) ?? [];
      return (backend, gate) =>
        createHandlerOn(
          jobs.map((job) => addFaultPoint(job, shared, backend, gate)),
          backend,
        );
    }
    case 'queue':
    case 'consumer': {
      const definition = findDefinition(settings, queue);
      const functionLimits = describeLimits(queue, settings);
      return (backend) => createHandlerOn(definition, { ...backend, functionLimits });
    }
    case 'postgres': {
      const postgres = settings.postgres as PostgresDefinition;
      const readDeployedJobs = async () => topology.deployedJobs;
      return (backend) => postgresRelayHandler(postgres, { ...backend, readDeployedJobs });
    }
    default:
      return assertNever(queue.kind);
  }
}

/** Makes the job's own code the fault point `handle`. */
function addFaultPoint(job: Job, shared: SharedParts, backend: Backend, gate: FaultGate) {
  const { clock, faults, hooks } = shared;
  return wrapRun(getDefinition(job), async (attempt, run) => {
    await gate.pass(['handle'], 'before');
    const delay =
      faults.trigger('slow', ['handle'], gate.name)?.delay ?? hooks.jobDelay?.(gate.functionName);
    if (delay !== undefined) await backend.clock.sleep(delay);
    const result = await run(recordSteps(attempt, clock, hooks.onEffect));
    await gate.pass(['handle'], 'after');
    return result;
  });
}

/**
 * Stands in for `LANEKEEPER_FUNCTION` if a test sets `maxReceiveCount`. Otherwise the handler's own default is right,
 * and a container reads the number from its queue.
 */
function describeLimits(
  { kind, runOn, limits }: WorkerQueue,
  { maxReceiveCount, batchSize = limits.batchSize }: SharedParts['settings'],
) {
  const isKnown = kind === 'queue' && runOn === 'lambda' && maxReceiveCount !== undefined;
  return isKnown ? { ...limits, batchSize } : undefined;
}
