// The jobs of the scenario `schedules`.

import * as v from 'valibot';
import { type Attempt, allowSchedules, defineJob, minutes } from '../../../../lib/index.ts';

const input = v.object({
  tenant: v.string(),
  /** Each save has its own revision, so a run shows which save it comes from. */
  revision: v.number(),
  sleepMinutes: v.number(),
});

type Input = v.InferOutput<typeof input>;

const common = { input, tenant: ({ tenant }: Input) => tenant, run: work };

/** The jobs that have schedules. */
export const scheduled = {
  report: defineJob({
    ...common,
    name: 'report',
    dynamicSchedules: allowSchedules({ overlap: 'queue', catchUp: minutes(20) }),
  }),
  sync: defineJob({
    ...common,
    name: 'sync',
    dynamicSchedules: allowSchedules({ overlap: 'skip', catchUp: minutes(30) }),
  }),
};

const changeSchema = v.object({
  job: v.picklist(['report', 'sync']),
  key: v.string(),
  /** A change without settings removes the schedule. */
  settings: v.optional(v.object({ cron: v.string(), timeZone: v.string(), input })),
});

export type Change = v.InferOutput<typeof changeSchema>;

/** Changes schedules in `writes`, either in a step or as it ends. */
export const editor = defineJob({
  name: 'editor',
  input: v.object({ changes: v.array(changeSchema), isStep: v.boolean() }),
  uses: [scheduled.report, scheduled.sync],
  async run(job) {
    const writes = job.input.changes.map(({ job: name, key, settings }) =>
      settings
        ? { schedule: scheduled[name], key, ...settings }
        : { unschedule: scheduled[name], key },
    );
    if (job.input.isStep) await job.commit('edit', writes);
    return job.complete({ writes: job.input.isStep ? [] : writes });
  },
});

async function work(job: Attempt<Input>): Promise<void> {
  if (job.input.sleepMinutes > 0) await job.sleep('work', minutes(job.input.sleepMinutes));
}
