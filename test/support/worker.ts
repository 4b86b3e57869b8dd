import type { Receiver } from '../../lib/core/ports/receiver.ts';
import type { TelemetryEvent } from '../../lib/core/telemetry/telemetry-event.ts';
import { type Duration, seconds } from '../../lib/core/time.ts';
import { fifoHandler, type HandlerContext } from '../../lib/index.ts';
import { SeededRandom } from '../../lib/local/seeded-random.ts';
import { MemoryQueue } from '../../lib/local/sqs/fifo-queue.ts';
import { createMemoryReceiver } from '../../lib/local/sqs/memory-receiver.ts';
import { TimeDriver } from '../../lib/local/time/time-driver.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { type QueueHandler, Worker, type WorkerOptions } from '../../lib/worker/worker.ts';
import { testTime } from './job-rows.ts';

/** A worker and its queue on a virtual clock. The first letter of a message's name is its group. */
export class TestWorker {
  readonly clock = new VirtualClock(testTime(0));
  readonly queue: MemoryQueue;
  /** The queue without faults, for overrides to call. */
  readonly sqs: Receiver;
  readonly worker: Worker;
  readonly events: TelemetryEvent[] = [];
  /** Lines such as `A1 at 60`, with the time in seconds. */
  readonly log: string[] = [];
  readonly #driver = new TimeDriver(this.clock, { count: 0 }, () => false);

  constructor(options: WorkerOptions = {}, name = 'orders.fifo') {
    const { clock } = this;
    const random = new SeededRandom(1, clock);
    this.queue = new MemoryQueue({ name, clock, random, visibilityTimeout: seconds(30) });
    this.sqs = createMemoryReceiver(this.queue);
    this.worker = new Worker(
      { clock, random, observe: (event) => this.events.push(event) },
      options,
    );
  }

  get seconds(): number {
    return (this.clock.now() - testTime(0)) / 1_000;
  }

  send(...names: readonly string[]): void {
    for (const name of names) this.queue.send({ body: name, group: name.charAt(0), dedupId: name });
  }

  /** Creates a handler without a backend that logs its starts and its abort signals. */
  createHandler(work: (name: string, context: HandlerContext) => Promise<void> = async () => {}) {
    return fifoHandler({
      parse: (body) => body,
      observe: () => {},
      handle: ({ body }, context) => {
        this.#log(body);
        context.signal.addEventListener('abort', () => this.#log(context.signal.reason.code));
        return work(body, context);
      },
    });
  }

  /** Runs the worker, and logs `stopped` or the code of its failure at the end. */
  start(handler: QueueHandler, overrides: Partial<Receiver> = {}): void {
    const receiver = { ...this.sqs, ...overrides };
    const receive: Receiver['receive'] = async (request) => {
      if (!this.queue.hasAvailableMessages()) await this.#waitForChange(request.waitTime);
      return receiver.receive(request);
    };
    this.worker.run([{ receiver: { ...receiver, receive }, handler }]).then(
      () => this.#log('stopped'),
      (error) => this.#log(error.code),
    );
  }

  advance(count: number): Promise<void> {
    return this.#driver.advance(seconds(count));
  }

  /** Returns the second at which each message in the queue becomes visible. */
  visibleAt(): Record<string, number> {
    return Object.fromEntries(
      this.queue.messages().map(({ body, visibleAt }) => [body, (visibleAt - testTime(0)) / 1_000]),
    );
  }

  async #waitForChange(waitTime: Duration): Promise<void> {
    const change = new AbortController();
    const unsubscribe = this.queue.listen(() => change.abort());
    await this.clock.sleep(waitTime, change.signal);
    unsubscribe();
  }

  #log(text: string): void {
    this.log.push(`${text} at ${this.seconds}`);
  }
}

export const hang = (): Promise<never> => new Promise(() => {});

export const rejectOnAbort = (_: string, { signal }: HandlerContext): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
