// No failure can be counted after a message has killed its process, so its start is recorded beforehand. A message with
// a start but no end is a suspect, which isolation.ts runs alone.

import { isLastReceive } from '../batch/receives.ts';
import type { Outcome } from '../batch/run-batch.ts';
import { type Message, readReceiveCount } from '../batch/sqs-messages.ts';
import { emitMessageOutcome } from '../batch/telemetry.ts';
import { type Failure, permanent } from '../core/failure.ts';
import type { Row } from '../ports/store.ts';
import { type FailureCounts, readFailureCounts, updateFailureRow } from './backoff.ts';
import type { DeliveryPolicy } from './options.ts';
import type { Delivery } from './process-message.ts';

/** Recording costs two writes. Nearly all messages are done before this receive, so they cost none. */
const firstRecordedReceive = 3;

export async function isSuspect(policy: DeliveryPolicy, message: Message<string>) {
  // No crash can have been recorded yet, so the message costs no read.
  if (readReceiveCount(message.record) <= firstRecordedReceive) return false;
  const counts = await readFailureCounts(policy, message);
  return counts !== undefined && counts.crashes > 0;
}

interface CrashSteps {
  run(): Promise<Outcome>;
  /** Replaces `run` once crashes have used up the message's attempts. */
  giveUp(failure: Failure, attempts: number): Promise<Outcome>;
}

/**
 * Runs a message between a record of its start and one of its end. Each start without an end uses up an attempt.
 *
 * One crash alone never makes a message poison, because another message may have caused it, or DynamoDB may have been
 * down at the end. The message runs alone next, and a run that ends clears its crashes.
 */
export async function runCountingCrashes(
  delivery: Delivery,
  counts: FailureCounts | undefined,
  { run, giveUp }: CrashSteps,
): Promise<Outcome> {
  const { backend, context, isolation, message, poison } = delivery;
  if (counts === undefined || readReceiveCount(message.record) < firstRecordedReceive) return run();

  const { failures, crashes } = counts;
  const attempt = failures + crashes;
  if (crashes > 1 && isLastAttempt(delivery, attempt)) {
    // A message that blocks its group must run again, or no fix could get it through. It stays a suspect.
    if (poison === 'block') await saveCrashes(delivery, 1);
    return giveUp(crashFailure(crashes), attempt);
  }
  if (crashes > 0) {
    const deferral = isolation.deferUntilAlone(message, context);
    if (deferral !== undefined) return deferral;
    emitMessageOutcome(backend, message, {
      kind: 'failed',
      failure: crashFailure(crashes),
      attempt,
    });
  }

  await saveCrashes(delivery, crashes + 1);
  let outcome: Outcome | undefined;
  try {
    outcome = await run();
    return outcome;
  } finally {
    await updateFailureRow(delivery, { crashes: 0, ...buildOutageFields(outcome, counts) });
  }
}

function isLastAttempt({ context, message, retry }: Delivery, attempt: number): boolean {
  return attempt >= retry.maxAttempts || isLastReceive(message.record, context.maxReceiveCount);
}

/** The record of a run's end also says since when the message waits for another system. `retryLater` ends that wait. */
function buildOutageFields(outcome: Outcome | undefined, { unavailableSince }: FailureCounts): Row {
  if (outcome?.kind === 'deferred') return { unavailableSince: 0 };
  return outcome?.kind === 'failed' && outcome.failure.action === 'wait'
    ? { unavailableSince }
    : {};
}

const saveCrashes = (delivery: Delivery, crashes: number): Promise<void> =>
  updateFailureRow(delivery, { crashes });

const crashFailure = (crashes: number): Failure =>
  permanent(
    'crashed',
    `the process ended while it handled this message (times in a row: ${crashes}). Look in the function's log for a lack of memory, a timeout or an exit`,
    { facts: { crashes } },
  );
