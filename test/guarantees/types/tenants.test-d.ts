import * as v from 'valibot';
import { describe, expectTypeOf, it } from 'vitest';
import {
  defineJob,
  type Instant,
  type JobClient,
  type JobView,
  minutes,
  type TenantActionOutput,
  tenantAction,
} from '../../../lib/index.ts';

declare const jobs: JobClient;

const input = v.object({ shop: v.pipe(v.number(), v.transform(String)), size: v.number() });
const sync = defineJob({ name: 'sync', input, tenant: ({ shop }) => shop, run: async () => 7 });
const send = defineJob({ name: 'send', input: v.null(), run: async () => 'sent' });
const index = defineJob({
  name: 'index',
  input,
  debounce: { key: ({ shop }) => shop, quiet: minutes(1), maxWait: minutes(5) },
  run: async () => 7,
});

describe('the setting tenant', () => {
  it('must return a string', () => {
    // @ts-expect-error `size` is a number.
    defineJob({ name: 'a', input, tenant: ({ size }) => size, async run() {} });
  });
});

describe('a list of several types of jobs', () => {
  it('has the outputs of all of them', async () => {
    const list = await jobs.list([sync, send], { tenant: 'acme' }).toArray();

    expectTypeOf(list).items.toEqualTypeOf<JobView<number | string>>();
  });

  it('can have a superseded job if one of the types is debounced', async () => {
    const list = await jobs.list([sync, index], { tenant: 'acme' }).toArray();

    expectTypeOf<'superseded'>().toExtend<(typeof list)[number]['status']>();
  });

  it('needs each type in uses', () => {
    defineJob({
      name: 'a',
      input,
      uses: [sync],
      async run(job) {
        job.jobs.list([sync], { tenant: 'acme' });
        // @ts-expect-error `send` is not in `uses`.
        job.jobs.list([sync, send], { tenant: 'acme' });
      },
    });
  });
});

describe("a job's view", () => {
  it('has its last failure while it is unfinished, and then the time of its end', async () => {
    const view = await jobs.wait(sync, 'a', { timeout: minutes(1) });

    if (!view.ended) expectTypeOf(view.lastFailure?.code).toEqualTypeOf<string | undefined>();
    else if (view.status !== 'erased') expectTypeOf(view.endedAt).toEqualTypeOf<Instant>();
  });
});

describe('tenantAction', () => {
  it('takes one of three actions', async () => {
    const view = await jobs.submit(tenantAction, {
      key: 'a',
      input: { tenant: 't', action: 'erase' },
    });
    // @ts-expect-error There is no such action.
    await jobs.submit(tenantAction, { key: 'a', input: { tenant: 't', action: 'delete' } });

    if (view.status === 'succeeded') expectTypeOf(view.output).toEqualTypeOf<TenantActionOutput>();
  });
});
