import { defineJob } from 'lanekeeper';
import * as v from 'valibot';
import { it, onTestFinished } from 'vitest';
import { startLocalSource } from '../../../support/local-source.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

const thumbnail = defineJob({ name: 'thumbnail', input: v.number(), async run() {} });
const render = defineJob({
  name: 'render',
  input: v.null(),
  uses: [thumbnail],
  async run(job) {
    await job.all('sizes', thumbnail, [{ input: 64 }, { input: 256 }]);
  },
});

it('leads from a parent to a child that has succeeded', async () => {
  const { local, dev } = startLocalSource({ jobs: [render, thumbnail] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  const { id } = await local.jobs.submit(render, { key: 'chair', input: null });
  await local.runUntilIdle();
  const page = await openTab();
  await page.goto(`${await serve(dev)}job?id=${id}`);

  await page.getByRole('link', { name: '#2 of render' }).click();

  await page.getByRole('heading', { name: '#2 of render' }).waitFor();
});

it('retries the children of a parent that has continued only if the operator includes them', async () => {
  const run = () => Promise.reject(new TypeError('a bug'));
  const purchase = defineJob({ name: 'purchase', input: v.null(), retry: { maxAttempts: 1 }, run });
  const order = defineJob({
    name: 'order',
    input: v.null(),
    uses: [purchase],
    run: (job) =>
      job.call('buy', purchase, { input: null }).catch(() => job.step('refund', () => {})),
  });
  const { local, dev } = startLocalSource({ jobs: [order, purchase] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  await local.jobs.submit(order, { key: 'o-1', input: null });
  await local.jobs.submit(purchase, { key: 'alone', input: null });
  await local.runUntilIdle();
  const url = await serve(dev);
  const page = await openTab();
  await page.goto(`${url}failures`);
  const dialog = page.getByRole('dialog');

  await page.getByRole('button', { name: 'Retry 2…' }).click();
  await dialog.getByText('This leaves out 1 child job').waitFor();
  await dialog.getByRole('button', { name: 'Retry 1 job' }).waitFor();
  await dialog.getByLabel('Include children').check();
  await dialog.getByRole('button', { name: 'Retry 2 jobs' }).click();

  await page.getByText('Retried 2 of 2 jobs.').waitFor();
});
