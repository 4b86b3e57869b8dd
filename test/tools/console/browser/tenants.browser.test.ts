import { expect, it, onTestFinished } from 'vitest';
import { minutes, seconds } from '../../../../lib/index.ts';
import { startLocalSource } from '../../../support/local-source.ts';
import { defineIndexing } from '../../cli/indexing.config.ts';
import { backup } from '../../cli/schedules.config.ts';
import { jobs, sync } from '../../cli/tenants.config.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

it("leads from a job to its tenant, and cancels and erases only that tenant's jobs", async () => {
  const shop = '<b>Ada</b> & "Co"?x=1#%20+';
  const { local, dev } = startLocalSource({ jobs });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  await local.jobs.submit(sync, { key: 'own', input: { shop, fails: true } });
  await local.jobs.submit(sync, { key: 'foreign', input: { shop: 'bob', fails: true } });
  await local.clock.advance(seconds(1));
  const url = await serve(dev);
  const page = await openTab();
  const main = page.getByRole('main');
  const dialog = page.getByRole('dialog');

  await page.goto(`${url}jobs`);
  await main.getByRole('link', { name: 'own' }).click();
  await main.getByRole('link', { name: shop }).click();
  await main.getByRole('link', { name: '1 job' }).click();
  await main.getByRole('button', { name: 'Cancel all…' }).click();
  await dialog.getByRole('button', { name: 'Cancel 1 job' }).click();
  await page.getByText('Cancelled 1 of 1 job').waitFor();

  await page.getByRole('link', { name: 'Tenants' }).click();
  await main.getByRole('button', { name: 'Open' }).waitFor();
  await main.getByLabel('Tenant').fill(shop);
  await main.getByRole('button', { name: 'Open' }).click();
  await main.getByRole('button', { name: 'Erase…' }).click();
  await dialog.getByText("An erasure can't be undone").waitFor();
  await dialog.getByRole('button', { name: 'Erase the tenant' }).click();
  await page.getByText('Submitted the action').waitFor();
  await local.clock.advance(minutes(5));
  await page.reload();
  await main.getByText("What an erasure doesn't reach").waitFor();

  expect((await local.jobs.getTenant(shop)).status).toBe('erasing');
  expect((await local.jobs.get(sync, 'foreign'))?.status).toBe('failed');
});

it("pages through a tenant's schedules, and removes one and then the others", async () => {
  const key = '<b>Ada</b> & "Co"?x=1#%20+';
  const { local, dev, source } = startLocalSource({ jobs: [backup] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  const save = (key: string, shop: string) =>
    local.jobs.schedule(backup, { key, cron: '30 2 * * *', input: { shop, note: 'secret' } });
  for (let i = 0; i < 26; i++) await save(`ada-${i}`, 'ada');
  await local.clock.advance(seconds(1));
  await save(key, 'ada');
  await save('foreign', 'bob');
  const url = await serve({ ...dev, getSource: () => ({ ...source, kind: 'deployment' }) });
  const page = await openTab();
  const main = page.getByRole('main');
  const dialog = page.getByRole('dialog');

  await page.goto(`${url}tenant?tenant=ada`);
  await main.getByRole('link', { name: '27 schedules' }).click();
  await main.getByRole('link', { name: 'Next page' }).click();
  await main.getByRole('link', { name: key }).waitFor();
  await main.getByRole('link', { name: key }).click();
  await main.getByRole('button', { name: 'Show input' }).click();
  await main.getByText('secret').waitFor();
  await page.goBack();
  await main.getByRole('row', { name: key }).getByRole('button', { name: 'Remove…' }).click();
  await dialog.getByText('permanently deletes the schedule').waitFor();
  await dialog.getByRole('button', { name: 'Remove', exact: true }).click();
  await page.getByText('Removed the schedule').waitFor();
  expect(await local.jobs.getSchedule(backup, key)).toBeUndefined();

  await main.getByLabel('Job name').selectOption('backup');
  await main.getByRole('button', { name: 'Remove all dynamic schedules…' }).click();
  await dialog.getByLabel('to confirm').fill('26');
  await dialog.getByRole('button', { name: 'Remove 26 schedules' }).click();
  await page.getByText('Removed 26 of 26 schedules').waitFor();

  expect(await Array.fromAsync(local.jobs.listSchedules(backup))).toMatchObject([
    { key: 'foreign' },
  ]);
});

it('offers nothing about tenants in a project without them', async () => {
  const { local, dev } = startLocalSource({ jobs: [defineIndexing().index] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  const url = await serve(dev);
  const page = await openTab();

  await page.goto(`${url}jobs`);
  await page.getByText('No job matches').waitFor();

  expect(await page.locator('body').innerText()).not.toMatch(/tenant/i);
});
