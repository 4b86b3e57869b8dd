import pLimit from 'p-limit';
import { assertNever } from '../../core/assert-never.ts';
import { permanent } from '../../core/failure.ts';
import { describeError } from '../../core/failure-text.ts';
import { tryParseJson } from '../../core/json.ts';
import {
  addDuration,
  type Duration,
  elapsed,
  milliseconds,
  min,
  multiply,
  seconds,
} from '../../core/time.ts';
import { systemClock } from '../../invocation/system-clock.ts';
import { listUserTables } from '../../local/assemble.ts';
import type { Source } from '../../operations/source.ts';
import type { Memory } from '../memory.ts';
import type { ConsoleSource } from '../source.ts';
import { PlaygroundEnvironment } from './environment.ts';
import type { Playground } from './playground.ts';
import type { PlaygroundRequest } from './requests.ts';

/** The real time between two steps of a running clock. */
const tickInterval = milliseconds(50);
/** How often a tutorial's step is asked whether it is done, in simulated time. */
const checkInterval = milliseconds(100);

export interface TutorialProgress {
  readonly index: number;
  /** It equals the number of steps when the tutorial is finished. */
  readonly stepIndex: number;
  readonly isStepRunning: boolean;
}

/** Runs a playground: it drives the clock and the tutorials, and handles the requests of the page. */
export class PlaygroundSession implements ConsoleSource, AsyncDisposable {
  readonly canWrite = true;
  readonly playground: PlaygroundSession = this;
  environment: PlaygroundEnvironment;
  readonly #createPlayground: () => Playground;
  #progress: TutorialProgress | undefined;
  /** Simulated seconds per real second. */
  #speed = 0;
  #isTicking = false;
  /** Runs requests and ticks of the clock one at a time. */
  readonly #enqueue = pLimit(1);

  /** Opens the first tutorial, with a paused clock. Each reset calls `createPlayground` again, because handlers can have state. */
  constructor(createPlayground: () => Playground) {
    this.#createPlayground = createPlayground;
    this.environment = new PlaygroundEnvironment(createPlayground());
    const { tutorials } = this.environment.playground;
    if (tutorials.length > 0) this.#progress = { index: 0, stepIndex: 0, isStepRunning: false };
  }

  getSource(): Source {
    return this.environment.source;
  }

  get memory(): Memory {
    const { store, settings, queueWorkers } = this.environment.parts;
    return {
      store,
      listTables: () => listUserTables(settings),
      listQueues: () => [...queueWorkers.values()].map(({ queue }) => queue),
    };
  }

  /** Returns all that the page shows about the playground itself. */
  describe() {
    const { playground, activity } = this.environment;
    return {
      isRunning: this.#speed > 0,
      samples: playground.samples.map(({ label }) => label),
      tutorials: playground.tutorials.map(({ steps, ...tutorial }) => ({
        ...tutorial,
        steps: steps.map(({ title, text, button }) => ({ title, text, button })),
      })),
      progress: this.#progress,
      workers: this.environment.listWorkers(),
      activity: activity.lines,
    };
  }

  /** Returns the address of the page to open, after a reset or a step of a tutorial. */
  async handle(request: PlaygroundRequest): Promise<{ readonly address?: string }> {
    const address = await this.#enqueue(() => this.#dispatch(request));
    return typeof address === 'string' ? { address } : {};
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#enqueue(() => this.#stop());
  }

  async #dispatch(request: PlaygroundRequest): Promise<unknown> {
    const { environment } = this;
    switch (request.kind) {
      case 'run':
        return this.#setSpeed(this.#getRunningStep()?.speed ?? 1);
      case 'pause':
        return this.#setSpeed(0);
      case 'advance':
        return this.#advance(seconds(request.seconds));
      case 'reset':
        return this.#reset();
      case 'start-tutorial':
        return this.#startTutorial(request.index);
      case 'next-step':
        return this.#startNextStep();
      case 'run-sample':
        return pickItem(environment.playground.samples, request.index).run(environment);
      case 'send':
        return this.#send(request);
      case 'inject':
        return environment.inject(request.fault);
      default:
        return assertNever(request);
    }
  }

  #setSpeed(speed: number): void {
    this.#speed = speed;
    if (speed > 0 && !this.#isTicking) void this.#runClock();
  }

  async #runClock(): Promise<void> {
    this.#isTicking = true;
    while (this.#speed > 0) {
      const nextTick = addDuration(systemClock.now(), tickInterval);
      await this.#enqueue(() => this.#tick());
      await systemClock.sleep(elapsed(systemClock.now(), nextTick));
    }
    this.#isTicking = false;
  }

  /** No request waits for a tick, so its error pauses the clock and goes to the activity log. */
  async #tick(): Promise<void> {
    try {
      await this.#advance(multiply(tickInterval, this.#speed));
    } catch (error) {
      this.#speed = 0;
      const { activity, local } = this.environment;
      activity.add(local.clock.now(), ['red', `The clock was paused by ${describeError(error)}`]);
    }
  }

  /** Stops early, and pauses the clock, when the running step of a tutorial is done. */
  async #advance(duration: Duration): Promise<void> {
    const { clock } = this.environment.local;
    const end = addDuration(clock.now(), duration);
    const step = this.#getRunningStep();
    while (clock.now() < end) {
      const remaining = elapsed(clock.now(), end);
      await clock.advance(step ? min(remaining, checkInterval) : remaining);
      if (this.#progress !== undefined && step?.isDone(this.environment)) {
        const { index, stepIndex } = this.#progress;
        this.#progress = { index, stepIndex: stepIndex + 1, isStepRunning: false };
        this.#speed = 0;
        return;
      }
    }
  }

  async #startTutorial(index: number): Promise<string> {
    pickItem(this.environment.playground.tutorials, index);
    const address = await this.#reset();
    this.#progress = { index, stepIndex: 0, isStepRunning: false };
    return address;
  }

  /** Does nothing while a step is running, or after the last one. */
  async #startNextStep(): Promise<string | undefined> {
    const step = this.#getStep();
    if (this.#progress?.isStepRunning !== false || step === undefined) return undefined;
    const address = await step.start(this.environment);
    this.#progress = { ...this.#progress, isStepRunning: true };
    this.#setSpeed(step.speed);
    return address;
  }

  #getStep() {
    const progress = this.#progress;
    const { tutorials } = this.environment.playground;
    return progress && tutorials[progress.index]?.steps[progress.stepIndex];
  }

  #getRunningStep() {
    return this.#progress?.isStepRunning ? this.#getStep() : undefined;
  }

  async #send({ queue, group, body }: PlaygroundRequest & { kind: 'send' }): Promise<void> {
    const value = tryParseJson(body);
    if (value === undefined)
      throw permanent('not-json', `the body must be JSON such as {}, got ${body.slice(0, 80)}`);
    await this.environment.local.queue(queue).send<unknown>(value, { group });
  }

  /** Replaces the environment with an empty one. The job on the current page is then gone, so it returns another address. */
  async #reset(): Promise<string> {
    await this.#stop();
    this.environment = new PlaygroundEnvironment(this.#createPlayground());
    this.#progress = undefined;
    return 'overview';
  }

  async #stop(): Promise<void> {
    this.#speed = 0;
    await this.environment.local[Symbol.asyncDispose]();
  }
}

function pickItem<T>(items: readonly T[], index: number): T {
  const item = items[index];
  if (item !== undefined) return item;
  throw permanent('request-invalid', `the index must be below ${items.length}, got ${index}`);
}
