// The counter of a line hands out rising numbers: the tickets of a group, or the start times of a rate. Both are times
// in microseconds, so a counter that has expired starts again above all its earlier values.
//
// No transaction ever includes a counter. So the submitters of a group don't conflict, however many there are.

import { tables } from '../../core/resources.ts';
import { days, type Instant, timeToLive } from '../../core/time.ts';
import type { Write } from '../../ports/store.ts';
import { outageError, tryCommit } from '../../store/commit.ts';
import type { Engine } from '../follow-up/engine.ts';
import { absentOrAtMost } from '../job-row.ts';

export const groupCounterKey = 'counter';

const retention = days(7);

/** The parts of the engine that a counter needs. */
export type Counting = Pick<Engine, 'store' | 'clock' | 'random' | 'observe' | 'scope'>;

/**
 * Takes tickets for the end of a group, and returns the first. The others follow without gaps.
 *
 * A ticket is above all that were taken before it, even if this machine's clock is hours behind. One that is never used
 * blocks nothing.
 */
export async function takeTickets(engine: Counting, line: string, count: number): Promise<number> {
  return takeFromCounter(engine, { pk: line, sk: groupCounterKey }, 1, count);
}

/** Builds the write that raises the counter of a group to a ticket. It is refused if the counter is not behind. */
export function buildCounterRaise(line: string, ticket: number, now: Instant): Write {
  return {
    table: tables.jobs,
    key: { pk: line, sk: groupCounterKey },
    when: [absentOrAtMost('last', ticket - 1, { guard: 'counter-behind' })],
    kind: 'update',
    set: { last: ticket, ttl: timeToLive(Math.max(now, ticket / 1_000) as Instant, retention) },
  };
}

/** Returns the first of `count` values that are `step` apart, not before now, and at least `step` above all earlier ones. */
export async function takeFromCounter(
  engine: Counting,
  key: Write['key'],
  step: number,
  count: number,
): Promise<number> {
  const now = engine.clock.now() * 1_000;
  const span = step * (count - 1);
  const update = { table: tables.jobs, key, kind: 'update' } as const;
  const expireAfter = (last: number) => timeToLive(((last + step) / 1_000) as Instant, retention);

  const isBehind = absentOrAtMost('last', now - step, { guard: 'counter-behind' });
  const set = { last: now + span, ttl: expireAfter(now + span) };
  const jump = await tryCommit(engine, [{ ...update, when: [isBehind], set }], engine.scope);
  if (jump.kind === 'committed') return now;

  const ttl = expireAfter(Number(jump.row?.['last']) + step + span);
  const when = [{ kind: 'present', guard: 'counter-exists' }] as const;
  const add = { last: step + span };
  const raise = await tryCommit(engine, [{ ...update, when, add, set: { ttl } }], engine.scope);
  if (raise.kind === 'committed') return Number(raise.row?.['last']) - span;
  throw outageError(`the counter of ${key['pk']} was deleted while it was in use`);
}
