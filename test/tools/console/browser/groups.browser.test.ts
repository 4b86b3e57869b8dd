// The pages of groups, limits and failing messages, and how they and the overview show a pause.

import { defineJob, defineQueue, hours, minutes, seconds, transient } from 'lanekeeper';
import * as v from 'valibot';
import { expect, it, onTestFinished } from 'vitest';
import { startLocalSource } from '../../../support/local-source.ts';
import { plantGroup } from '../../operations/plant.ts';
import { post, serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

const call = defineJob({
  name: 'call',
  input: v.string(),
  group: (id) => id,
  limit: { name: 'partner', key: () => 'acme', rate: { count: 1, per: minutes(10) } },
  async run() {},
});

const mails = defineQueue({
  name: 'mails',
  fifo: false,
  schema: v.string(),
  handle: () => Promise.reject(transient('busy', 'try later', { retryAfter: hours(1) })),
});

async function start() {
  const { local, dev } = startLocalSource({ jobs: [call], queues: [mails] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  const settle = () => local.clock.advance(seconds(1));
  return { local, settle, url: await serve(dev), page: await openTab() };
}

it('pages and filters the groups, and leads from a long group to its other jobs', async () => {
  const { local, url, page } = await start();
  for (let i = 10; i < 25; i++)
    await plantGroup(local.backend, {
      name: 'call',
      count: 30,
      group: { name: 'call', key: `g${i}` },
    });
  await page.goto(`${url}groups`);

  await page.getByRole('link', { name: 'Next page' }).click();
  await page.getByRole('link', { name: 'First page' }).waitFor();
  await page.getByLabel('Group', { exact: true }).fill('g24');
  await page.getByRole('button', { name: 'Filter' }).click();
  await expect.poll(() => page.locator('tbody tr').count()).toBe(1);
  await page.getByRole('link', { name: 'g24', exact: true }).click();

  const others = page.getByRole('link', { name: 'Find the others' });
  expect(await others.getAttribute('href')).toMatch(/jobs\?group=g24$/);
});

it('blames the rate for a wait, and then the pause, which the overview mentions too', async () => {
  const { local, settle, url, page } = await start();
  for (const key of ['a', 'b', 'c']) await local.jobs.submit(call, { key, input: key });
  await settle();
  await page.goto(`${url}limits`);

  await page.getByText('the rate allows no further start').waitFor();
  await page.getByRole('link', { name: 'acme' }).click();
  await page.getByText('Waits for its turn under the rate limit').waitFor();
  await post(url, 'actions/queue/pause', { queue: 'call' });
  await page.getByText('The queue call is paused').waitFor();
  await page.goto(url);
  await page.getByText('The queue call is paused').waitFor();
});

it('shows no group for a message of a standard queue, and skips it', async () => {
  const { local, settle, url, page } = await start();
  await local.queue(mails).send('');
  await settle();
  await page.goto(`${url}groups`);

  await page.getByRole('cell', { name: /^No group/ }).waitFor();
  await page.getByRole('link', { name: 'Why it fails' }).click();
  await page.getByText('The message has been failing').waitFor();
  await page.getByRole('button', { name: 'Skip…' }).click();
  await page.locator('dialog [type=submit][aria-disabled=false]').click();
  await page.getByRole('region', { name: 'Result' }).getByText('dead letter now').waitFor();
  await settle();

  expect(local.queue(mails).deadLetters()).toMatchObject([{ code: 'skipped' }]);
});
