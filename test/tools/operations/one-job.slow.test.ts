// The search, the list of a job's children, and the erasure, through the console's API.

import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, minutes, permanent } from '../../../lib/index.ts';
import { createEngine } from '../../../lib/jobs/engine/create-engine.ts';
import { noteJobName } from '../../../lib/jobs/outbox/undeployed-jobs.ts';
import { createApi } from '../../../lib/tools/console/routes.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { startOrders } from './orders.ts';
import { payout, startProject, toWords } from './project.ts';

function connect(source: Source) {
  const api = createApi({ getSource: () => source, canWrite: true });
  return {
    async get(path: string, query: Record<string, string> = {}) {
      const response = await api.request(`/${path}?${new URLSearchParams(query)}`);
      const { data, error } = JSON.parse(await response.text());
      return data ?? error;
    },
    async post(path: string, body: object) {
      const response = await api.request(`/${path}`, {
        method: 'POST',
        body: JSON.stringify(body),
      });
      return JSON.parse(await response.text());
    },
  };
}

describe('the search', () => {
  it('finds both jobs whose keys differ by a space, and tells them apart', async () => {
    const { source, submit } = startProject();
    for (const key of ['order 7', 'order 7 ']) await submit(key);

    const { items } = await connect(source).get('search', { text: 'order 7 ' });

    expect(items).toMatchObject([{ title: ['payout “order 7 ”'] }, { title: ['payout order 7'] }]);
  });

  it('shows the blocked messages of a group whose jobs have all succeeded', async () => {
    const { local, source, updates } = await startOrders();
    await local.queue(updates).send('shipped', { group: 'order-1' });
    await local.clock.advance(minutes(10));

    const { items } = await connect(source).get('search', { text: 'order-1' });

    expect(items).toMatchObject([
      { title: ['Group order-1 of updates is blocked'] },
      { title: ['Group order-1 of mailer is blocked'] },
      { to: { kind: 'group', name: 'order', key: 'order-1' } },
    ]);
  });

  it("shows a job together with the consumer that fails on the job's event", async () => {
    const { source } = await startOrders();

    const { items } = await connect(source).get('search', { text: 'paid-1' });

    expect(items).toMatchObject([
      { to: { kind: 'group', name: 'mailer', key: 'order-1' } },
      { kind: 'job', key: 'paid-1' },
    ]);
  });
});

it.each([
  ['one of two definitions', ['transfer']],
  ['the last definition', []],
])('finds an unfinished job after %s was removed', async (_, kept: string[]) => {
  const { source, submit } = startProject();
  const id = await submit('a', 'sleep');
  // A deployment's timer does this every minute, but the simulation skips the timer while no job is due.
  await noteJobName(createEngine(source.backend), 'payout');
  const jobs = source.catalog.jobs.filter(({ name }) => kept.includes(name));
  const { get } = connect({ ...source, catalog: { ...source.catalog, jobs } });

  const [{ items }, { alerts }] = [await get('search', { text: 'a' }), await get('overview')];

  expect(items).toMatchObject([{ to: { id } }]);
  expect(toWords(items[0].detail)).toContain("Your config doesn't define the job payout");
  expect(alerts).toMatchObject([{ kind: 'removed', name: 'payout' }]);
});

it('lists each child of a job once and in order, across its steps and by outcome', async () => {
  const part = defineJob({
    name: 'part',
    input: v.number(),
    async run({ input }) {
      if (input % 2 === 1) throw permanent('odd', 'it is odd');
    },
  });
  const keys = Array.from({ length: 60 }, (_, i) => String(i));
  const requests = keys.map((key) => ({ key, input: Number(key) }));
  const whole = defineJob({
    name: 'whole',
    input: v.null(),
    uses: [part],
    async run(job) {
      await job.all('first', part, requests.slice(0, 43)).catch(() => {});
      await job.all('second', part, requests.slice(43)).catch(() => {});
    },
  });
  const { local, source } = startProject({ jobs: [whole, part] });
  const { id } = await local.jobs.submit(whole, { key: 'a', input: null });
  await local.runUntilIdle();
  const { get } = connect(source);
  async function list(filters: Record<string, string>): Promise<string[]> {
    const { items, next } = await get('job/children', { id, ...filters });
    const rest = next ? await list({ ...filters, after: next }) : [];
    return [...items.map(({ key }: { key: string }) => key), ...rest];
  }

  expect(await list({})).toEqual(keys);
  expect(await list({ step: 'second' })).toEqual(keys.slice(43));
  expect(await list({ outcome: 'failed or cancelled' })).toEqual(keys.filter((_, i) => i % 2));
  expect(await get('job/children', { id, step: 'third' })).toMatchObject({ code: 'name-unknown' });
});

describe('an erasure', () => {
  it('changes nothing if the page shows a state that is over', async () => {
    const { local, source, submit, see, settle } = startProject();
    const job = await submit('a', 'fail');
    const { generation, status } = await see('a');
    await local.jobs.cancel(payout, 'a');
    await settle();
    const request = { job, seen: { generation, status }, reason: 'asked' };
    const { post } = connect(source);

    expect(await post('previews/job/erase', request)).toMatchObject({ isPossible: false });
    expect(await post('actions/job/erase', request)).toMatchObject({
      error: { code: 'job-changed', isCertain: true },
    });
    expect(await see('a')).toMatchObject({ isErased: false });
  });

  it('says what is left if S3 fails halfway', async () => {
    const { source, submit } = startProject();
    const job = await submit('a');
    const bucket = Object.create(source.backend.bucket, {
      list: {
        value() {
          throw new Error('S3 is down');
        },
      },
    });
    const { post } = connect({ ...source, backend: { ...source.backend, bucket } });

    const { kind, message } = await post('actions/job/erase', { job, reason: 'asked' });

    expect(kind).toBe('refused');
    expect(toWords(message)).toMatch(/row is erased.*erase the job again.*S3 is down/);
  });
});
