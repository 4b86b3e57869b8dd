import type { SQSEvent } from 'aws-lambda';
import type { SqsHandler } from '../batch/sqs-handler.ts';
import { permanent } from '../core/failure.ts';
import {
  type FunctionLimits,
  fifoHandlerReceiveCount,
  sqsMaximum,
  visibilityTimeoutFactor,
} from '../core/queue-limits.ts';
import { canaryJobName, durations, postgresRelayLimits, targets } from '../core/resources.ts';
import { type Duration, max, minutes, multiply } from '../core/time.ts';
import { createHandler } from '../definitions/create-handler.ts';
import { toQueueName } from '../definitions/definition.ts';
import { type Job, wrapRun } from '../jobs/define/define-job.ts';
import { describeJobs } from '../jobs/define/deployment.ts';
import { getDefinition } from '../jobs/define/get-definition.ts';
import { getQueueName, groupByQueue } from '../jobs/define/shared-queues.ts';
import { canaryHandler } from '../outbox/canary.ts';
import type { Backend } from '../ports/backend.ts';
import type { PostgresDefinition } from '../postgres/create-postgres.ts';
import { postgresRelayHandler } from '../postgres/relay.ts';
import type { SharedParts } from './assemble.ts';
import type { CreateHandler } from './compute/lambda-function.ts';
import { recordSteps } from './recorder.ts';
import { MemoryQueue } from './sqs/fifo-queue.ts';

/** A queue, and the handler and timeout of the function that will read it. */
export interface QueueDefinition {
  readonly role: 'job' | 'consumer' | 'user' | 'canary' | 'postgres';
  readonly runOn: 'lambda' | 'container';
  readonly queue: MemoryQueue;
  /** The jobs whose commands it receives. */
  readonly jobs?: readonly Job[];
  readonly deadLetters: MemoryQueue;
  readonly timeout: Duration;
  /** The timeout that also applies in a container. */
  readonly invocationTimeout?: Duration;
  readonly createHandler: CreateHandler<SQSEvent>;
}

type HandlerFactory = (backend: Backend) => SqsHandler;

export const defaultTimeout: Duration = minutes(1);

export const commandQueueName = (name: string): string => `${targets.commands(name)}.fifo`;

export const toFunctionName = (queueName: string): string => queueName.replace(/\.fifo$/, '');

/** Creates the queues of the jobs, the consumers, the user's own handlers and the canary. */
export function defineQueues(shared: SharedParts): readonly QueueDefinition[] {
  const { settings } = shared;
  const {
    jobs = [],
    consumers = [],
    queues = [],
    handlers = {},
    timeout = defaultTimeout,
  } = settings;
  if (!(timeout >= 0))
    throw permanent(
      'mapping-invalid',
      `timeout must be a duration such as minutes(1), got ${timeout}`,
    );
  checkMaxReceiveCount(settings.maxReceiveCount);
  const definitions = [...groupByQueue(jobs)].map(([name, ownJobs]) =>
    defineJobQueue(shared, name, ownJobs),
  );

  for (const definition of [...consumers, ...queues]) {
    const role = definition.kind === 'consumer' ? 'consumer' : 'user';
    const factory: HandlerFactory = (backend) => createHandler(definition, backend);
    const runOn = settings.runOn ?? definition.runOn;
    const own = { name: toQueueName(definition), timeout: settings.timeout ?? definition.timeout };
    const queue = defineHandlerQueue(shared, { ...own, role, runOn }, factory);
    definitions.push({ ...queue, invocationTimeout: own.timeout });
  }
  for (const [name, handler] of Object.entries(handlers))
    definitions.push(definePlainQueue(shared, name, handler));
  if (settings.canary) {
    const name = commandQueueName(canaryJobName);
    const canary = { name, timeout, role: 'canary', runOn: 'lambda' } as const;
    definitions.push(defineHandlerQueue(shared, canary, createCanaryHandler));
  }
  if (settings.postgres) definitions.push(defineRelayQueue(shared, settings.postgres));
  checkUniqueNames(definitions.map(({ queue }) => queue.name));
  return definitions;
}

function defineRelayQueue(shared: SharedParts, postgres: PostgresDefinition): QueueDefinition {
  const { clock, random, settings } = shared;
  const name = `${targets.postgres}.fifo`;
  const { timeout, visibility } = postgresRelayLimits;
  const readDeployedJobs = async () => describeJobs(settings.jobs ?? []);
  return {
    ...createQueuePair(shared, name, timeout),
    queue: new MemoryQueue({ clock, random, name, visibilityTimeout: visibility }),
    role: 'postgres',
    runOn: postgres.runOn,
    timeout,
    createHandler: (backend) => postgresRelayHandler(postgres, { ...backend, readDeployedJobs }),
  };
}

/** Returns where a target of `createPostgres` leads: to the user's queue of that name, or else to one without a handler. */
export function findTargetQueue(
  shared: SharedParts,
  definitions: readonly QueueDefinition[],
  name: string,
): MemoryQueue {
  const own = definitions.find(
    ({ role, queue }) => role === 'user' && toFunctionName(queue.name) === name,
  );
  return (own ?? createQueuePair(shared, `${name}.fifo`, defaultTimeout)).queue;
}

