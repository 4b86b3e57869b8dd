// Two ways to index a product only once after a burst of updates.

import { defineJob, defineTable, minutes } from 'lanekeeper';
import * as v from 'valibot';

const update = v.object({ id: v.string(), version: v.number() });

/** Stands for the work that should happen only once. */
type Index = (version: number) => void;

const quiet = minutes(1);

export const contestants = { debounce: defineDebouncedJob, 'by hand': defineSleepingJob };

export type ContestantName = keyof typeof contestants;

/** `maxWait` is longer than the longest burst, because the job that debounces by hand has no such limit. */
function defineDebouncedJob(index: Index) {
  return defineJob({
    name: 'index',
    input: update,
    debounce: {
      key: ({ id }) => id,
      version: ({ version }) => version,
      quiet,
      maxWait: minutes(10),
    },
    run: async ({ input }) => index(input.version),
  });
}

/** Each job writes its key into the product's row and sleeps. It does the work only if its key is then still there. */
function defineSleepingJob(index: Index) {
  const item = v.object({ id: v.string(), key: v.string() });
  const lastUpdates = defineTable({ name: 'last-updates', item, partitionKey: 'id' });
  return defineJob({
    name: 'index',
    input: update,
    uses: [lastUpdates],
    async run(job) {
      const { id, version } = job.input;
      await job.commit('note', [{ put: lastUpdates, item: { id, key: job.key } }]);
      await job.sleep('quiet', quiet);
      const last = await job.step('look', () => job.tables.get(lastUpdates, { id }));
      if (last?.key === job.key) await job.step('index', () => index(version));
    },
  });
}
