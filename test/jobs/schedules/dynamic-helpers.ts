import * as v from 'valibot';
import {
  allowSchedules,
  type DynamicScheduleSettings,
  defineJob,
  minutes,
} from '../../../lib/index.ts';
import type { LocalEnvironment } from '../../../lib/local/index.ts';

export const input = v.object({
  shop: v.string(),
  text: v.optional(v.string()),
  minutes: v.optional(v.number()),
});

type Input = v.InferOutput<typeof input>;

interface MoreSettings {
  readonly tenant?: (input: Input) => string;
  readonly group?: (input: Input) => string;
}

export const byShop = ({ shop }: Input): string => shop;

/** Defines a job that records each run as its shop, day and time, such as `ada 01T02:30`. The clock starts on day 01. */
export function defineReport(
  rules: Partial<DynamicScheduleSettings> = {},
  more: MoreSettings = {},
) {
  const runs: string[] = [];
  const report = defineJob({
    name: 'report',
    input,
    dynamicSchedules: allowSchedules({ overlap: 'skip', ...rules }),
    ...more,
    async run(job) {
      const time = job.scheduledAt?.toISOString().slice(8, 16);
      await job.step('note', async () => void runs.push(`${job.input.shop} ${time}`));
      if (job.input.minutes) await job.sleep('work', minutes(job.input.minutes));
    },
  });
  return { report, runs };
}

/** A request whose key is its shop. */
export const request = (shop: string, cron: string, more: Partial<Input> = {}) => ({
  key: shop,
  cron,
  input: { shop, ...more },
});

export const listSkips = (local: LocalEnvironment): readonly string[] =>
  local
    .telemetry('scheduled-runs-skipped')
    .map(({ schedule, count, reason }) => `${schedule} ${count} ${reason}`);
