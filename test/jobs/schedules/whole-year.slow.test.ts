import * as v from 'valibot';
import { expect, it } from 'vitest';
import { days, defineJob, hours, minutes } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

/** Formats a time as in `2026-03-29 03:00`. */
const { format } = new Intl.DateTimeFormat('sv', {
  timeZone: 'Europe/Berlin',
  dateStyle: 'short',
  timeStyle: 'short',
});

const report = defineJob({
  name: 'report',
  input: v.string(),
  schedules: {
    nightly: {
      cron: '30 2 * * *',
      timeZone: 'Europe/Berlin',
      input: format,
      overlap: 'skip',
      catchUp: hours(6),
    },
  },
  run: async ({ input }) => input,
});

it(
  'a schedule for 02:30 in Berlin gives one job a day for a year, with the timer down for 3 hours on ten days',
  async () => {
    const dates = Array.from({ length: 365 }, (_, day) =>
      format(Date.UTC(2026, 0, 1 + day)).slice(0, 10),
    );
    // The clocks change on 29 March and 25 October.
    const outages = '01-02 02-28 03-28 03-29 03-30 07-01 10-24 10-25 10-26 12-31'.split(' ');
    await using local = await startLocal({ jobs: [report] });

    for (const date of dates) {
      if (outages.includes(date.slice(5))) local.faults.outage('timer', hours(3));
      await local.clock.advance(days(1));
    }

    const runTimes = dates.map((date) => `${date} ${date === '2026-03-29' ? '03:00' : '02:30'}`);
    expect(local.events(report).map(({ data }) => data)).toEqual(runTimes);
    const late = local
      .telemetry('job-submitted')
      .filter(({ at }, day) => format(at) !== runTimes[day]);
    expect(late.map(({ at }) => at)).toEqual(
      outages.map((date) => Date.parse(`2026-${date}T03:00Z`)),
    );
    expect(local.telemetry('scheduled-runs-skipped')).toEqual([]);
  },
  minutes(2),
);
