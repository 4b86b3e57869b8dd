// A debounced job that records its runs, for the tests of debouncing.

import {
  type Attempt,
  type Config,
  type Debounced,
  type Duration,
  defineJob,
  type Job,
  minutes,
  seconds,
} from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import * as v from 'valibot';

export const product = v.object({
  id: v.string(),
  version: v.number(),
  text: v.optional(v.string()),
});

export type Product = v.InferOutput<typeof product>;

type IndexJob = Job<'index', Product, void> & Debounced;

export const debounce = {
  key: ({ id }: Product) => id,
  version: ({ version }: Product) => version,
  quiet: seconds(30),
  maxWait: minutes(5),
};

/** Returns the request for one update, whose job key is such as `p:7`. */
export const update = (version: number, id = 'p') => ({
  key: `${id}:${version}`,
  input: { id, version },
});

export const countTo = (last: number): number[] =>
  Array.from({ length: last }, (_, index) => index + 1);

interface Setup {
  /** Settings of the job that replace or add to its defaults. */
  readonly settings?: object;
  readonly work?: (job: Attempt<Product>, local: LocalEnvironment) => Promise<unknown>;
  /** Returns further settings for `startLocal`. */
  readonly configure?: (index: IndexJob) => Omit<Config, 'wrap'> & { runOn?: 'container' };
}

/** Starts an environment with the job `index`. `runs` lists its attempts, with the second at which each began. */
export async function startIndex({ settings, work, configure }: Setup = {}) {
  const runs: (Product & { readonly key: string; readonly second: number })[] = [];
  const index: IndexJob = defineJob({
    name: 'index',
    input: product,
    debounce,
    ...settings,
    async run(job) {
      runs.push({ ...job.input, key: job.key, second: (local.clock.now() - startedAt) / 1_000 });
      await work?.(job as unknown as Attempt<Product>, local);
    },
  });
  const { jobs = [], ...config } = configure?.(index) ?? {};
  const local: LocalEnvironment = await startLocal({ jobs: [index, ...jobs], ...config });
  const startedAt = local.clock.now();
  return {
    ...local,
    index,
    runs,
    listRunKeys: (): string[] => runs.map(({ key }) => key),
    get: (key: string) => local.jobs.get(index, key),
    /** Submits updates of one product, and lets `gap` pass after each. */
    async send(versions: readonly number[], gap: Duration = seconds(1), id = 'p'): Promise<void> {
      for (const version of versions) {
        await local.jobs.submit(index, update(version, id));
        await local.clock.advance(gap);
      }
    },
  };
}
