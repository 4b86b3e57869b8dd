import { assertNever } from '../../core/assert-never.ts';
import type { Clock, Random } from '../../core/ports/clock.ts';
import { targets } from '../../core/resources/resources.ts';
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

/** A call to {@link Faults}, as data. `start` and `thawAt` count from the beginning of the run. */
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

/** Few runs last until a job expires, so a random fault at that point would be wasted. */
const commonPoints: readonly FaultPoint[] = faultPoints.filter((point) => point !== 'expire');

const starts: readonly Duration[] = [0, 0, 1, 300, 2_000, 60_000, 600_000].map(milliseconds);

/** A worker thaws before its lease expires, while another worker has its job, or long afterwards. */
const thawTimes = [milliseconds(500), seconds(20), minutes(2), minutes(8), minutes(40)] as const;

const delays = [milliseconds(5), seconds(1), seconds(20), minutes(3), minutes(20)] as const;

const splitPoints = ['commit', 'submit', 'assign'] as const;

const splitTimes = [milliseconds(5), milliseconds(400), seconds(3)] as const;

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
      return { kind, start, ...random.oneOf([...outages, pickTargetOutage(random, queues)]) };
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

/** The topic or the queue of one job refuses messages for hours. */
function pickTargetOutage(random: SeededRandom, queues: readonly PlannedQueue[]) {
  const ofJobs = queues.filter(({ kind }) => kind === 'job').map(({ id }) => id);
  return {
    service: random.oneOf([targets.events, ...ofJobs]) as Service,
    duration: hours(3),
  };
}

/** Picks a named point or a numbered step. Squaring favours early ones, which more runs reach. */
function pickTarget(
  random: SeededRandom,
  queues: readonly PlannedQueue[],
  workers: number,
): FaultTarget {
  const ofQueues = queues.map(({ localName }) => toFunctionName(localName));
  const functions = [...ofQueues, 'relay', 'cleanup', 'timer', 'wake-ups'];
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
 * Plans a crash of a queue's function at one of its commits.
 *
 * A consumer sends an email, and then commits that it has handled the event. Only a crash between the two shows that
 * the email lacks an idempotency key. `pickTarget` almost never hits that gap, because it chooses among all functions
 * and points, and most of its crashes wait for a point that no worker reaches.
 *
 * We don't know how many commits the function will make. So the ranges 1, 2-3, 4-7, 8-15 and 16-31 are equally likely.
 */
export function generateCrash(random: Random, { localName }: PlannedQueue): PlannedFault {
  const functionName = toFunctionName(localName);
  const when = random.fraction() < 2 / 3 ? 'before' : 'after';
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
