import { hours, minutes, seconds, zero } from '../../../../lib/core/time.ts';
import type { FaultTarget } from '../../../../lib/local/faults/faults.ts';
import {
  type Action,
  delayFirstPoll,
  idle,
  type Picker,
  repeatCommits,
  type SendAction,
} from './actions.ts';
import type { Workload } from './workloads.ts';

const healthy: SendAction['body'] = { failures: 0, durationMs: 0, isDeferred: false };
const poison: SendAction['body'] = { ...healthy, poison: 'throws' };

/** A message kills its process while another group's message is running. */
export function generateCrashingMessage(pick: Picker): Workload {
  const sends = (['dead-lettering.fifo', 'blocking.fifo'] as const).flatMap((queue): Action[] => [
    { kind: 'send', queue, group: 'B', body: { ...healthy, durationMs: 5_000 }, wait: zero },
    { kind: 'send', queue, group: 'A', body: { ...healthy, poison: 'crashes' }, wait: zero },
  ]);
  return {
    actions: [idle(zero), ...sends, pick.sendAction(hours(1))],
    faults: [delayFirstPoll],
  };
}

/**
 * A message fails, and is retried within 10 seconds. The write that has counted its failure then arrives a second time.
 * In half of the runs, that is after 11 seconds, when the message has failed again. In the others it is after minutes,
 * when the message has usually succeeded, and its count is gone.
 */
export function generateRepeatedFailure(pick: Picker): Workload {
  const send = { ...pick.sendAction(minutes(5)), body: { ...healthy, failures: 3 } };
  const delay = pick.oneOf([seconds(11), seconds(11), minutes(1), minutes(3)]);
  return { actions: [send], faults: repeatCommits(zero, delay) };
}

/** A worker loses so much time after the first message of its batch that it can't start the others. */
export function generateExhaustedBatch(pick: Picker): Workload {
  const send = { ...pick.sendAction(zero), body: healthy };
  const target: FaultTarget = { at: 'commit', when: 'after' };
  return {
    actions: [idle(zero), send, send, pick.sendAction()],
    faults: [delayFirstPoll, { kind: 'freeze', target, thawAt: seconds(pick.oneOf([55.5, 56])) }],
  };
}

/** A worker crashes right after it has committed a message, and the next one finds a partner unavailable. */
export function generateUnavailablePartner(pick: Picker): Workload {
  const send: SendAction = {
    ...pick.sendAction(minutes(8)),
    queue: 'dead-lettering.fifo',
    body: healthy,
  };
  return {
    actions: [send, { ...send, body: { ...healthy, isDeferred: true } }],
    faults: [{ kind: 'crash', target: { at: 'commit', when: 'after' } }],
  };
}

/** Bursts of messages reach `handleBatch`, on Lambda or in containers. Some of them fail, wait or crash. */
export function generateGroupBatches(pick: Picker): Workload {
  const queue = pick.oneOf(['dead-lettering.fifo', 'dead-lettering.fifo', 'blocking.fifo']);
  const pickBurst = () =>
    Array.from({ length: pick.oneOf([5, 8]) }, (): Action => {
      const send = pick.sendAction(zero);
      return { ...send, queue, body: pick.oneOf([healthy, healthy, poison, send.body]) };
    });
  return {
    actions: [
      { kind: 'use-batches', wait: zero },
      { kind: pick.oneOf(['use-containers', 'idle']), wait: zero },
      ...pickBurst(),
      idle(seconds(10)),
      pick.queueAction(),
      ...pickBurst(),
      idle(minutes(1)),
    ],
    faults: [delayFirstPoll],
  };
}

/** A poison message shares a call of `handleBatch`. Its position decides whether the error is thrown or returned. */
export function generatePoisonInBatch(pick: Picker): Workload {
  const send = { kind: 'send', queue: 'dead-lettering.fifo', group: 'A', wait: zero } as const;
  const bodies = pick.oneOf([
    [healthy, poison, healthy],
    [poison, healthy, healthy],
  ]);
  return {
    actions: [
      { kind: 'use-batches', wait: zero },
      ...bodies.map((body) => ({ ...send, body })),
      idle(minutes(1)),
    ],
    faults: [delayFirstPoll],
  };
}

/** A message is deferred before it fails, so it has more receives than failures. Another waits behind it. */
export function generateDeferredFailure(pick: Picker): Workload {
  const send = { ...pick.sendAction(zero), queue: 'dead-lettering.fifo' } as const;
  const body = { ...healthy, isDeferred: true, failures: pick.oneOf([2, 3]) };
  return {
    actions: [{ ...send, body }, { ...send, body: healthy }, idle(minutes(1))],
  };
}
