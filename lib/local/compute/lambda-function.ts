/*
 * Imitates a Lambda function for `startLocal`. A function has a fixed number of *workers*, and each worker has one
 * *sandbox* (Lambda's execution environment), which runs one invocation at a time.
 *
 * All sandboxes share the test's process, so we can't really freeze or kill them. Instead, each sandbox has a *gate*,
 * which its calls to the simulated services and clock must pass. Calls pass only while the gate is `open`. The gate is
 * `suspended` between invocations, `frozen` during an injected freeze, and `dead` after a crash.
 */

import { withPorts } from '../../core/invocation/context-ports.ts';
import type { Handler } from '../../core/invocation/handler.ts';
import type { Backend } from '../../core/ports/backend.ts';
import { addDuration, type Duration, elapsed, type Instant } from '../../core/time.ts';
import { createLambdaContext } from '../../worker/lambda-protocol.ts';
import { FaultGate } from '../faults/fault-gate.ts';
import type { FaultInjector } from '../faults/faults.ts';
import { type EffectListener, type MemoryBackend, recordEffects } from '../recorder.ts';
import { runInSandbox } from '../time/test-clock.ts';
import type { ActivityCounter } from '../time/time-driver.ts';
import { createSandboxBackend, type SandboxContext } from './sandbox.ts';

/** Creates the handler of a new sandbox, as a cold start does. */
export type CreateHandler<Event, Response = unknown> = (
  backend: Backend,
  gate: FaultGate,
) => Handler<Event, Response>;

export interface LambdaFunctionSettings<Event, Response> {
  readonly name: string;
  readonly createHandler: CreateHandler<Event, Response>;
  readonly workers: number;
  readonly timeout: Duration;
  /** Whether this is one of lanekeeper's built-in functions, such as the one for cleanup. @default false */
  readonly isBuiltIn?: boolean;
  readonly backend: MemoryBackend;
  readonly faults: FaultInjector;
  /** We raise this counter whenever something happens. The manual clock advances only after it has stopped rising. */
  readonly activity: ActivityCounter;
  /** For each worker, the milliseconds by which its clock is ahead. */
  readonly clockSkews?: readonly number[];
  readonly latency?: ((functionName: string) => Duration | undefined) | undefined;
  readonly wrapBackend?: SandboxContext['wrapBackend'];
  /** Is told what the sandboxes do, such as each write, and about each invocation that crashes or times out. */
  readonly onEffect?: EffectListener | undefined;
}

interface Sandbox<Event, Response> {
  /** For example `relay 1`, and `relay 1 (2)` for its replacement. */
  readonly name: string;
  readonly gate: FaultGate;
  readonly handler: Handler<Event, Response>;
  /** How many sandboxes this worker has had, including this one. */
  readonly coldStarts: number;
  isRunning: boolean;
}

/**
 * A sandbox that crashes or times out is replaced with a new one. If a sandbox is frozen when it times out, it survives
 * as a *zombie*: it has been replaced, but its code continues when the freeze ends.
 */
export class LambdaFunction<Event = unknown, Response = unknown> {
  readonly name: string;
  readonly #settings: LambdaFunctionSettings<Event, Response>;
  readonly #sandboxes: Sandbox<Event, Response>[] = [];
  readonly #zombies = new Set<Sandbox<Event, Response>>();

  constructor(settings: LambdaFunctionSettings<Event, Response>) {
    this.name = settings.name;
    this.#settings = settings;
    // Start the first worker now, so that an invalid setting fails immediately. The others start when they are needed.
    this.#addWorker();
  }

