// The jobs of the scenario `tenants`. They put their tenant's id into everything that lanekeeper stores for them, so a
// search for that id finds whatever an erasure has missed.

import * as v from 'valibot';
import { assertNever } from '../../../../lib/core/assert-never.ts';
import {
  type Attempt,
  days,
  defineJob,
  hours,
  minutes,
  permanent,
  seconds,
} from '../../../../lib/index.ts';

export const tenants = ['shop-acme', 'shop-birch', 'shop-cedar'] as const;

export type Tenant = (typeof tenants)[number];

/** No run closes this tenant, so nothing may happen to its jobs. */
export const bystander: Tenant = 'shop-cedar';

/** A job's input selects one of these for {@link behave}. */
export const behaviours = ['complete', 'steps', 'sleep', 'wait', 'throw', 'fail'] as const;

const input = v.object({
  tenant: v.string(),
  behaviour: v.picklist(behaviours),
  /** The group of an order, or the version of a product. */
  number: v.number(),
  padding: v.optional(v.string()),
});

export type Input = v.InferOutput<typeof input>;

const common = { input, retry: { maxAttempts: 4 }, run: work };
const owned = { ...common, tenant: ({ tenant }: Input) => tenant };

export const toGroupKey = ({ tenant, number }: Pick<Input, 'tenant' | 'number'>): string =>
  `${tenant}/${number}`;

const plain = defineJob({
  ...owned,
  name: 'plain',
  notifications: { approval: v.string() },
  async run(job) {
    if (job.input.behaviour === 'wait') await job.waitFor('approval', { timeout: hours(1) });
    return work(job);
  },
});

/** An order whose key ends in `/2` must never run unless the one that ends in `/1` has succeeded. */
const order = defineJob({
  ...owned,
  name: 'order',
  group: { key: toGroupKey, onFailure: 'block' },
});

/** All tenants share its slots. Its retention is longer than a run, and gives some of its rows a time to live. */
const limited = defineJob({
  ...owned,
  name: 'limited',
  limit: { concurrency: 2, rate: { count: 6, per: minutes(1) } },
  retention: days(30),
});

/** All tenants use the same debounce key. */
const product = defineJob({
  ...owned,
  name: 'product',
  debounce: {
    key: () => 'p',
    version: ({ number }) => number,
    quiet: seconds(10),
    maxWait: seconds(30),
  },
});

/** It has no setting `tenant`, and inherits the tenant of a bundle. */
const part = defineJob({ ...common, name: 'part' });

const bundle = defineJob({
  ...owned,
  name: 'bundle',
  uses: [part, limited],
  async run(job) {
    const parts = [job.input, { ...job.input, behaviour: 'sleep' as const }];
    await job.all(
      'parts',
      part,
      parts.map((each) => ({ input: each })),
    );
    await job.call('last', limited, { input: { ...job.input, behaviour: 'throw' } });
  },
});

/** It belongs to no tenant, and starts jobs for all of them. */
const campaign = defineJob({
  name: 'campaign',
  input: v.object({}),
  uses: [plain, limited],
  retry: { maxAttempts: 20 },
  async run(job) {
    const inputs = tenants.map((tenant) => ({ tenant, behaviour: 'sleep' as const, number: 0 }));
    const requests = inputs.map((each) => ({ input: each }));
    await job.all('awaited', plain, requests, { allowFailures: true });
    await job.submit('independent', limited, requests);
  },
});

export const jobs = { plain, order, limited, product, part, bundle, campaign };

async function work(job: Attempt<Input>) {
  await behave(job);
  const { tenant, number } = job.input;
  // A job that owns no file can expire by its time to live, which an erasure has to override.
  if (number % 2 === 1) return job.complete({ output: { tenant } });
  const file = await job.writeFile('report.txt', tenant, { contentType: 'text/plain' });
  return job.complete({ file, output: { tenant } });
}

async function behave(job: Attempt<Input>): Promise<void> {
  const { tenant, behaviour } = job.input;
  switch (behaviour) {
    case 'complete':
      return;
    case 'steps':
      await job.step('large', () => tenant.repeat(4_000));
      await job.sleep('pause', seconds(5));
      await job.step('small', () => tenant);
      return;
    case 'sleep':
      await job.sleep('pause', minutes(2));
      return;
    case 'wait':
      await job.sleep('pause', minutes(30));
      return;
    case 'throw':
      if (job.generation > 1) return;
      await job.writeFile('orphan.txt', tenant, { contentType: 'text/plain' });
      throw new Error(`the first attempt for ${tenant} throws`);
    case 'fail':
      if (job.generation === 1) throw permanent('requested', `${tenant} was refused`);
      return;
    default:
      return assertNever(behaviour);
  }
}
