import { expect, it, onTestFinished } from 'vitest';
import { seconds } from '../../../../lib/index.ts';
import { startLocalSource } from '../../../support/local-source.ts';
import { defineIndexing, toUpdate } from '../../cli/indexing.config.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

it('shows which job has superseded a job, and resets the version of its key', async () => {
  const { index, world } = defineIndexing();
  const { local, dev } = startLocalSource({ jobs: [index] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  for (const version of [9000, 41]) await local.jobs.submit(index, toUpdate(version));
  await local.clock.advance(seconds(1));
  const url = await serve(dev);
  const page = await openTab();
  const main = page.getByRole('main');
  const dialog = page.getByRole('dialog');

  await page.goto(`${url}jobs`);
  await main.getByText('Superseded by p7:9000 (version 9000)').waitFor();
  await main.getByRole('link', { name: 'p7:41' }).click();
  await main.getByText("A superseded job doesn't keep its input.").waitFor();
  expect(await main.innerText()).not.toMatch(/cancel|retry|null/i);

  await main.getByRole('link', { name: 'p7:9000' }).first().click();
  await main.getByText('waits for the end of its quiet time').waitFor();
  await page.goBack();
  await main.getByText('The job was superseded by').waitFor();
  await main.getByRole('button', { name: 'Reset the version…' }).click();
  await dialog.getByText('an old update that arrives late could run too').waitFor();
  await dialog.locator('[type=submit][aria-disabled=false]').click();
  await main.getByText('its debounce key remembers no version').waitFor();

  await local.jobs.submit(index, toUpdate(42));
  await local.runUntilIdle();
  expect(world.indexed).toEqual(['p7:42']);
});
