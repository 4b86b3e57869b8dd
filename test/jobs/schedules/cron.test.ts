import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, type Instant } from '../../../lib/index.ts';
import { findNextTick } from '../../../lib/jobs/schedules/schedule.ts';
import { startLocal } from '../../../lib/local/index.ts';

/** Returns the message with which the expression is refused. */
async function findError(cron: string): Promise<string | undefined> {
  const schedules = { often: { cron, input: '' } };
  const run = async () => {};
  try {
    const jobs = [defineJob({ name: 'report', input: v.string(), schedules, run })];
    await using _local = await startLocal({ jobs });
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

describe('a cron expression', () => {
  // 1 January 2026 is a Thursday.
  it.each([
    ['30 1/3 * * *', '01-01T01:30', '01-01T04:30'],
    ['5/20,7 * * * *', '01-01T00:05', '01-01T00:07', '01-01T00:25'],
    ['0 0 1 feb/3 *', '02-01T00:00', '05-01T00:00'],
    ['0 9 * * 1-5', '01-01T09:00', '01-02T09:00', '01-05T09:00'],
    ['0 9 * * 7', '01-04T09:00'],
    ['0 9 * * sat-sun', '01-03T09:00', '01-04T09:00', '01-10T09:00'],
    ['0 9 ? * THU', '01-01T09:00', '01-08T09:00'],
    ['0 9 L * ?', '01-31T09:00', '02-28T09:00'],
    ['0 9 * * FRIL', '01-30T09:00'],
    ['0 9 13 * +FRI', '02-13T09:00', '03-13T09:00'],
    [' 0  9\t* * * ', '01-01T09:00'],
    ['@daily', '01-02T00:00'],
    ['@weekly', '01-04T00:00'],
  ])('runs %j', async (cron, ...expected) => {
    let tick = Date.UTC(2026, 0) as Instant;

    const ticks = expected.map(() => {
      tick = findNextTick({ cron, timeZone: 'UTC' }, tick);
      return new Date(tick).toISOString().slice(5, 16);
    });

    expect(await findError(cron)).toBeUndefined();
    expect(ticks).toEqual(expected);
  });

  it.each([
    ['EventBridge', 'cron(0 12 * * ? *)', 'Write "0 12 * * *"'],
    ['EventBridge', 'cron(0/15 8-17 ? * 2-6 *)', 'Write "0/15 8-17 * * MON-FRI"'],
    ['EventBridge', '0 9 ? * 1 *', 'Write "0 9 * * SUN"'],
    ['EventBridge', 'cron(15 10 ? * 6L 2027)', 'Write "15 10 * * FRIL". A schedule has no year'],
    ['EventBridge', 'cron(0 9 ? * 3#2 *)', 'Write "0 9 * * TUE#2"'],
    ['EventBridge', 'cron(0 9 ? * 2/2 *)', 'Write "0 9 * * MON-SAT/2"'],
    ['EventBridge', 'cron(0 22-2 ? * 6-2 *)', 'Write "0 22-23,0-2 * * FRI-SAT,SUN-MON"'],
    ['EventBridge', '0 9 ? * 2', '"0 9 * * MON" if it comes from Quartz or EventBridge'],
    ['EventBridge', 'rate(1 minute)', 'Write "* * * * *"'],
    ['EventBridge', 'rate(120 minutes)', 'Write "0 */2 * * *"'],
    ['EventBridge', 'rate(1 day)', 'Write "0 0 * * *"'],
    ['EventBridge', 'rate(7 minutes)', 'Only an interval that divides an hour or a day'],
    ['systemd', '*-*-* 02:00:00', 'Give minute, hour'],
    ['App Engine', 'every day 09:00', 'Give minute, hour'],
    ['EventBridge', 'at(2027-01-01T09:00:00)', 'submit the job with startAt'],
    ['Quartz', '0 15 10 ? * 2 *', 'Write "15 10 * * MON"'],
    ['Quartz', '0 0 9 ? * 2', 'Write "0 9 * * MON" if it comes from Quartz'],
    ['Spring', '0 0 9 ? * 2', 'or else "0 9 * * TUE"'],
    ['Spring', '0 0 9 * * 1-5', 'Write "0 9 * * 1-5"'],
    ['Spring', '0 0 9 13 * FRI', 'If both must match, write "0 9 13 * +FRI"'],
    ['BullMQ', '*/10 * * * * *', 'Write "* * * * *". A schedule has no seconds'],
    ['node-cron', '0 9 * January,April Sunday', 'Write "0 9 * JAN,APR SUN"'],
    ['node-cron', '0 9 1-7 * 1', 'If both must match, write "0 9 1-7 * +1"'],
    ['Unix', '0 9 1,15 * 5', 'use two schedules: "0 9 1,15 * *" and "0 9 * * 5"'],
    ['Vixie', '0 9 */2 * 1', 'If both must match, write "0 9 */2 * +1"'],
    ['Unix', '@reboot', 'Give minute, hour'],
    ['Jenkins', 'H H(2-5) H * *', 'Write "0 2 1 * *"'],
    ['Jenkins', 'H/15 H(8-17)/2 * * THU', 'Write "*/15 8-17/2 * * THU"'],
    ['Kubernetes', 'CRON_TZ=Asia/Tokyo 0 6 * * *', 'Set timeZone: "Asia/Tokyo". Write "0 6 * * *"'],
    ['Kubernetes', '@every 15m', 'Write "*/15 * * * *"'],
    ['Kubernetes', '0 9 * * 1/2', 'Write "0 9 * * 1-SAT/2"'],
    ['nnCron', '? ? * * *', 'Only the two days can be "?"'],
    ['a typing error', '0 24 * * *', 'Invalid value for hour: 24'],
  ])('from %s, %j, is refused with: %s', async (_, cron, advice) => {
    const error = String(await findError(cron));

    expect(error).toContain(advice);
    const suggestions = error.matchAll(/(?:rite|else|schedules:|and) "([^"]+ [^"]+)"/g);
    for (const [, suggestion = ''] of suggestions)
      expect(await findError(suggestion)).toBeUndefined();
  });
});
