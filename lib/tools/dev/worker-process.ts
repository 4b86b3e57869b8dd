// Starts the processes that load the project's code. They run worker-main.ts.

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
  /** Kills the process. */
  readonly signal?: AbortSignal;
  /** How long loading the code may take. The default is a minute. */
  readonly loadTimeout?: Duration | undefined;
  emit(event: DevEvent): void;
  onImport(file: string): void;
}

export interface WorkerTask {
  readonly resources: Resources;
  /** The URL of the services in memory. Without it, the queues are in an emulator. */
  readonly devUrl: string | undefined;
  /** Schedules need the project's code, so one of the workers runs them. */
  readonly runsSchedules: boolean;
}

/** A process sends these in the field `lanekeeper`, because the project's code can call `process.send` too. */
export type WorkerMessage =
  | { readonly kind: 'ready'; readonly plan: Topology }
  | { readonly kind: 'failed'; readonly reason: string }
  | { readonly kind: 'database-owned'; readonly reason: string }
  | { readonly kind: 'imported'; readonly file: string }
  | { readonly kind: 'event'; readonly event: DevEvent }
  | { readonly kind: 'checked'; readonly id: string; readonly answer: string };

/** What the dev server asks of a process. `args` and the `answer` to a check are encoded. */
export type ServerMessage =
  | { readonly kind: 'stop' }
  | {
      readonly kind: 'check';
      readonly id: string;
      readonly method: keyof ProjectCalls;
      readonly args: string;
    };

/** What the dev server needs the project's code for: the schemas of its jobs, and the client of its database. */
export type ProjectCalls = JobChecks & Partial<Database>;

/** The extension is `.ts` in the repository and `.js` in the published package. */
const entryPoint = new URL(`worker-main${extname(import.meta.url)}`, import.meta.url);

/**
 * Reads the config in a new process, because this one would keep the old code in its module cache.
 *
 * @throws Error if the project's code can't be loaded, or not in time. Failure `postgres-owned` for a deployment's
 * database
 */
export function readPlan(settings: ProcessSettings): Promise<Topology> {
  const { child, ready } = startProcess(settings);
  return ready.finally(() => child.kill('SIGKILL'));
}

/** Keeps one worker running, as a container platform does. `firstStart` tells whether the code has loaded. */
export function superviseWorker(settings: ProcessSettings, task: WorkerTask) {
  const shutdown = new AbortController();
  const { signal } = shutdown;
  let current: ChildProcess | undefined;
  let onStart = (_loaded: ChildProcess | undefined): void => {};
  const firstStart = new Promise<boolean>((resolve) => {
    onStart = (loaded) => {
      current = loaded;
      resolve(loaded !== undefined);
    };
  });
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
    checkRequest: (...args) => requestCheck(current, 'checkRequest', args),
    checkNotification: (...args) => requestCheck(current, 'checkNotification', args),
  };
  const database: Database = { call: (...args) => requestCheck(current, 'call', args) };
  return { firstStart, stop, checks, database };
}

/** Runs one process to its end, which it reports unless the process has stopped as requested. */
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

/** Sends a message, because SIGTERM would end a process at once on Windows. */
function requestStop(child: ChildProcess): void {
  child.send({ kind: 'stop' } satisfies ServerMessage, () => {});
  const deadline = addDuration(systemClock.now(), workerTimes.killTimeout);
  const cancelAlarm = systemClock.alarm(deadline, () => child.kill('SIGKILL'));
  child.once('exit', cancelAlarm);
}

const checkTimeout = seconds(30);

/** Lets a worker run one of the {@link ProjectCalls} for the console. @throws Failure `worker-missing` */
async function requestCheck<Result>(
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
    await systemClock.sleep(checkTimeout, answered.signal);
    stopListening();
  }
  if (answer !== undefined) return decodeAnswer(answer);
  throw unavailable(
    'worker-missing',
    'no worker has answered, and only a worker has your code. Look at the terminal of lanekeeper dev, and try again',
  );
}

function startProcess(settings: ProcessSettings, task?: WorkerTask) {
  const { config, env, signal, emit, onImport, loadTimeout = seconds(60) } = settings;
  const child = fork(entryPoint, [config], {
    env,
    stdio: ['pipe', 'pipe', 'pipe', 'ipc'],
    signal,
    killSignal: 'SIGKILL',
  });
  // The task has the token, so it can't be an argument, which every user of the machine can read.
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
      reject(new Error(`the code did not load within ${formatDuration(loadTimeout)}`)),
    );
    void exitReason.then((reason) => {
      cancelAlarm();
      reject(new Error(`the process ended with ${reason} while loading the code`));
    });
  });
  return { child, ready, exitReason };
}

/** Returns a function that stops listening. */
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

/** Shows control characters other than tabs as text, because logs and uncaught errors can quote a message's body. */
function forwardOutput(input: Readable | null, print: (line: string) => void): void {
  if (!(input instanceof Socket)) return;
  // A process that the worker has started may hold the pipe open, which must not keep the dev server alive.
  input.unref();
  createInterface({ input }).on('line', (line) => {
    print(line.split('\t').map(escapeControlCharacters).join('\t'));
  });
}