function defineHandlerQueue(
  shared: SharedParts,
  { name, ...own }: Pick<QueueDefinition, 'role' | 'runOn' | 'timeout'> & { readonly name: string },
  factory: HandlerFactory,
): QueueDefinition {
  const { settings } = shared;
  const maxReceiveCount = own.role === 'user' ? settings.maxReceiveCount : undefined;
  // A function learns its queue's limits from its construct. A container reads them from the queue.
  const functionLimits =
    own.runOn === 'lambda' && maxReceiveCount !== undefined
      ? describeLimits(own.timeout, maxReceiveCount, settings.batchSize)
      : undefined;
  return {
    ...own,
    ...createQueuePair(shared, name, own.timeout, maxReceiveCount),
    createHandler: (backend) => factory({ ...backend, functionLimits }),
  };
}

/** Creates the queue of one of the `handlers`, as a `QueueFunction` does. */
function definePlainQueue(shared: SharedParts, name: string, handler: SqsHandler): QueueDefinition {
  const { runOn = 'lambda', timeout = defaultTimeout } = shared.settings;
  const { maxReceiveCount = fifoHandlerReceiveCount } = shared.settings;
  if (typeof handler !== 'function')
    throw permanent(
      'setting-invalid',
      `handlers["${name}"] must be a Lambda handler, such as the result of fifoHandler, got ${typeof handler}. List a definition in queues`,
    );
  const pair = createQueuePair(shared, name, timeout, maxReceiveCount);
  return { ...pair, role: 'user', runOn, timeout, createHandler: () => handler };
}

function checkMaxReceiveCount(count: number = sqsMaximum.receiveCount): void {
  if (Number.isInteger(count) && count >= 1 && count <= sqsMaximum.receiveCount) return;
  throw permanent(
    'mapping-invalid',
    `maxReceiveCount must be an integer from 1 to ${sqsMaximum.receiveCount}, got ${count}`,
  );
}

function describeLimits(
  timeout: Duration,
  maxReceiveCount: number,
  batchSize = 10,
): FunctionLimits {
  return {
    timeout,
    visibility: multiply(timeout, visibilityTimeoutFactor),
    batchSize,
    maxReceiveCount,
    retention: sqsMaximum.retention,
    margin: durations.margin,
  };
}

/** The cast is safe: for messages from a queue, the handler always returns a batch response. */
const createCanaryHandler: HandlerFactory = (backend) => canaryHandler(backend) as SqsHandler;

function defineJobQueue(shared: SharedParts, name: string, jobs: readonly Job[]): QueueDefinition {
  const { clock, faults, hooks } = shared;
  const timeout =
    shared.settings.timeout ?? jobs.map((job) => job.timeout).reduce((a, b) => max(a, b));
  const createWrappedHandler: CreateHandler<SQSEvent> = (backend, gate) => {
    // The wrapper makes the job's own code the fault point `handle`.
    const wrap = (job: Job) =>
      wrapRun(getDefinition(job), async (attempt, run) => {
        await gate.pass(['handle'], 'before');
        const delay = faults.trigger('slow', ['handle'], gate.name)?.delay ?? hooks.jobDelay?.();
        if (delay !== undefined) await backend.clock.sleep(delay);
        // The job's argument carries the gate, so that `crashWorker(job)` can kill this worker.
        const result = await run(
          Object.assign(recordSteps(attempt, clock, hooks.onEffect), { gate }),
        );
        await gate.pass(['handle'], 'after');
        return result;
      });
    return createHandler(jobs.map(wrap), backend);
  };
  const pair = createQueuePair(shared, commandQueueName(name), timeout);
  const runOn = jobs.some((job) => runsInContainer(job, shared.settings)) ? 'container' : 'lambda';
  return { ...pair, role: 'job', jobs, runOn, timeout, createHandler: createWrappedHandler };
}

export function runsInContainer(job: Job, { runOn, jobs = [] }: SharedParts['settings']): boolean {
  const containerJobs = jobs.filter((other) => other.runOn === 'container');
  return runOn === 'container' || containerJobs.map(getQueueName).includes(getQueueName(job));
}

export function createQueuePair(
  { clock, random }: Pick<Backend, 'clock' | 'random'>,
  name: string,
  timeout: Duration,
  maxReceiveCount: number = sqsMaximum.receiveCount,
) {
  const common = { clock, random, visibilityTimeout: multiply(timeout, visibilityTimeoutFactor) };
  const deadLetters = new MemoryQueue({ ...common, name: name.replace(/(\.fifo)?$/, '-dead$1') });
  const queue = new MemoryQueue({ ...common, name, redrive: { deadLetters, maxReceiveCount } });
  return { queue, deadLetters };
}

function checkUniqueNames(names: readonly string[]): void {
  const duplicate = names.find((name, index) => names.indexOf(name) < index);
  if (duplicate !== undefined)
    throw permanent('queue-name-twice', `two queues are named "${duplicate}": rename one of them`);
}
