/*
 * Runs lanekeeper's own background functions for `lanekeeper dev`, the local development server. In a deployment, each
 * of them is a Lambda function that AWS invokes:
 *
 * - The *relay* reads the stream of the jobs table, in order to publish events and start jobs.
 * - The *timer* does the work that is due at a certain time, such as waking a job whose wait has ended.
 * - The *cleanup* deletes expired jobs and unused files.
 * - The *scheduler* submits the jobs that run on a cron schedule.
 */

import { randomUUID } from 'node:crypto';
import type { Context, SQSRecord } from 'aws-lambda';
import { onAbort } from '../../core/invocation/on-abort.ts';
import { systemClock } from '../../core/invocation/system-clock.ts';
import { type Backend, overrideBackend } from '../../core/ports/backend.ts';
import type { Sender } from '../../core/ports/sender.ts';
import { targets } from '../../core/stored/names.ts';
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

interface InvocationSettings {
  /** Stops the invocations. */
  readonly signal: AbortSignal;
  emit(event: DevEvent): void;
}

interface BuiltInSettings extends InvocationSettings {
  /** Returns the current local resources. We call it for each invocation, because reloading the code may add queues. */
  getDeployment(): Deployment;
}

const invocationTimeout = minutes(5);

/**
 * Runs the relay, the timer and the cleanup until the signal fires. They need none of the project's code, so they keep
 * running while that code is reloaded.
 */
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
    invokeRepeatedly(settings, 'cleanup', minutes(1), (context) =>
      sweepHandler(getBackend())({}, context),
    ),
    invokeRepeatedly(settings, 'timer', jobDurations.timerInterval, (context) =>
      timerHandler(getBackend())({}, context),
    ),
    runWakeUps(settings).catch((error) =>
      emit({ kind: 'source-failed', name: 'timer', reason: formatError(error) }),
    ),
  ]);
}

/**
 * Polls the wake-up queue, and passes its messages to the timer. The timer's regular run comes only once a minute, so a
 * wait that ends sooner is announced by a delayed message in this queue.
 */
async function runWakeUps({ getDeployment, signal }: BuiltInSettings): Promise<void> {
  const receiver = await getDeployment().openWakeUps(signal);
  const worker = new Worker(getDeployment().backend, workerTimes);
  onAbort(signal, () => worker.stop());
  const handler: QueueHandler = (event, context) =>
    timerHandler(getDeployment().backend)(event, context);
  await worker.run([{ receiver, handler, timeout: invocationTimeout }]);
}

/** Runs the scheduler once a second. It needs the project's jobs, so it must stop whenever the code is reloaded. */
export function runSchedules(
  settings: InvocationSettings,
  backend: Backend,
  jobs: readonly Job[],
): Promise<void> {
  const dueMessages: string[] = [];
  const sender = collectDueSchedules(backend.sender, dueMessages);
  // By default, an invocation stays alive to wait for the runs that become due in about the next minute, which would
  // hold up a reload. With `lookAhead: zero`, it submits only the runs that are already due, and returns.
  const handler = scheduleHandler(overrideBackend(backend, { sender }), { jobs, lookAhead: zero });
  return invokeRepeatedly(settings, 'schedules', seconds(1), async (context) => {
    await handler({}, context);
    for (const body of dueMessages.splice(0))
      if (!settings.signal.aborted) await handler({ Records: [{ body } as SQSRecord] }, context);
  });
}

/**
 * Returns a sender that puts the messages about due dynamic schedules into `bodies` instead of their queue. It drops the
 * delayed ones, because each invocation looks a minute ahead, and so 60 invocations in a row would send the same message.
 */
function collectDueSchedules(sender: Sender, bodies: string[]): Sender {
  return {
    knows: (target) => target === targets.dueSchedules || sender.knows(target),
    async send(target, messages, scope) {
      if (target !== targets.dueSchedules) return sender.send(target, messages, scope);
      bodies.push(...messages.filter(({ delay }) => !delay).map(({ body }) => body));
      return messages.map(() => ({ kind: 'sent' }));
    },
    countMessages: async (target) =>
      target === targets.dueSchedules ? 0 : sender.countMessages(target),
  };
}

/**
 * Invokes a function repeatedly until the signal fires, with `interval` between the invocations. The first invocation
 * is immediate, in order to catch up on the work that became due while the function wasn't running.
 */
export async function invokeRepeatedly(
  { signal, emit }: InvocationSettings,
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
