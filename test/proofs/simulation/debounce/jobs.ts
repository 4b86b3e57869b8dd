import * as v from 'valibot';
import { assertNever } from '../../../../lib/core/assert-never.ts';
import {
  type Attempt,
  days,
  defineJob,
  type Job,
  minutes,
  permanent,
  seconds,
} from '../../../../lib/index.ts';
import { appTable } from '../scenario/app-table.ts';

export const quiet = seconds(10);
export const maxWait = seconds(30);

/** An update's input selects one of these for {@link indexProduct}. */
const behaviours = ['complete', 'steps', 'sleep', 'throw', 'fail'] as const;

const input = v.object({
  product: v.string(),
  version: v.number(),
  behaviour: v.picklist(behaviours),
  padding: v.optional(v.string()),
});

export type Update = v.InferOutput<typeof input>;

export type JobName = 'versioned' | 'unversioned' | 'shared' | 'limited' | 'held' | 'undebounced';

export const jobs = defineJobs({});

/** These take their place in some runs. */
export const expiringJobs = defineJobs({ retention: days(1) });

/** All run the same code. The job `undebounced` shares the group of `shared` and the limit of `limited`. */
function defineJobs(options: { retention?: typeof quiet }): Readonly<Record<JobName, Job>> {
  const key = ({ product }: Update) => product;
  const debounce = { key, version: ({ version }: Update) => version, quiet, maxWait };
  const group = { name: 'shop', key: () => 'shop' };
  const limit = { name: 'search', concurrency: 2, rate: { count: 3, per: minutes(1) } };
  const common = (name: JobName) => ({
    ...options,
    name,
    input,
    uses: [appTable] as const,
    retry: { maxAttempts: 2 },
    run: (job: Attempt<Update, typeof appTable>) => indexProduct(name, job),
  });
  return {
    versioned: defineJob({ ...common('versioned'), debounce }),
    unversioned: defineJob({ ...common('unversioned'), debounce: { key, quiet, maxWait } }),
    shared: defineJob({ ...common('shared'), debounce, group }),
    limited: defineJob({ ...common('limited'), debounce, limit }),
    held: defineJob({ ...common('held'), debounce, group: { key, onFailure: 'block' } }),
    undebounced: defineJob({ ...common('undebounced'), group, limit }),
  };
}

/** The key of the row in which a job saves the version that it has indexed. */
export const indexKey = (name: JobName, product: string) => ({ pk: `index#${name}`, sk: product });

/** Saves the version without any condition, so only lanekeeper keeps an old version from replacing a new one. */
async function indexProduct(name: JobName, job: Attempt<Update, typeof appTable>) {
  await behave(job);
  const { product, version } = job.input;
  return job.complete({
    writes: [{ update: appTable, key: indexKey(name, product), set: { version } }],
  });
}

async function behave(job: Attempt<Update, typeof appTable>): Promise<void> {
  const { generation, input } = job;
  switch (input.behaviour) {
    case 'complete':
      return;
    case 'steps':
      await job.step('fetch', () => generation);
      await job.sleep('pause', seconds(5));
      await job.step('render', () => generation);
      return;
    case 'sleep':
      await job.sleep('pause', minutes(2));
      return;
    case 'throw':
      if (generation === 1) throw new Error('the first attempt throws');
      return;
    case 'fail':
      if (generation === 1) throw permanent('requested', 'the first attempt fails the job');
      return;
    default:
      return assertNever(input.behaviour);
  }
}
