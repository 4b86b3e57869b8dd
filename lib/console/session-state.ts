import type { SQSRecord } from 'aws-lambda';
import type { HandlerFactory } from '../batch/sqs-handler.ts';
import type { Json } from '../core/json.ts';
import { add, elapsed, type Instant, milliseconds, min, multiply, seconds } from '../core/time.ts';
import { createHandler } from '../definitions/create-handler.ts';
import type { Consumer } from '../definitions/definition.ts';
import { assembleParts, type LocalParts } from '../local/assemble.ts';
import type { FrozenWorker } from '../local/faults.ts';
import { type LocalEnvironment, startEnvironment } from '../local/start-local.ts';
import { getMessageLabel } from './labels.ts';
import type { Playground, Sample } from './playground.ts';
import { StateRecorder } from './recorder.ts';
import type { RecordedAction } from './requests.ts';
import type { ViewState } from './view-state.ts';

// Calls and jobs are slowed down, so that the user can watch them.
const callLatency = milliseconds(150);
const minJobDelay = seconds(3);
const jobDelayJitter = seconds(2);

/** The part of a session that a reset replaces: the local environment, and everything that the user has done to it. */
export class SessionState {
  readonly playground: Playground;
  readonly seed: number;
  readonly view: ViewState;
  readonly local: LocalEnvironment<string>;
  /** The queues, functions and tables inside `local`. */
  readonly parts: LocalParts;
  readonly recorder: StateRecorder;
  readonly startedAt: Instant;
  readonly actions: RecordedAction[] = [];
  /** The workers that are frozen or about to freeze, by id. */
  readonly frozenWorkers: Map<string, FrozenWorker> = new Map();
  /** How many of the next events are dropped before they reach a consumer. */
  eventsToLose = 0;
  /** How many samples were used, by job or queue. */
  readonly #sampleCounts = new Map<string, number>();

  constructor(playground: Playground, seed: number, view: ViewState) {
    this.playground = playground;
    this.seed = seed;
    this.view = view;
    this.recorder = new StateRecorder(view, (queue) => this.#listRecordsInFlight(queue));

    const { consumers = [] } = playground.settings;
    this.parts = assembleParts<string>(
      {
        ...playground.settings,
        seed,
        consumers: consumers.map((consumer) => ({
          ...consumer,
          '~createHandler': this.#addEventLoss(consumer),
        })),
        observe: (event) => this.recorder.recordTelemetry(event),
      },
      {
        latency: () => callLatency,
        jobDelay: () => add(minJobDelay, multiply(jobDelayJitter, this.parts.random.fraction())),
        onEffect: (effect) => this.recorder.recordEffect(effect),
        onFault: (fault) => this.recorder.recordFault(fault),
      },
    );
    this.local = startEnvironment(this.parts);
    this.startedAt = this.now;
  }

  get now(): Instant {
    return this.parts.clock.now();
  }

  /** Simulated milliseconds since the start. */
  get duration(): number {
    return this.now - this.startedAt;
  }

  /** Advances the clock. Checks `shouldStop` every 100 simulated milliseconds, and returns its last result. */
  async advanceTo(time: Instant, shouldStop?: () => boolean): Promise<boolean> {
    while (this.now < time) {
      const remaining = elapsed(this.now, time);
      await this.local.clock.advance(shouldStop ? min(remaining, milliseconds(100)) : remaining);
      if (shouldStop?.()) return true;
    }
    return false;
  }

  /** Returns the values of the next sample job or message. Messages rotate through the groups, and jobs have none. */
  peekSample(sample: Sample): { key: string; input: Json; group: string | undefined } {
    const index = this.#sampleCounts.get(sample.target) ?? 0;
    return {
      key: `${sample.keyPrefix}-${index + 1}`,
      input: sample.createInput(index),
      group: sample.groups[index % sample.groups.length],
    };
  }

  /** Moves on to the next sample if `key` belongs to the current one. */
  markKeyUsed(target: string, key: string): void {
    const sample = this.findSample(target);
    if (sample !== undefined && this.peekSample(sample).key === key)
      this.#sampleCounts.set(target, (this.#sampleCounts.get(target) ?? 0) + 1);
  }

  findSample(target: string): Sample | undefined {
    return this.playground.samples.find((sample) => sample.target === target);
  }

  async close(): Promise<void> {
    await this.local[Symbol.asyncDispose]();
  }

  #listRecordsInFlight(queue: string): readonly SQSRecord[] {
    const sandboxes = this.parts.queueWorkers.get(queue)?.lambda.sandboxes() ?? [];
    return sandboxes.flatMap(({ event }) => event?.Records ?? []);
  }

  /** Wraps a consumer so that the next `eventsToLose` messages are deleted without reaching it. */
  #addEventLoss(consumer: Consumer): HandlerFactory {
    return (backend) => {
      const handler = createHandler(consumer, backend);
      return async (event, context) => {
        const lostRecords = event.Records.slice(0, this.eventsToLose);
        this.eventsToLose -= lostRecords.length;
        for (const { body, messageId } of lostRecords)
          this.recorder.log.addLostEvent(getMessageLabel(body, messageId), this.now);
        return handler({ ...event, Records: event.Records.slice(lostRecords.length) }, context);
      };
    };
  }
}
