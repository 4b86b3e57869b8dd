import * as v from 'valibot';
import {
  type Attempt,
  type Duration,
  days,
  defineJob,
  hours,
  type Job,
  minutes,
  permanent,
} from '../../../lib/index.ts';
import { Stage } from './stage.ts';

const input = v.object({
  group: v.optional(v.string(), 'g'),
  version: v.optional(v.number(), 0),
  /** What the job's first attempt does. Later attempts succeed. */
  first: v.optional(v.picklist(['fail', 'sleep', 'retry'])),
});

type Input = v.InferInput<typeof input>;

type Limit = { concurrency: number; rate?: { count: number; per: Duration } };

function defineKind(
  name: string,
  semaphores: { group?: (input: { group: string }) => string; limit?: Limit },
) {
  return defineJob({ name, input, retention: days(30), ...semaphores, run });
}

async function run(job: Attempt<v.InferOutput<typeof input>>) {
  const action = job.generation === 1 ? job.input.first : undefined;
  if (job.input.first === 'sleep') await job.sleep('pause', hours(5));
  if (action === 'fail') throw permanent('planned', 'the first attempt fails');
  return action === 'retry' ? job.retryLater({ after: hours(5) }) : undefined;
}

const group = (job: { group: string }) => job.group;
const limit = { concurrency: 1 };

export const plain = defineKind('plain', {});
export const grouped = defineKind('grouped', { group });
export const limited = defineKind('limited', { limit });
export const groupedAndLimited = defineKind('both', { group, limit });
export const rated = defineKind('rated', {
  limit: { concurrency: 100, rate: { count: 1, per: hours(1) } },
});
export const debounced = defineJob({
  name: 'debounced',
  input,
  debounce: { key: group, version: (job) => job.version, quiet: minutes(1), maxWait: hours(1) },
  run,
});

/** Its children have the keys `c0`, `c1` and so on. */
export const parent = defineJob({
  name: 'parent',
  input: v.object({ count: v.number(), child: v.optional(input, {}) }),
  retention: days(30),
  uses: [plain],
  async run(job) {
    const { count, child } = job.input;
    const requests = Array.from({ length: count }, (_, i) => ({ key: `c${i}`, input: child }));
    const { succeeded } = await job.all('children', plain, requests);
    return { succeeded };
  },
});

/** Returns a test that gets a stage and shortcuts for one kind of job. It fails if a planned race doesn't happen. */
export function race(kind: typeof plain, test: (tools: Tools) => Promise<void>) {
  return async () => {
    const kinds: readonly Job[] = [
      plain,
      grouped,
      limited,
      groupedAndLimited,
      rated,
      debounced,
      parent,
    ];
    const stage = new Stage(...kinds);
    await test(createTools(stage, kind));
    if (stage.store.hasUnusedPlan) throw new Error('the planned race did not happen');
  };
}

type Tools = ReturnType<typeof createTools>;

function createTools(stage: Stage, kind: typeof plain) {
  return {
    stage,
    store: stage.store,
    submit: (key: string, input: Input = {}) => stage.client().submit(kind, { key, input }),
    /** The jobs join the waiting list in one transaction, even if their group or limit is idle. */
    submitTogether: (...keys: readonly string[]) =>
      stage.client().submitMany(
        kind,
        keys.map((key) => ({ key, input: {} })),
      ),
    /** A cancel ends a job, and leaves it to the relay to pass its slots on. */
    cancel: (key: string) => stage.client().cancel(kind, key),
    retry: (key: string) => stage.client().retry(kind, key),
  };
}
