/*
 * Generates, schedules and prints the faults of `simulate`, which runs a test many times in memory. The faults of each
 * run are chosen at random before it starts, and are kept as data, so that a failing run can be repeated.
 *
 * Many faults trigger at a *point*, which is a named action of a worker. For example, `commit` is any write to
 * DynamoDB, and `complete` is the write that finishes a job.
 */

import { assertNever } from '../../core/assert-never.ts';
import type { Clock, Random } from '../../core/ports/clock.ts';
import { targets } from '../../core/stored/names.ts';
import {
  add,
  addDuration,
  type Duration,
  formatDuration,
  hours,
  milliseconds,
  minutes,
  seconds,
  zero,
} from '../../core/time.ts';
import type { PlannedQueue } from '../../plan/topology.ts';
import {
  canArriveLate,
  conflictPoints,
  type FaultPoint,
  faultPoints,
} from '../faults/fault-points.ts';
import type { Faults, FaultTarget, Service } from '../faults/faults.ts';
import { toFunctionName } from '../local-topology.ts';
import type { SeededRandom } from '../seeded-random.ts';

/** Describes a call of a method of `local.faults`. `start` and `thawAt` count from the beginning of the run. */
export type PlannedFault =
  | { readonly kind: 'crash'; readonly target: FaultTarget }
  | { readonly kind: 'shutdown'; readonly target: FaultTarget }
  | { readonly kind: 'freeze'; readonly target: FaultTarget; readonly thawAt: Duration }
  | TimedFault;

type TimedFault = { readonly start: Duration } & (
  | { readonly kind: 'loseResponse' | 'conflict'; readonly point: FaultPoint }
  | { readonly kind: 'deliverTwice'; readonly queue: string }
  | { readonly kind: 'outage'; readonly service: Service; readonly duration: Duration }
  | {
      readonly kind: 'slow' | 'arriveLate' | 'arriveTwice' | 'splitTransaction';
      readonly point: FaultPoint;
      readonly delay: Duration;
    }
  | { readonly kind: 'failPartially' | 'rejectMessage' | 'dropBatch' }
);

/** All points except `expire`, the deletion of an old job. Few runs last that long, so the fault would be wasted. */
const commonPoints: readonly FaultPoint[] = faultPoints.filter((point) => point !== 'expire');

const starts: readonly Duration[] = [0, 0, 1, 300, 2_000, 60_000, 600_000].map(milliseconds);

/** With these times, a frozen worker can wake before another worker takes over its job, meanwhile, or much later. */
const thawTimes = [milliseconds(500), seconds(20), minutes(2), minutes(8), minutes(40)] as const;

const delays = [milliseconds(5), seconds(1), seconds(20), minutes(3), minutes(20)] as const;

/** The points for `splitTransaction`, the fault that makes the rows of a transaction visible one by one. */
const splitPoints = ['commit', 'submit', 'assign'] as const;

const splitTimes = [milliseconds(5), milliseconds(400), seconds(3)] as const;

/** `timer` is the function that wakes waiting jobs. `index` and `stream` belong to the jobs table in DynamoDB. */
const outages = [
  { service: 'sqs', duration: milliseconds(1) },
  { service: 'sqs', duration: minutes(5) },
  { service: 'dynamodb', duration: milliseconds(1) },
  { service: 'dynamodb', duration: minutes(2) },
  { service: 's3', duration: milliseconds(1) },
  { service: 's3', duration: minutes(5) },
  { service: 'lambda', duration: seconds(30) },
  { service: 'lambda', duration: minutes(10) },
  { service: 'timer', duration: hours(2) },
  { service: 'index', duration: minutes(10) },
  { service: 'stream', duration: minutes(5) },
  { service: 'stream', duration: hours(25) },
] as const;

export function generateFault(
  random: SeededRandom,
  kind: keyof Faults,
  queues: readonly PlannedQueue[],
  workers: number,
): PlannedFault {
  const start = random.oneOf(starts);
  switch (kind) {
    case 'crash':
    case 'shutdown':
      return { kind, target: pickTarget(random, queues, workers) };
    case 'freeze':
      return { kind, target: pickTarget(random, queues, workers), thawAt: random.oneOf(thawTimes) };
    case 'loseResponse':
      return { kind, point: random.oneOf(commonPoints), start };
    case 'conflict':
      return {
        kind,
        point: random.oneOf(conflictPoints.filter((point) => commonPoints.includes(point))),
        start,
      };
    case 'splitTransaction':
      return { kind, point: random.oneOf(splitPoints), start, delay: random.oneOf(splitTimes) };
    case 'deliverTwice':
      return { kind, queue: random.oneOf(queues).localName, start };
    case 'outage':
      return { kind, start, ...random.oneOf([...outages, pickSendOutage(random, queues)]) };
    case 'slow':
    case 'arriveLate':
    case 'arriveTwice': {
      const points = kind === 'slow' ? commonPoints : commonPoints.filter(canArriveLate);
      return { kind, point: random.oneOf(points), start, delay: random.oneOf(delays) };
    }
    case 'failPartially':
    case 'rejectMessage':
    case 'dropBatch':
      return { kind, start };
    default:
      return assertNever(kind);
  }
}

