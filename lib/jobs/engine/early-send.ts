/*
 * Sends a job's SQS message or event *early*, which means directly after the DynamoDB write that has changed the job.
 * A *target* is the queue or topic that the message goes to. (postgres/waker.ts reuses this for a message of its own.)
 *
 * This only saves time, so a send is allowed to fail. The *relay*, a Lambda function that reads the table's stream,
 * also sends each message that is still needed. SQS and SNS drop a second copy that arrives within 5 minutes. After
 * that, a worker recognizes the duplicate from the job's row, and a consumer from its record of processed events.
 */

import { isFailure } from '../../core/failures/failure.ts';
import { redactMessage } from '../../core/failures/failure-text.ts';
import type { Backend } from '../../core/ports/backend.ts';
import { waitUntil } from '../../core/ports/clock.ts';
import type { InvocationScope } from '../../core/ports/invocation-scope.ts';
import { failAll, type OutgoingMessage, type SendResult } from '../../core/ports/sender.ts';
import { ignoreObserverErrors } from '../../core/telemetry/instrument.ts';
import { addDuration, type Instant, milliseconds, minutes } from '../../core/time.ts';
import { batchSends, type Send } from './send-batches.ts';

/** How long we wait for a send. The relay has usually sent the message by then, so waiting longer wouldn't help. */
const timeout = milliseconds(500);

const timeoutReason = `the send took over ${timeout} ms. After a cold start with little memory, or in a burst of submissions, that is harmless. Otherwise check the route to SQS, for example from a VPC`;

/**
 * After a failed send, we stop sending to that target for this long, and leave its messages to the relay. Otherwise
 * every submission of a job would wait for the timeout and log a warning.
 */
const pause = minutes(1);

/** Returns a function that sends one message early. Messages that are sent at the same moment can share a request. */
export function createEarlySend(backend: Backend): Send {
  const sender = new EarlySender(backend);
  return batchSends((target, messages) => sender.send(target, messages));
}

class EarlySender {
  readonly #backend: Backend;
  /** When each target's latest pause ends. Entries are never removed, so a target without one has never failed. */
  readonly #pausedUntil = new Map<string, Instant>();

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Never rejects. The caller must await the result, because Lambda freezes the process once it has responded. */
  async send(target: string, messages: readonly OutgoingMessage[]): Promise<readonly SendResult[]> {
    const { clock, observe } = this.#backend;
    const start = clock.now();
    if (this.#isPaused(target, start))
      return failAll(
        messages,
        'a recent send to this queue or topic failed, so for now lanekeeper sends its messages in the background. No action is needed',
      );

    const deadline = addDuration(start, timeout);
    // `scope.isOpen()` is checked before each request, which keeps the SDK from retrying after the deadline.
    const scope = { isOpen: () => clock.now() < deadline };
    const sending = this.#trySend(target, messages, scope);
    // If the deadline comes first, `waitUntil` returns its last argument, and the request continues in the background.
    const results = await waitUntil(clock, deadline, sending, failAll(messages, timeoutReason));
    if (results === undefined)
      return failAll(
        messages,
        'this process has no address for the queue or topic, so lanekeeper sends its messages in the background. No action is needed',
      );
    const failure = results.find((result) => result.kind !== 'sent');
    // If the target is paused by now, a concurrent send has failed too, and has already reported the problem.
    if (failure === undefined || this.#isPaused(target, start)) return results;

    const reason = scope.isOpen() ? failure.reason : timeoutReason;
    const isFirstFailure = !this.#pausedUntil.has(target);
    this.#pausedUntil.set(target, addDuration(clock.now(), pause));
    // In a function with little memory, the first send can time out merely because it has to load the SDK. So if a
    // target's first failure is a timeout, we end the pause as soon as the slow request has finished.
    if (isFirstFailure && reason === timeoutReason)
      void sending.then(() => this.#pausedUntil.set(target, clock.now()));
    ignoreObserverErrors(observe)({ kind: 'early-send-failed', at: clock.now(), target, reason });
    return results;
  }

  #isPaused(target: string, time: Instant): boolean {
    return time < (this.#pausedUntil.get(target) ?? 0);
  }

  /**
   * Sends the messages, and turns an error into failed results. It returns `undefined` if this process wasn't given the
   * target's address. That is not a failure, because such a process isn't meant to send early.
   */
  async #trySend(target: string, messages: readonly OutgoingMessage[], scope: InvocationScope) {
    try {
      const { sender } = this.#backend;
      if (!sender.knows(target)) return undefined;
      const early = messages.map((message) => ({ ...message, isEarly: true as const }));
      return await sender.send(target, early, scope);
    } catch (error) {
      if (isFailure(error, 'setting-missing')) return undefined;
      return failAll(messages, redactMessage(error));
    }
  }
}
