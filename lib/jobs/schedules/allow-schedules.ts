import { checkSettingNames } from '../../core/setting-names.ts';
import type { DynamicScheduleSettings, DynamicSchedules } from '../definition/schedule-settings.ts';
import { checkRules, needsOverlap, scheduleFailure } from './check-schedule.ts';
import { scheduleManager } from './manage-schedules.ts';
import { defaultCatchUp } from './schedule.ts';

/**
 * Creates the value of a job's setting `dynamicSchedules`, which lets your code create schedules for the job at run time.
 * The settings apply to all those schedules, so a deployment that changes them also changes the existing schedules.
 *
 * @throws Failure `schedule-invalid` or `setting-unknown` if a setting is wrong
 * @example
 * export const report = defineJob({
 *   name: 'report',
 *   input: z.object({ shop: z.string() }),
 *   dynamicSchedules: allowSchedules({ overlap: 'queue', catchUp: hours(6) }),
 *   async run(job) {
 *     const until = job.scheduledAt ?? job.submittedAt;
 *     return { shop: job.input.shop, until: until.toISOString() };
 *   },
 * });
 */
export function allowSchedules(settings: DynamicScheduleSettings): DynamicSchedules {
  const subject = 'allowSchedules';
  checkSettingNames(subject, settings ?? {}, { overlap: true, catchUp: true });
  if (settings?.overlap === undefined) throw scheduleFailure(subject, needsOverlap);
  const { overlap, catchUp = defaultCatchUp } = settings;
  checkRules(subject, { overlap, catchUp });
  return Object.freeze({ overlap, catchUp, '~manager': scheduleManager });
}