/** Picks either the SNS topic for events or a random job's queue, for an outage in which it refuses messages. */
function pickSendOutage(random: SeededRandom, queues: readonly PlannedQueue[]) {
  const jobQueueIds = queues.filter(({ kind }) => kind === 'job').map(({ id }) => id);
  return {
    service: random.oneOf([targets.events, ...jobQueueIds]) as Service,
    duration: hours(3),
  };
}

/**
 * Picks where a worker crashes, freezes or shuts down. Half of the time, that is the nth time that a point is reached.
 * Otherwise it is a `step` number, which has nothing to do with `job.step`. Each worker counts the places at which it
 * could be stopped, such as before and after each call to AWS, and the fault triggers when that count reaches `step`.
 *
 * We square the random fractions to favour low values of `nth` and `step`, because more runs get that far.
 */
function pickTarget(
  random: SeededRandom,
  queues: readonly PlannedQueue[],
  workers: number,
): FaultTarget {
  const queueFunctions = queues.map(({ localName }) => toFunctionName(localName));
  const functions = [...queueFunctions, 'relay', 'cleanup', 'timer', 'wake-ups'];
  const functionName = random.oneOf(functions);
  if (random.fraction() < 0.5)
    return {
      at: random.oneOf(commonPoints),
      when: random.fraction() < 0.5 ? 'before' : 'after',
      nth: 1 + Math.floor(random.fraction() ** 2 * 6),
      ...(random.fraction() < 0.5 && { functionName }),
    };
  const worker = 1 + Math.floor(random.fraction() * workers);
  return { functionName, worker, step: 1 + Math.floor(random.fraction() ** 2 * 60) };
}

/**
 * Plans a crash of a queue's function at one of its commits, to reveal code that isn't safe to repeat.
 *
 * Suppose that a consumer sends an email without an idempotency key, and then commits that it has handled the event.
 * Only a crash between the email and the commit reveals that bug. `pickTarget` almost never hits this gap, because it
 * chooses among all functions and points. Here, two thirds of the crashes come just before a commit, and so can hit the
 * gap. The rest come just after a commit, and test how the work continues from what was saved.
 */
export function generateCrash(random: Random, { localName }: PlannedQueue): PlannedFault {
  const functionName = toFunctionName(localName);
  const when = random.fraction() < 2 / 3 ? 'before' : 'after';
  // We don't know how many commits there will be, so we make the ranges 1, 2-3, 4-7, 8-15 and 16-31 equally likely.
  const nth = Math.floor(32 ** random.fraction());
  return { kind: 'crash', target: { functionName, at: 'commit', when, nth } };
}

export function scheduleFault(faults: Faults, clock: Clock, fault: PlannedFault): void {
  const now = clock.now();
  if (fault.kind === 'crash' || fault.kind === 'shutdown') {
    faults[fault.kind](fault.target);
  } else if (fault.kind === 'freeze') {
    const worker = faults.freeze(fault.target);
    clock.alarm(addDuration(now, fault.thawAt), () => worker.thaw());
  } else {
    clock.alarm(addDuration(now, fault.start), () => injectFault(faults, fault));
  }
}

function injectFault(faults: Faults, fault: TimedFault): void {
  if (fault.kind === 'deliverTwice') faults.deliverTwice(fault.queue);
  else if (fault.kind === 'outage') faults.outage(fault.service, fault.duration);
  else if ('delay' in fault) faults[fault.kind](fault.point, fault.delay);
  else if ('point' in fault) faults[fault.kind](fault.point);
  else faults[fault.kind]();
}

/** Returns when a fault is planned to be over, counted from the beginning of the run. */
export function getFaultEnd(fault: PlannedFault): Duration {
  if (fault.kind === 'crash' || fault.kind === 'shutdown') return zero;
  if (fault.kind === 'freeze') return fault.thawAt;
  if (fault.kind === 'outage') return add(fault.start, fault.duration);
  return 'delay' in fault ? add(fault.start, fault.delay) : fault.start;
}

export function formatFault(fault: PlannedFault): string {
  if (fault.kind === 'crash' || fault.kind === 'shutdown')
    return `${fault.kind} ${formatTarget(fault.target)}`;
  if (fault.kind === 'freeze')
    return `freeze ${formatTarget(fault.target)}, thaw at ${formatDuration(fault.thawAt)}`;
  const words: string[] = [fault.kind];
  if ('service' in fault) words.push(`of ${fault.service} for ${formatDuration(fault.duration)}`);
  if ('queue' in fault) words.push(`in ${fault.queue}`);
  if ('point' in fault) words.push(`at ${fault.point}`);
  if ('delay' in fault) words.push(`with a delay of ${formatDuration(fault.delay)}`);
  return `${words.join(' ')}, starting at ${formatDuration(fault.start)}`;
}

function formatTarget(target: FaultTarget): string {
  if ('step' in target) return `${target.functionName} ${target.worker} at step ${target.step}`;
  const { functionName = 'any function', nth = 1 } = target;
  return `${functionName} ${target.when} ${target.at} number ${nth}`;
}