  /** Runs the handler in a free sandbox. Rejects if there is none, or if the handler throws, crashes or times out. */
  async invoke(event: Event): Promise<Response> {
    const { activity } = this.#settings;
    if (!this.#sandboxes.some(isFree)) this.#addWorker();
    const sandbox = this.#sandboxes.find(isFree);
    if (sandbox === undefined)
      throw new Error(
        `the simulated Lambda function "${this.name}" was throttled, because it is already running its maximum of ${this.#settings.workers} invocations. The batch will be retried`,
      );
    // Both the start and the end of an invocation count as activity.
    activity.count += 1;
    sandbox.isRunning = true;
    sandbox.gate.resume();
    try {
      return await this.#runWithTimeout(sandbox, event);
    } finally {
      activity.count += 1;
      sandbox.isRunning = false;
      // Keep a healthy sandbox for the next invocation, and replace one that is dead or frozen.
      if (sandbox.gate.state === 'open') sandbox.gate.suspend();
      else this.#startSandbox(sandbox.gate.worker);
    }
  }

  freeWorkers(): number {
    return this.#settings.workers - this.#sandboxes.filter((each) => !isFree(each)).length;
  }

  /**
   * Whether any handler, even a zombie, can make progress while the manual clock stands still.
   *
   * @param hasOpenResource - whether the process has a real file or socket open, for which a handler may be waiting
   */
  isBusy(hasOpenResource = false): boolean {
    const running = this.#sandboxes.filter(({ isRunning }) => isRunning);
    return [...running, ...this.#zombies].some(({ gate }) => gate.canProgress(hasOpenResource));
  }

  /** Kills all sandboxes, which also cancels their timers. */
  close(): void {
    for (const { gate } of [...this.#sandboxes, ...this.#zombies]) gate.kill();
  }

  #addWorker(): void {
    const worker = this.#sandboxes.length + 1;
    if (worker <= this.#settings.workers) this.#startSandbox(worker);
  }

  #startSandbox(worker: number): void {
    const coldStarts = (this.#sandboxes[worker - 1]?.coldStarts ?? 0) + 1;
    const { name, gate, backend } = createSandbox(this.#settings, worker, coldStarts);
    const ownHandler = this.#settings.createHandler(backend, gate);
    const { clock, observe, visibility } = backend;
    // A handler such as a `fifoHandler` has no backend, so we also pass these parts of it in the Lambda context.
    const handler: Handler<Event, Response> = (event, lambdaContext) =>
      ownHandler(event, withPorts(lambdaContext, { clock, observe, visibility }));
    this.#sandboxes[worker - 1] = { name, gate, handler, coldStarts, isRunning: false };
  }

  /** Settles as soon as the handler ends, the timeout expires or the sandbox is killed. */
  #runWithTimeout(sandbox: Sandbox<Event, Response>, event: Event): Promise<Response> {
    const { gate, name: actor } = sandbox;
    const { backend, timeout, onEffect } = this.#settings;
    const { clock } = backend;
    const deadline = addDuration(clock.now(), timeout);
    return new Promise((resolve, reject) => {
      const abort = (reason: 'crashed' | 'timed out') => {
        onEffect?.({ kind: 'invocation-lost', time: clock.now(), actor, reason });
        reject(new Error(`${this.name} ${reason}`));
      };
      const cleanUp = () => {
        cancelTimeout();
        unsubscribe();
        this.#zombies.delete(sandbox);
      };
      const cancelTimeout = clock.alarm(deadline, () => {
        abort('timed out');
        if (gate.state === 'frozen') {
          this.#zombies.add(sandbox);
        } else {
          cleanUp();
          gate.kill();
        }
      });
      const unsubscribe = gate.onKill(() => {
        cleanUp();
        abort('crashed');
      });

      const response = this.#callHandler(sandbox, event, deadline);
      response.then(cleanUp, cleanUp);
      response.then(resolve, (error) =>
        reject(error instanceof Error ? error : new Error(String(error))),
      );
    });
  }

  /** This method is async, so that a handler that throws synchronously causes a rejection too. */
  async #callHandler({ gate, handler }: Sandbox<Event, Response>, event: Event, deadline: Instant) {
    const { clock, random } = this.#settings.backend;
    const names = { functionName: this.name, requestId: random.ulid(), logStreamName: 'local' };
    const context = createLambdaContext(names, () => elapsed(clock.now(), deadline));
    // The manual clock waits in real time for busy handlers, but gives up on that once a handler seems to hang. A new
    // invocation of the user's code may be slow, so it turns the waiting back on. Built-in functions are quick.
    if (!this.#settings.isBuiltIn) gate.beginInvocation();
    return runInSandbox(gate, () => handler(event, context));
  }
}

/**
 * Creates the gate and the backend of a new sandbox, for a Lambda function or a container.
 *
 * @param starts - how many sandboxes this worker has had, including the new one
 */
export function createSandbox(
  settings: Omit<LambdaFunctionSettings<never, never>, 'createHandler' | 'timeout'>,
  worker: number,
  starts: number,
): { name: string; gate: FaultGate; backend: Backend; context: SandboxContext } {
  const { faults, activity, latency, clockSkews, onEffect, wrapBackend } = settings;
  const gate = new FaultGate(settings.name, worker, faults, activity);
  const name = starts === 1 ? gate.name : `${gate.name} (${starts})`;
  const clockSkew = Math.round(clockSkews?.[worker - 1] ?? 0);
  const context = { gate, faults, clock: settings.backend.clock, clockSkew, latency, wrapBackend };
  const backend = createSandboxBackend(recordEffects(settings.backend, name, onEffect), context);
  return { name, gate, backend, context };
}

function isFree<Event, Response>({ isRunning, gate }: Sandbox<Event, Response>): boolean {
  return !isRunning && (gate.state === 'open' || gate.state === 'suspended');
}
