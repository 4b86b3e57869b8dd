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
