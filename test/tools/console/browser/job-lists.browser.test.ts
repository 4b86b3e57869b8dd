import { days, defineJob, permanent } from 'lanekeeper';
import * as v from 'valibot';
import { expect, it, onTestFinished } from 'vitest';
import { startLocalSource } from '../../../support/local-source.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

const invoice = defineJob({
  name: 'invoice',
  input: v.string(),
  retry: { maxAttempts: 1 },
  async run({ input }) {
    if (input === 'declined') throw permanent('card-declined', 'the card has expired');
    if (input !== 'fine') throw new TypeError(input);
  },
});

function start() {
  const { local, dev } = startLocalSource({ jobs: [invoice] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  let count = 0;
  return {
    local,
    async run(...inputs: readonly string[]) {
      for (const input of inputs)
        await local.jobs.submit(invoice, { key: `inv-${count++}`, input });
      await local.runUntilIdle();
    },
    async open(address: string) {
      const url = await serve(dev);
      const page = await openTab();
      await page.goto(url + address);
      return page;
    },
  };
}

it('the count of an expected failure leads to as many jobs, which are all that a retry takes', async () => {
  const { local, run, open } = start();
  await run('declined', 'declined', 'declined');
  await local.clock.advance(days(2));
  await run('declined', 'declined');
  const page = await open('failures');

  await page
    .getByRole('row', { name: /card-declined/ })
    .getByRole('link', { name: '2', exact: true })
    .click();
  await page.getByRole('button', { name: 'Retry all…' }).click();

  await page.getByRole('button', { name: 'Retry 2 jobs' }).waitFor();
  expect(await page.locator('main tbody tr').count()).toBe(2);
  expect(await page.getByRole('dialog').textContent()).toContain(
    '2 jobs have the message the card has expired',
  );
  expect(await page.getByLabel('Include children').count()).toBe(0);
});

it('the list and its cancellation both select by an error’s name, and each status has a tab', async () => {
  const { run, open } = start();
  await run('no total', 'declined', 'fine');
  const page = await open('jobs?error=TypeError');

  await page.getByRole('row', { name: /inv-0/ }).waitFor();
  await page.getByRole('button', { name: 'Cancel all…' }).click();
  await page.getByRole('button', { name: 'Cancel 1 job' }).click();
  await page.getByText('No job matches.').waitFor();
  await page.getByLabel('Error').fill('');
  await page.getByRole('button', { name: 'Filter' }).click();
  await page.getByRole('row', { name: /inv-2/ }).waitFor();
  await page.getByRole('link', { name: 'Cancelled', exact: true }).click();

  await page.getByRole('row', { name: /inv-2/ }).waitFor({ state: 'detached' });
  await page.getByRole('row', { name: /inv-0/ }).waitFor();
  expect(await page.getByRole('button', { name: 'Cancel all' }).count()).toBe(0);
});

it('the rarest of many errors is on the next page, with its id and its whole message', async () => {
  const { run, open } = start();
  const common = [...'bcdefghijklmnopqrstu'].map((letter) => `the ${letter}-field is missing`);
  const rare = `${'a very long message '.repeat(20)}\nwith a second line`;
  await run(...common, ...common, rare);
  const page = await open('failures');

  await page.getByRole('link', { name: 'Next page' }).click();

  const row = page.getByRole('row', { name: /a very long message/ });
  expect(await row.locator('code').textContent()).toMatch(/^TypeError\.\w{6}$/);
  expect(await row.locator('small').textContent()).toBe(rare);
});
