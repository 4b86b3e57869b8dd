import { hours, minutes, seconds, zero } from '../../../lib/core/time.ts';
import type { FaultTarget } from '../../../lib/local/faults/faults.ts';
import {
  type Action,
  delayFirstPoll,
  idle,
  type Picker,
  repeatCommits,
  type SendAction,
} from './actions.ts';
import type { Workload } from './workloads.ts';

const fixBug: Action = { kind: 'fix-bug', wait: seconds(1) };
const restoreBug: Action = { kind: 'restore-bug', wait: seconds(1) };
const releaseGroupA = { kind: 'release', group: 'A', messages: 'all' } as const;
const sendToGroupA = { kind: 'send', queue: 'parking.fifo', group: 'A' } as const;
const healthy: SendAction['body'] = { failures: 0, durationMs: 0, isDeferred: false };
const poison: SendAction['body'] = { ...healthy, poison: 'throws' };

/** A group is parked and released while more messages arrive, and its worker freezes or crashes. */
export function generateInterruptedRelease(pick: Picker): Workload {
  const send = (body: SendAction['body']): Action => ({
    ...pick.sendAction(pick.oneOf([zero, zero, seconds(1)])),
    ...sendToGroupA,
    body,
  });
  const release: Action = { ...releaseGroupA, drop: false, wait: pick.oneOf([zero, seconds(1)]) };
  const target: FaultTarget = {
    functionName: 'parking',
    at: pick.oneOf(['commit', 'commit', 'publish']),
    when: pick.oneOf(['before', 'after']),
    nth: pick.oneOf([1, 2, 3, 4, 5, 6, 7, 8]),
  };
  return {
    actions: [
      ...[poison, healthy, healthy].map(send),
      idle(seconds(5)),
      fixBug,
      release,
      send(healthy),
      idle(pick.oneOf([seconds(1), minutes(7)])),
      restoreBug,
      ...[poison, healthy, healthy].map(send),
      idle(pick.oneOf([seconds(30), minutes(10)])),
      ...(pick.boolean(0.5) ? [release, send(healthy)] : []),
    ],
    faults: [
      pick.boolean(0.8)
        ? { kind: 'freeze', target, thawAt: minutes(pick.oneOf([1, 8, 15])) }
        : { kind: 'crash', target },
    ],
  };
}

/** A worker freezes while it parks a group. It thaws after the group was released, and perhaps parked again. */
export function generateLateParking(pick: Picker): Workload {
  const sendPoison = { ...sendToGroupA, body: poison, wait: pick.oneOf([seconds(5), minutes(4)]) };
  const release = { ...releaseGroupA, drop: pick.boolean(0.2), wait: seconds(10) };
  // The first commit parks the group, the next two claim it and remove a message, and the sixth parks it again.
  const nth = pick.oneOf([1, 1, 2, 3, 3, 3, 6]);
  // For a frozen claim the bug stays fixed, so that the claim arrives at an open group.
  const recovery = nth === 2 ? [fixBug, release] : [fixBug, release, restoreBug];
  const target: FaultTarget = { functionName: 'parking', at: 'commit', when: 'before', nth };
  const secondRecovery = pick.boolean(0.5) ? recovery : [];
  return {
    actions: [sendPoison, ...recovery, sendPoison, ...secondRecovery, idle(minutes(8))],
    faults: [{ kind: 'freeze', target, thawAt: minutes(pick.oneOf([4.2, 9, 14])) }],
  };
}

/** A message kills its process while another group's message is running, and again when it is released. */
export function generateCrashingMessage(pick: Picker): Workload {
  const sends = (['dead-lettering.fifo', 'parking.fifo'] as const).flatMap((queue): Action[] => [
    { kind: 'send', queue, group: 'B', body: { ...healthy, durationMs: 5_000 }, wait: zero },
    { kind: 'send', queue, group: 'A', body: { ...healthy, poison: 'crashes' }, wait: zero },
  ]);
  return {
    actions: [
      idle(zero),
      ...sends,
      pick.sendAction(hours(1)),
      { ...releaseGroupA, drop: false, wait: hours(1) },
    ],
    faults: [delayFirstPoll],
  };
}

/** The writes of a release arrive again when the group has been parked a second time. */
export function generateRepeatedRelease(pick: Picker): Workload {
  const send = (body: SendAction['body']): Action => ({ ...sendToGroupA, body, wait: seconds(30) });
  const release = { ...releaseGroupA, drop: pick.boolean(0.5), wait: seconds(20) };
  return {
    actions: [
      send({ ...poison, failures: 1 }),
      fixBug,
      release,
      restoreBug,
      send(poison),
      idle(minutes(3)),
      send(healthy),
    ],
    faults: repeatCommits(zero, minutes(pick.oneOf([1, 3]))),
  };
}

/** A worker loses so much time after the first message of its batch that it can't start the others. */
export function generateExhaustedBatch(pick: Picker): Workload {
  const send = { ...pick.sendAction(zero), body: healthy };
  const target: FaultTarget = { at: 'commit', when: 'after' };
  return {
    actions: [idle(zero), send, send, pick.sendAction()],
    faults: [delayFirstPoll, { kind: 'freeze', target, thawAt: seconds(pick.oneOf([58.5, 59])) }],
  };
}

/** The messages of a parked group take longer than one invocation of its release. */
export function generateLongRelease(pick: Picker): Workload {
  const slow = { ...healthy, durationMs: pick.oneOf([25_000, 40_000]) };
  return {
    actions: [poison, slow, slow, slow].map((body) => ({ ...sendToGroupA, body, wait: zero })),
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
  const queue = pick.oneOf(['dead-lettering.fifo', 'dead-lettering.fifo', 'parking.fifo']);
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

/** A release freezes before it commits a message, and thaws after another release has taken its place. */
export function generateSupersededRelease(pick: Picker): Workload {
  // The first commit parks the group, and the second claims it.
  const target: FaultTarget = { functionName: 'parking', at: 'commit', when: 'before', nth: 3 };
  return {
    actions: [
      { ...sendToGroupA, body: poison, wait: seconds(30) },
      fixBug,
      { ...releaseGroupA, drop: false, wait: minutes(7) },
    ],
    faults: [{ kind: 'freeze', target, thawAt: minutes(pick.oneOf([8, 14])) }],
  };
}
