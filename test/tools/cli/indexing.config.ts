// A debounced job for the tests of the command line and the console.

import * as z from 'zod';
import { fatal } from '../../../lib/core/failures/failure.ts';
import { defineConfig, defineJob, minutes, seconds } from '../../../lib/index.ts';

/** The job fails while `world.isBroken` is set. `world.indexed` lists the job keys of its successful runs. */
export function defineIndexing() {
  const world = { isBroken: false, indexed: [] as string[] };
  const index = defineJob({
    name: 'index',
    input: z.object({ id: z.string(), version: z.number() }),
    debounce: {
      key: ({ id }) => id,
      version: ({ version }) => version,
      quiet: seconds(30),
      maxWait: minutes(5),
    },
    async run({ key }) {
      if (world.isBroken) throw fatal('broken', 'the search service has refused the product');
      world.indexed.push(key);
    },
  });
  return { index, world };
}

/** Returns the request for an update of the product `p7`, whose job key is for example `p7:40`. */
export const toUpdate = (version: number) => ({
  key: `p7:${version}`,
  input: { id: 'p7', version },
});

export default defineConfig({ jobs: [defineIndexing().index] });
