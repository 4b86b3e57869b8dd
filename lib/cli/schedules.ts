import type { Instant } from '../core/time.ts';
import { listSchedules, type ScheduleView } from '../operations/schedules.ts';
import { defineCommand } from './command.ts';
import { connect, deploymentOptions } from './deployment.ts';
import { formatTable, formatTime } from './format.ts';

export const schedulesList = defineCommand({
  options: deploymentOptions,
  notes: 'A tick is one time at which a schedule is due. All times are in UTC.',
  async run(shell, options) {
    const { source, printList } = await connect(shell, options);
    const schedules = await listSchedules(source);
    printList(schedules, formatSchedules(schedules, source.backend.clock.now()));
    return 'succeeded';
  },
});

export function formatSchedules(
  schedules: readonly ScheduleView[],
  now: Instant,
): readonly string[] {
  if (schedules.length === 0) return ['no schedules found'];
  const rows = schedules.map(
    ({ id, cron, timeZone, lastTick, lastJob, nextTick, skippedTicks }) => ({
      schedule: id,
      cron,
      'time zone': timeZone,
      'last tick': lastTick === undefined ? 'none' : formatTime(lastTick, now),
      'last job': lastJob?.status,
      'next tick': formatTime(nextTick, now),
      skipped: skippedTicks,
    }),
  );
  const warnings = schedules
    .filter(({ state }) => state === 'overdue')
    .map(({ id }) => `${id} is overdue. Check the log of the function for schedules`);
  return [...formatTable(rows), ...warnings];
}
