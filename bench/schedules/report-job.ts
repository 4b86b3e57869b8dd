// A daily report that each customer schedules in their own time zone.

import { allowSchedules, defineJob } from 'lanekeeper';
import * as v from 'valibot';

export type Overlap = 'skip' | 'queue';

/** Every schedule's next run is due at this time. The simulated clock starts nine hours earlier. */
export const dueAt = Date.parse('2026-01-01T09:00Z');

const timings = [
  { cron: '0 9 * * *', timeZone: 'UTC' },
  { cron: '0 10 * * *', timeZone: 'Europe/Berlin' },
  { cron: '0 4 * * *', timeZone: 'America/New_York' },
  { cron: '30 14 * * *', timeZone: 'Asia/Kolkata' },
  { cron: '0 20 * * *', timeZone: 'Australia/Sydney' },
] as const;

export function defineReport(overlap: Overlap) {
  return defineJob({
    name: 'report',
    input: v.object({ shop: v.string() }),
    tenant: ({ shop }) => shop,
    dynamicSchedules: allowSchedules({ overlap }),
    run: async () => {},
  });
}

/** Each tenant has ten schedules. */
export function buildSchedule(number: number) {
  const timing = timings[number % timings.length] ?? timings[0];
  return { key: `report-${number}`, ...timing, input: { shop: `shop-${Math.floor(number / 10)}` } };
}
