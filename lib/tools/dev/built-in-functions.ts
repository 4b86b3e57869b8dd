import { randomUUID } from 'node:crypto';
import type { Context } from 'aws-lambda';
import { onAbort } from '../../core/invocation/on-abort.ts';
import { systemClock } from '../../core/invocation/system-clock.ts';
import type { Backend } from '../../core/ports/backend.ts';
import { addDuration, type Duration, elapsed, minutes, seconds, zero } from '../../core/time.ts';
import { jobDurations } from '../../jobs/constants.ts';
import type { Job } from '../../jobs/job.ts';
import { sweepHandler } from '../../jobs/maintenance/sweeper.ts';
import { relayHandler } from '../../jobs/outbox/relay.ts';
import { timerHandler } from '../../jobs/outbox/timer-handler.ts';
import { scheduleHandler } from '../../jobs/schedules/schedule-handler.ts';
import { createLambdaContext } from '../../worker/lambda-protocol.ts';
import { type QueueHandler, Worker } from '../../worker/worker.ts';
import { formatError } from '../operations/format.ts';
import type { DevEvent } from './events.ts';
import type { Deployment } from './services.ts';
import { workerTimes } from './worker-times.ts';

interface ScheduleSettings {
  /** Stops the invocations. */
  readonly signal: AbortSignal;
  emit(event: DevEvent): void;
}

interface BuiltInSettings extends ScheduleSettings {
  /** Called for each invocation, because a reload may add targets. */
  getDeployment(): Deployment;
}

const invocationTimeout = minutes(5);

/** Runs relay, timer and cleanup. They need none of the project's code, so they keep running during a reload. */
export async function runBuiltInFunctions(settings: BuiltInSettings): Promise<void> {
  const { getDeployment, signal, emit } = settings;
  const getBackend = () => getDeployment().backend;
  await Promise.all([
    getDeployment().readStream({
      invoke: async (event) => relayHandler(getBackend())(event, createContext('relay')),
      signal,
      emit,
    }),
    // The cleanup runs more often than in a deployment, so that a developer can watch it work.
    runSchedule(settings, 'cleanup', minutes(1), (context) =>
      sweepHandler(getBackend())({}, context),
    ),
    runSchedule(settings, 'timer', jobDurations.timerInterval, (context) =>
      timerHandler(getBackend())({}, context),
    ),
    runWakeUps(settings).catch((error) =>
      emit({ kind: 'source-failed', name: 'timer', reason: formatError(error) }),
    ),
  ]);
}

/** Passes the messages of the wake-up queue to the timer, so that short waits end on time. */
async function runWakeUps({ getDeployment, signal }: BuiltInSettings): Promise<void> {
  const receiver = await getDeployment().openWakeUps(signal);
  const worker = new Worker(getDeployment().backend, workerTimes);
  onAbort(signal, () => worker.stop());
  const handler: QueueHandler = (event, context) =>
    timerHandler(getDeployment().backend)(event, context);
  await worker.run([{ receiver, handler, timeout: invocationTimeout }]);
}

/**
 * Submits the scheduled runs that are due every second without looking ahead, so that it stops at once for a reload.
 */
export function runSchedules(
  settings: ScheduleSettings,
  backend: Backend,
  jobs: readonly Job[],
): Promise<void> {
  const handler = scheduleHandler(backend, { jobs, lookAhead: zero });
  return runSchedule(settings, 'schedules', seconds(1), (context) => handler({}, context));
}

/** Invokes a function at once, for what became due while nothing ran, and then at an interval. */
export async function runSchedule(
  { signal, emit }: ScheduleSettings,
  name: string,
  interval: Duration,
  invoke: (context: Context) => Promise<unknown>,
): Promise<void> {
  while (!signal.aborted) {
    try {
      await invoke(createContext(name));
    } catch (error) {
      emit({ kind: 'invocation-failed', name, reason: formatError(error) });
    }
    await systemClock.sleep(interval, signal);
  }
}

function createContext(functionName: string): Context {
  const deadline = addDuration(systemClock.now(), invocationTimeout);
  const names = { functionName, requestId: randomUUID(), logStreamName: 'dev' };
  return createLambdaContext(names, () => elapsed(systemClock.now(), deadline));
}
