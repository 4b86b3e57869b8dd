import { fatal } from '../core/failures/failure.ts';
import { onAbort } from '../core/invocation/on-abort.ts';
import { addDuration, type Instant } from '../core/time.ts';
import type { WorkerState } from './worker.ts';

/** Limits how many groups of one queue run at once. Only one caller may wait at a time. */
export class Slots {
  /** Slots with code that has ignored its signal. It still uses memory and connections, so it still counts. */
  abandoned = 0;
  readonly #worker: WorkerState;
  readonly #queueName: string;
  /** When each running group started, in that order. */
  readonly #starts = new Map<unknown, Instant>();
  #wake = (): void => {};

  constructor(worker: WorkerState, queueName: string) {
    this.#worker = worker;
    this.#queueName = queueName;
    onAbort(worker.draining, () => this.#wake());
  }

  /** Slots with a group whose messages the worker holds. */
  get running(): number {
    return this.#starts.size;
  }

  get oldestStart(): Instant | undefined {
    return this.#starts.values().next().value;
  }

  /** Occupies a slot until a group has ended, and then until the code that it left running has ended too. */
  async occupy(group: Promise<readonly Promise<unknown>[]>): Promise<void> {
    this.#starts.set(group, this.#worker.clock.now());
    const abandonedWork = await group;
    this.#starts.delete(group);
    this.#wake();
    if (abandonedWork.length === 0) return;
    this.abandoned += 1;
    await Promise.allSettled(abandonedWork);
    this.abandoned -= 1;
    this.#wake();
  }

  /**
   * Waits for a free slot, or until the worker drains. Returns how many are free.
   *
   * @throws Failure `handlers-hanging`
   */
  async waitForFree(): Promise<number> {
    const { concurrency, draining } = this.#worker;
    while (this.running + this.abandoned === concurrency && !draining.aborted)
      await (this.running > 0 ? this.#waitForChange() : this.#waitForAbandonedWork());
    return concurrency - this.running - this.abandoned;
  }

  async waitUntilNoneRuns(): Promise<void> {
    while (this.running > 0) await this.#waitForChange();
  }

  /** Code that is only slow to stop gets a minute, so that it doesn't end the work on other queues. */
  async #waitForAbandonedWork(): Promise<void> {
    const { clock, times, concurrency, draining } = this.#worker;
    const cancel = clock.alarm(addDuration(clock.now(), times.extensionInterval), () =>
      this.#wake(),
    );
    await this.#waitForChange();
    cancel();
    if (this.abandoned < concurrency || draining.aborted) return;
    throw fatal(
      'handlers-hanging',
      `all slots of queue ${this.#queueName} (${concurrency}) are taken by code that ignored its abort signal. Restart the process, and pass the signal on to everything that the handler waits for`,
    );
  }

  #waitForChange(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
