/*
 * Starts and supervises the child processes in which `lanekeeper dev` loads the project's code. They all run
 * worker-main.ts. A *worker* gets a task, and runs the project's handlers until we stop it. A process without a task
 * only loads the config, and returns the *plan*, which lists the project's jobs and queues.
 */

import { type ChildProcess, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { Socket } from 'node:net';
import { extname } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { decodeAnswer, encode } from '../../aws/dev-client/encoding.ts';
import { unavailable } from '../../core/failures/failure.ts';
import { onAbort } from '../../core/invocation/on-abort.ts';
import { systemClock } from '../../core/invocation/system-clock.ts';
import { addDuration, type Duration, formatDuration, seconds } from '../../core/time.ts';
import { escapeControlCharacters } from '../../core/values/control-characters.ts';
import { toFields } from '../../core/values/fields.ts';
import type { Topology } from '../../plan/topology.ts';
import { formatError } from '../operations/format.ts';
import type { Database, JobChecks } from '../operations/source.ts';
import type { Resources } from './emulator/create-resources.ts';
import type { DevEvent } from './events.ts';
import { workerTimes } from './worker-times.ts';

export interface ProcessSettings {
  /** The path of the project's config file. */
  readonly config: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Kills the process when it fires. */
  readonly signal?: AbortSignal;
  /** How long loading the code may take. The default is a minute. */
  readonly loadTimeout?: Duration | undefined;
  emit(event: DevEvent): void;
  onImport(file: string): void;
}

/** What a worker needs to know in order to run the handlers. */
export interface WorkerTask {
  readonly resources: Resources;
  /**
   * The URL of the dev server's in-memory AWS services, which includes a secret token. It is unset with an emulator.
   */
  readonly devUrl: string | undefined;
  /** Whether this worker submits the scheduled jobs. That needs the project's code, so one of the workers does it. */
  readonly runsSchedules: boolean;
}

/**
 * What a child process tells the dev server. Each message is wrapped as `{ lanekeeper: message }`, to distinguish it
 * from anything that the project's code sends with `process.send`.
 */
export type WorkerMessage =
  | { readonly kind: 'ready'; readonly plan: Topology }
  | { readonly kind: 'failed'; readonly reason: string }
  /** The project's PostgreSQL database belongs to a deployed stack, so local workers must not use it. */
  | { readonly kind: 'database-owned'; readonly reason: string }
  | { readonly kind: 'imported'; readonly file: string }
  | { readonly kind: 'event'; readonly event: DevEvent }
  | { readonly kind: 'checked'; readonly id: string; readonly answer: string };

/**
 * What the dev server asks of a worker. A `check` calls one of the {@link ProjectCalls}, and the worker replies with
 * `checked`. The arguments and the answer are encoded as strings.
 */
export type ServerMessage =
  | { readonly kind: 'stop' }
  | {
      readonly kind: 'check';
      readonly id: string;
      readonly method: keyof ProjectCalls;
      readonly args: string;
    };

/** The calls that need the project's code: validating data against a job's schemas, and using the database client. */
export type ProjectCalls = JobChecks & Partial<Database>;

/** The extension is `.ts` in the repository and `.js` in the published package. */
const entryPoint = new URL(`worker-main${extname(import.meta.url)}`, import.meta.url);

/**
 * Reads the config in a new process, because the dev server's own process would keep old code in its module cache.
 *
 * @throws Error if the project's code can't be loaded, or takes too long to load
 * @throws Failure `postgres-owned` if the project's PostgreSQL database belongs to a deployed stack
 */
export function readPlan(settings: ProcessSettings): Promise<Topology> {
  const { child, ready } = startProcess(settings);
  return ready.finally(() => child.kill('SIGKILL'));
}

/**
 * Keeps one worker running, by starting a new process whenever the previous one ends. In the result, `firstStart`
 * resolves to whether the first process could load the code. `checks` and `database` forward calls to the current
 * process.
 */
export function superviseWorker(settings: ProcessSettings, task: WorkerTask) {
  const shutdown = new AbortController();
  const { signal } = shutdown;
  let current: ChildProcess | undefined;
  const { promise: firstStart, resolve } = Promise.withResolvers<boolean>();
  function onStart(loaded: ChildProcess | undefined): void {
    current = loaded;
    resolve(loaded !== undefined);
  }
  async function keepRunning(): Promise<void> {
    while (!signal.aborted) {
      await runWorker(settings, task, signal, onStart);
      await systemClock.sleep(workerTimes.restartDelay, signal);
    }
  }
  const running = keepRunning();
  function stop(): Promise<void> {
    shutdown.abort();
    return running;
  }
  const checks: JobChecks = {
    checkRequest: (...args) => callWorker(current, 'checkRequest', args),
    checkNotification: (...args) => callWorker(current, 'checkNotification', args),
  };
  const database: Database = { call: (...args) => callWorker(current, 'call', args) };
  return { firstStart, stop, checks, database };
}

/**
 * Starts a worker process and waits until it ends. Once the code has loaded, this reports a crash unless the process
 * exits cleanly after we have asked it to stop.
 *
 * @param onStart - receives the process once it has loaded the code, or `undefined` if the loading fails
 */
async function runWorker(
  settings: ProcessSettings,
  task: WorkerTask,
  shutdown: AbortSignal,
  onStart: (loaded: ChildProcess | undefined) => void,
): Promise<void> {
  const { emit } = settings;
  const { child, ready, exitReason } = startProcess(settings, task);
  const { pid = 0 } = child;
  const unsubscribe = onAbort(shutdown, () => requestStop(child));
  try {
    await ready;
    onStart(child);
    emit({ kind: 'worker-started', pid });
    const reason = await exitReason;
    if (!shutdown.aborted || child.exitCode !== 0) emit({ kind: 'worker-crashed', pid, reason });
  } catch (error) {
    onStart(undefined);
    child.kill('SIGKILL');
    if (!shutdown.aborted)
      emit({ kind: 'load-failed', name: 'worker', reason: formatError(error) });
  } finally {
    unsubscribe();
  }
}

/**
 * Asks a worker to stop, and kills it if that takes too long. We ask with a message, because on Windows SIGTERM would
 * end the process immediately.
 */
function requestStop(child: ChildProcess): void {
  child.send({ kind: 'stop' } satisfies ServerMessage, () => {});
  const deadline = addDuration(systemClock.now(), workerTimes.killTimeout);
  const cancelAlarm = systemClock.alarm(deadline, () => child.kill('SIGKILL'));
  child.once('exit', cancelAlarm);
}

const callTimeout = seconds(30);

/**
 * Runs one of the {@link ProjectCalls} in a worker, and returns the answer.
 *
 * @throws Failure `worker-missing` if no worker is running, or if it doesn't answer in time
 */
async function callWorker<Result>(
  child: ChildProcess | undefined,
  method: keyof ProjectCalls,
  args: readonly unknown[],
): Promise<Result> {
  const id = randomUUID();
  let answer: string | undefined;
  if (child?.connected) {
    const answered = new AbortController();
    const stopListening = onMessage(child, 'checked', (message) => {
      if (message.id !== id) return;
      answer = message.answer;
      answered.abort();
    });
    child.send({ kind: 'check', id, method, args: encode(args) } satisfies ServerMessage, () => {});
    // The answer ends this sleep early.
    await systemClock.sleep(callTimeout, answered.signal);
    stopListening();
  }
  if (answer !== undefined) return decodeAnswer(answer);
  throw unavailable(
    'worker-missing',
    `this request needs your code, but the process in which lanekeeper dev runs that code has stopped, or did not respond within ${formatDuration(callTimeout)}. Fix any error that the terminal of lanekeeper dev shows, and try again`,
  );
}

/** Forks a process. `ready` resolves to the plan once the code has loaded, and `exitReason` once the process ends. */
function startProcess(settings: ProcessSettings, task?: WorkerTask) {
  const { config, env, signal, emit, onImport, loadTimeout = seconds(60) } = settings;
  const child = fork(entryPoint, [config], {
    env,
    stdio: ['pipe', 'pipe', 'pipe', 'ipc'],
    signal,
    killSignal: 'SIGKILL',
  });
  // We pass the task through stdin, because its `devUrl` contains a secret token. Every user of the machine could read
  // a command-line argument.
  child.stdin?.on('error', () => {}).end(task && JSON.stringify(task));
  for (const stream of ['stdout', 'stderr'] as const)
    forwardOutput(child[stream], (line) => emit({ kind: 'output', stream, line }));
  const exitReason = new Promise<string>((resolve) => {
    child.once('exit', (code, exitSignal) => resolve(exitSignal ?? `code ${code}`));
    child.on('error', (error) => {
      // A process that could not be spawned emits no `exit` event.
      if (child.pid === undefined) resolve(error.message);
    });
  });

  onMessage(child, 'imported', ({ file }) => onImport(file));
  onMessage(child, 'event', ({ event }) => emit(event));
  const ready = new Promise<Topology>((resolve, reject) => {
    onMessage(child, 'ready', ({ plan }) => resolve(plan));
    onMessage(child, 'failed', ({ reason }) => reject(new Error(reason)));
    onMessage(child, 'database-owned', ({ reason }) =>
      reject(unavailable('postgres-owned', reason)),
    );
    const cancelAlarm = systemClock.alarm(addDuration(systemClock.now(), loadTimeout), () =>
      reject(
        new Error(
          `your config did not load within ${formatDuration(loadTimeout)}. Look for code that hangs while it is imported, such as a top-level await`,
        ),
      ),
    );
    void exitReason.then((reason) => {
      cancelAlarm();
      reject(
        new Error(
          `the process that loads your config ended with ${reason}. Look for an error above, or for code that calls process.exit while it is imported`,
        ),
      );
    });
  });
  return { child, ready, exitReason };
}

/** Listens for one kind of message from a child process, and returns a function that stops listening. */
function onMessage<Kind extends WorkerMessage['kind']>(
  child: ChildProcess,
  kind: Kind,
  listener: (message: Extract<WorkerMessage, { kind: Kind }>) => void,
): () => void {
  const hasKind = (message: unknown): message is Extract<WorkerMessage, { kind: Kind }> =>
    toFields(message)['kind'] === kind;
  const filter = (data: unknown): void => {
    const { lanekeeper: message } = toFields(data);
    if (hasKind(message)) listener(message);
  };
  child.on('message', filter);
  return () => child.off('message', filter);
}

/**
 * Passes each line of a process's output to `print`. We escape all control characters except tabs, because logs and
 * uncaught errors can quote a message's body, which must not be able to control the terminal.
 */
function forwardOutput(input: Readable | null, print: (line: string) => void): void {
  if (!(input instanceof Socket)) return;
  // The project's code may start a process of its own that holds this pipe open, even after the worker has ended.
  // `unref` prevents the open pipe from keeping the dev server alive.
  input.unref();
  createInterface({ input }).on('line', (line) => {
    print(line.split('\t').map(escapeControlCharacters).join('\t'));
  });
}
