/*
 * Finds out whether a job's code is busy outside its steps, for example with `await gzip(…)` in one of its branches.
 * That only decides when the job begins to wait, so a wrong answer never fails a job. If we miss work, its branch goes on
 * after the wait. If we see work where there is none, the job keeps its worker until the time limit in patience.ts.
 *
 * JavaScript can't say what `run` is waiting for. But every chain of `await` ends at a promise that a callback settles:
 * one of our calls, one that was made with `new Promise`, or one that Node.js made. The code is busy while it awaits a
 * promise of the last two kinds. Those of async functions and of `Promise.all` only pass results on.
 *
 * Watching timers and sockets instead would miss a query on a pooled connection, which opens neither.
 */
import { promiseHooks } from 'node:v8';
import type { AttemptState } from '../attempt/attempt.ts';

/** Where a promise was made, as the top of a stack trace, and whether any code waits for it. */
interface Origin {
  readonly stack?: string;
  isAwaited: boolean;
}

/** How many promises the process makes between two checks whether the attempt is still open. */
const promisesPerCheck = 1_000;

/**
 * Noting a promise takes some microseconds, and most jobs never wait. So after this many, the hooks are off until the
 * job calls a wait. Work that is under way by then is missed.
 */
const maxPromisesWithoutWait = 5_000;

/** The unsettled promises that the code of one attempt has made outside its steps. */
export class WorkBetweenSteps {
  readonly #attempt: AttemptState;
  readonly #origins = new Map<Promise<unknown>, Origin>();
  readonly #requests = new Set<Promise<unknown>>();
  #onChange: (() => void) | undefined;
  #stopHooks: (() => void) | undefined;
  #isBetweenSteps = (): boolean => false;
  #promisesLeft = maxPromisesWithoutWait;

  constructor(attempt: AttemptState) {
    this.#attempt = attempt;
  }

  /** Notes each promise that is made while `isBetweenSteps` is true. V8 calls the hooks for all promises of the process. */
  start(isBetweenSteps: () => boolean): void {
    this.#isBetweenSteps = isBetweenSteps;
    let count = 0;
    // `parent` is the promise that an `await` or `then` waits for.
    const init = (promise: Promise<unknown>, parent?: Promise<unknown>): void => {
      // A worker that the local runtime has killed never calls `stop`, although its process lives on.
      if (++count % promisesPerCheck === 0 && !this.#attempt.isOpen()) this.stop();
      if (isBetweenSteps()) note(promise, parent);
    };
    const note = (promise: Promise<unknown>, parent?: Promise<unknown>): void => {
      const awaited = parent && this.#origins.get(parent);
      if (awaited) awaited.isAwaited = true;
      if (!parent) this.#origins.set(promise, captureOrigin(init));
      if (--this.#promisesLeft === 0) this.stop();
    };
    const settled = (promise: Promise<unknown>): void => {
      if (this.#origins.delete(promise)) this.#notify();
    };
    this.#stopHooks = promiseHooks.createHook({ init, settled }) as () => void;
  }

  /** Call this when the code calls a wait. */
  keepWatching(): void {
    this.#promisesLeft = Number.POSITIVE_INFINITY;
    if (this.#stopHooks === undefined) this.start(this.#isBetweenSteps);
  }

  stop(): void {
    this.#stopHooks?.();
    this.#stopHooks = undefined;
    this.#origins.clear();
  }

  /** Counts a request that lanekeeper makes for the code, such as `job.progress`. */
  addRequest(request: Promise<unknown>): void {
    const forget = () => this.#requests.delete(request) && this.#notify();
    this.#requests.add(request);
    request.then(forget, forget);
  }

  /** `onChange` is called once when the answer may have changed. */
  isBusy(onChange: () => void): boolean {
    this.#onChange = onChange;
    return this.#requests.size > 0 || [...this.#origins.values()].some(awaitsCallback);
  }

  #notify(): void {
    const onChange = this.#onChange;
    this.#onChange = undefined;
    onChange?.();
  }
}

function captureOrigin(hook: (promise: Promise<unknown>) => void): Origin {
  const origin = { isAwaited: false };
  const { stackTraceLimit } = Error;
  // With `--frozen-intrinsics`, an assignment would throw.
  Reflect.set(Error, 'stackTraceLimit', 4);
  Error.captureStackTrace(origin, hook);
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  return origin;
}

function awaitsCallback(origin: Origin): boolean {
  if (!origin.isAwaited) return false;
  const lines = String(origin.stack).split('\n');
  const frames = lines.slice(1).filter((frame) => !frame.includes('promise_hooks'));
  // A web stream has promises for its end. They never settle if nobody reads the body of a response, so they are no work.
  if (frames.some((frame) => /isClosedPromise|parkOnReady|new ReadableStream /.test(frame)))
    return false;
  return /new Promise |\.withResolvers |\bnode:/.test(frames[0] ?? '');
}
