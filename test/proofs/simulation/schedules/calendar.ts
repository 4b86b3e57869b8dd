/*
 * Computes the times of the scenario's schedules without the cron library and without the time zone database, so that
 * a mistake in lanekeeper's use of either one shows. It knows only the year 2026, and expressions that match every day.
 */

import { type Instant, minutes } from '../../../../lib/core/time.ts';
import type { Timing } from '../../../../lib/jobs/schedules/cron.ts';

/** `before` and `after` are the zone's offsets from UTC, in minutes. */
export interface ClockChange {
  readonly timeZone: string;
  readonly time: number;
  readonly before: number;
  readonly after: number;
}

/** Lord Howe changes its clocks by half an hour, Santiago changes them at midnight, and Chatham at 02:45. */
const zones = [
  ['Europe/Berlin', 60, '03-29T01:00', 120, '10-25T01:00'],
  ['America/New_York', -300, '03-08T07:00', -240, '11-01T06:00'],
  ['Australia/Lord_Howe', 660, '04-04T15:00', 630, '10-03T15:30'],
  ['America/Santiago', -180, '04-05T03:00', -240, '09-06T04:00'],
  ['Pacific/Chatham', 825, '04-04T14:00', 765, '09-26T14:00'],
] as const;

export const clockChanges: readonly ClockChange[] = zones.flatMap(
  ([timeZone, january, first, july, second]) => [
    { timeZone, time: Date.parse(`2026-${first}Z`), before: january, after: july },
    { timeZone, time: Date.parse(`2026-${second}Z`), before: july, after: january },
  ],
);

const minute = minutes(1);

/**
 * Tries one minute after the other. An expression with a `*` in its minute or hour follows the wall clock. Any other
 * runs once when the wall clock first reaches or passes its time, even if a change skips or repeats that time.
 */
export function findExpectedRun({ cron, timeZone }: Timing, after: Instant): Instant {
  const [minuteField = '', hourField = ''] = cron.split(' ');
  const matches = (wall: number) =>
    matchesField(minuteField, wall % 60) && matchesField(hourField, Math.floor(wall / 60) % 24);
  const isFixed = !`${minuteField}${hourField}`.includes('*');
  const changes = clockChanges.filter((change) => change.timeZone === timeZone);

  for (let time = (Math.floor(after / minute) + 1) * minute; ; time += minute)
    if (listWallTimes(changes, time, isFixed).some(matches)) return time as Instant;
}

/** Lists the minutes of the wall clock whose runs are due at this time. */
function listWallTimes(changes: readonly ClockChange[], time: number, isFixed: boolean): number[] {
  const change = changes.findLast((each) => each.time <= time);
  const wall = time / minute + (change?.after ?? changes[0]?.before ?? 0);
  if (!isFixed || change === undefined) return [wall];
  const wallBeforeChange = change.time / minute + change.before;
  if (wall < wallBeforeChange) return [];
  const skipped = time === change.time ? wall - wallBeforeChange : 0;
  return Array.from({ length: skipped + 1 }, (_, index) => wall - index);
}

function matchesField(field: string, value: number): boolean {
  if (field.startsWith('*')) return value % Number(field.slice(2) || 1) === 0;
  return field.split(',').includes(String(value));
}
