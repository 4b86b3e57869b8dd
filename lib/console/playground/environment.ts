import type { HandlerFactory } from '../../batch/sqs-handler.ts';
import { assertNever } from '../../core/assert-never.ts';
import { permanent } from '../../core/failure.ts';
import { add, milliseconds, multiply, seconds } from '../../core/time.ts';
import { createHandler } from '../../definitions/create-handler.ts';
import type { Consumer } from '../../definitions/definition.ts';
import { assembleParts, type LocalParts } from '../../local/assemble.ts';
import type { FaultTarget, FrozenWorker } from '../../local/faults/faults.ts';
import { createMemoryQueueAdmin } from '../../local/sqs/memory-queue-admin.ts';
import { type LocalEnvironment, startEnvironment } from '../../local/start-local.ts';
import { describeCatalog } from '../../operations/catalog.ts';
import { createJobChecks } from '../../operations/job-checks.ts';
import type { Source } from '../../operations/source.ts';
import { findLabel } from '../memory.ts';
import { ActivityLog } from './activity.ts';
import type { Playground } from './playground.ts';
import type { Fault } from './requests.ts';

// Calls and jobs are slowed down, so that the user can watch them.
const callLatency = milliseconds(150);
const minJobDelay = seconds(3);
const jobDelayJitter = seconds(2);

/** A playground's application while it runs, with the faults that the user has injected. A reset replaces it. */
export class PlaygroundEnvironment {
  readonly playground: Playground;
  readonly local: LocalEnvironment<string>;
  /** The queues, functions and tables inside `local`. */
  readonly parts: LocalParts;
  readonly source: Source;
  readonly activity = new ActivityLog(() => this.parts.store);
  /** The workers that are frozen or about to freeze, by name. */
  readonly #frozenWorkers = new Map<string, FrozenWorker>();
  #eventsToLose = 0;

  constructor(playground: Playground) {
    this.playground = playground;
    const consumers = (playground.settings.consumers ?? []).map((consumer) => ({
      ...consumer,
      '~createHandler': this.#addEventLoss(consumer),
    }));
    this.parts = assembleParts<string>(
      { ...playground.settings, consumers, observe: (event) => this.activity.addEvent(event) },
      {
        latency: () => callLatency,
        jobDelay: () => add(minJobDelay, multiply(jobDelayJitter, this.parts.random.fraction())),
        onFault: (fault) => this.activity.addFault(fault),
      },
    );
    this.local = startEnvironment(this.parts);
    this.source = {
      kind: 'playground',
      name: playground.name,
      backend: this.local.backend,
      queues: createMemoryQueueAdmin(() => this.parts.queueWorkers.values()),
      catalog: describeCatalog(playground.settings),
      checks: createJobChecks(playground.settings.jobs ?? []),
    };
  }

  /** Lists the sandboxes of each queue's function, and the messages that they are working on. */
  listWorkers() {
    return [...this.parts.queueWorkers.values()].flatMap(({ queue, lambda }) =>
      lambda.sandboxes().map(({ name, worker, state, hasTimedOut, event }) => ({
        name,
        queue: queue.name,
        functionName: lambda.name,
        number: worker,
        state,
        hasTimedOut,
        willFreeze: state !== 'frozen' && this.#frozenWorkers.has(name),
        messages: (state === 'idle' ? [] : (event?.Records ?? [])).map(
          ({ body }) => findLabel(body) ?? 'a message',
        ),
      })),
    );
  }

  /** @throws Failure `worker-gone` or `fault-invalid` */
  inject(fault: Fault): void {
    const { faults } = this.local;
    switch (fault.kind) {
      case 'freeze':
        if (!this.#frozenWorkers.has(fault.worker))
          this.#frozenWorkers.set(fault.worker, faults.freeze(this.#findNextWrite(fault.worker)));
        break;
      case 'thaw':
        this.#frozenWorkers.get(fault.worker)?.thaw();
        this.#frozenWorkers.delete(fault.worker);
        break;
      case 'crash':
        faults.crash(this.#findNextWrite(fault.worker));
        break;
      case 'lose-response':
        faults.loseResponse('complete');
        break;
      case 'lose-event':
        this.#eventsToLose += 1;
        break;
      case 'deliver-twice':
        faults.deliverTwice(fault.queue);
        break;
      case 'outage':
        faults.outage(fault.service, seconds(fault.seconds));
        break;
      default:
        assertNever(fault);
    }
  }

  /** Returns the moment just before a worker's next write to DynamoDB. */
  #findNextWrite(name: string): FaultTarget {
    const worker = this.listWorkers().find((other) => other.name === name);
    if (worker === undefined)
      throw permanent('worker-gone', `the worker "${name}" no longer exists. Choose another one`);
    const { functionName, number } = worker;
    return { at: 'commit', when: 'before', functionName, worker: number };
  }

  /** Wraps a consumer so that the events that should get lost are deleted without reaching it. */
  #addEventLoss(consumer: Consumer): HandlerFactory {
    return (backend) => {
      const handler = createHandler(consumer, backend);
      return async (event, context) => {
        const lost = event.Records.slice(0, this.#eventsToLose);
        this.#eventsToLose -= lost.length;
        for (const { body } of lost) {
          const text = `An event of ${findLabel(body)} was lost on its way to ${consumer.name}`;
          this.activity.add(backend.clock.now(), ['red', text]);
        }
        return handler({ ...event, Records: event.Records.slice(lost.length) }, context);
      };
    };
  }
}
