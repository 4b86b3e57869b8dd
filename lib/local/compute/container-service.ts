import type { SQSEvent } from 'aws-lambda';
import type { Receiver } from '../../core/ports/receiver.ts';
import { addDuration, seconds } from '../../core/time.ts';
import { type QueueHandler, Worker } from '../../worker/worker.ts';
import type { WorkerLimits } from '../../worker/worker-limits.ts';
import type { FaultGate } from '../faults/fault-gate.ts';
import type { MemoryQueue } from '../sqs/fifo-queue.ts';
import { createMemoryReceiver } from '../sqs/memory-receiver.ts';
import { runInSandbox } from '../time/test-clock.ts';
import { AlarmSet } from '../time/virtual-clock.ts';
import { createSandbox, type LambdaFunctionSettings } from './lambda-function.ts';
import { wrapReceiver } from './sandbox.ts';

interface ServiceSettings extends Omit<LambdaFunctionSettings<SQSEvent, unknown>, 'timeout'> {
  readonly queue: MemoryQueue;
  readonly concurrency: number | undefined;
  readonly limits: WorkerLimits;
}

interface Container {
  readonly name: string;
  readonly gate: FaultGate;
  readonly worker: Worker;
  runningCalls: number;
}

const restartDelay = seconds(1);

/**
 * Containers that run `lanekeeper/worker` on one queue, in place of a function and its event source mapping.
 *
 * A container that crashes or shuts down is replaced. A frozen one is not, since it has no timeout.
 */
export class ContainerService {
  readonly name: string;
  readonly #settings: ServiceSettings;
  readonly #containers = new Set<Container>();
  readonly #alarms: AlarmSet;
  readonly #waitingReceives: (() => void)[] = [];
  readonly #unsubscribe: () => void;

  constructor(settings: ServiceSettings) {
    this.name = settings.name;
    this.#settings = settings;
    this.#alarms = new AlarmSet(settings.backend.clock);
    this.#unsubscribe = settings.queue.listen(() => this.#endWaitingReceives());
    for (let number = 1; number <= settings.workers; number++) this.#start(number, 1);
  }

  /** Whether any handler can make progress while the clock stands still. */
  isBusy(hasOpenResource = false): boolean {
    return [...this.#containers].some(
      ({ gate, runningCalls }) => runningCalls > 0 && gate.canProgress(hasOpenResource),
    );
  }

  /** A frozen container doesn't count, because the others get its messages. */
  isIdle(): boolean {
    return [...this.#containers].every(
      ({ gate, worker }) => gate.state === 'frozen' || !worker.hasMessages(),
    );
  }

  stop(): void {
    this.#unsubscribe();
    this.#alarms.close();
    for (const { gate } of this.#containers) gate.kill();
  }

  #start(number: number, starts: number): void {
    const { queue, concurrency, limits, createHandler } = this.#settings;
    const { name, gate, backend, context } = createSandbox(this.#settings, number, starts);
    const worker = new Worker(backend, { concurrency });
    const container: Container = { name, gate, worker, runningCalls: 0 };
    const handler = countCalls(createHandler(backend, gate), container);
    const receiver = this.#addLongPolling(wrapReceiver(createMemoryReceiver(queue), context));
    this.#containers.add(container);
    gate.onKill(() => this.#replace(container, starts));
    gate.shutDown = () => {
      worker.stop();
      this.#endWaitingReceives();
    };
    const exit = (): void => gate.kill();
    worker.run([{ receiver, handler, ...limits }]).then(exit, exit);
  }

  #replace(container: Container, starts: number): void {
    const { name: actor, gate, worker } = container;
    const time = this.#settings.backend.clock.now();
    this.#containers.delete(container);
    if (worker.hasMessages())
      this.#settings.onEffect?.({ kind: 'invocation-lost', time, actor, reason: 'crashed' });
    this.#alarms.add(addDuration(time, restartDelay), () => this.#start(gate.worker, starts + 1));
  }

  /** A receive waits until the queue changes, since a poll every 5 seconds would make simulated days expensive. */
  #addLongPolling(receiver: Receiver): Receiver {
    return {
      ...receiver,
      receive: (request) =>
        this.#settings.queue.hasAvailableMessages()
          ? receiver.receive(request)
          : new Promise((resolve) => this.#waitingReceives.push(() => resolve([]))),
    };
  }

  /** Uses an alarm, so that messages that are sent together arrive together. */
  #endWaitingReceives(): void {
    for (const end of this.#waitingReceives.splice(0))
      this.#alarms.add(this.#settings.backend.clock.now(), end);
  }
}

function countCalls(handler: QueueHandler, container: Container): QueueHandler {
  const { gate } = container;
  return async (event, context) => {
    container.runningCalls += 1;
    try {
      gate.beginInvocation();
      return await runInSandbox(gate, () => handler(event, context));
    } finally {
      container.runningCalls -= 1;
    }
  };
}
