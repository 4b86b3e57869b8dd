import type { Page } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createShopPlayground } from '../../demo/shop/playground.ts';
import { PlaygroundSession } from '../../lib/console/playground/session.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

async function openShop(address = ''): Promise<Page> {
  const session = new PlaygroundSession(createShopPlayground);
  onTestFinished(() => session[Symbol.asyncDispose]());
  const url = await serve(session);
  const page = await openTab();
  await page.goto(url + address);
  return page;
}

async function choose(page: Page, menu: string, choice: string): Promise<void> {
  await page.getByRole('button', { name: menu }).click();
  await page.getByRole('dialog').getByRole('button', { name: choice }).click();
}

/** Presses the button of a step, and waits while the clock runs. */
async function runStep(page: Page, button: string): Promise<void> {
  const tutorial = page.getByRole('region', { name: 'Tutorial' });
  await tutorial.getByRole('button', { name: button }).click();
  await tutorial.getByRole('button', { name: button }).waitFor({ state: 'detached' });
}

describe('the tutorials', () => {
  it('show the refused write of a zombie worker', async () => {
    const page = await openShop();

    for (const button of [
      'Submit an invoice job',
      'Freeze the worker',
      'Fast-forward',
      'Resume the worker',
    ])
      await runStep(page, button);

    await page.getByRole('button', { name: 'Attempt 1 worker stopped' }).waitFor();
    await page.getByRole('button', { name: 'Attempt 2 succeeded' }).waitFor();
    await page.getByRole('row', { name: /^Write refused/ }).waitFor();
    await page.getByRole('button', { name: 'Next: The poison message' }).click();
    await page.getByText('Four payments arrive').waitFor();
  });

  it('show a parked group with its messages in order, and release it', async () => {
    const page = await openShop();
    await choose(page, 'Tutorials', 'The poison message');

    await runStep(page, 'Send the payments');
    await page.getByText('"payment-3"').waitFor();
    expect((await page.getByRole('main').textContent())?.match(/"payment-\d"/g)).toEqual([
      '"payment-1"',
      '"payment-2"',
      '"payment-3"',
    ]);
    for (const button of ['Deploy the fix', 'Release Lisbon']) await runStep(page, button);

    await page.getByText('No group is parked.').waitFor();
  });

  it('show the row of a projection that has missed an event', async () => {
    const page = await openShop();
    await choose(page, 'Tutorials', 'The lost event');

    await runStep(page, 'Lose an event');
    await page.getByText('An event of invoice-1 was lost').first().waitFor();
    await runStep(page, 'Deploy the fix and retry');

    await page.getByRole('row', { name: 'Lisbon total 1 1250' }).waitFor();
  });

  it('show an order that waits, and can be followed with the keyboard', async () => {
    const page = await openShop();
    await choose(page, 'Tutorials', 'The order that waits');

    await page.getByRole('button', { name: 'Submit an order job' }).press('Enter');
    await page.getByText('It waits for the notification approval').waitFor();
    await page
      .getByRole('button', { name: 'Send the approval' })
      .and(page.locator(':focus'))
      .waitFor();
    await page.keyboard.press('Enter');

    await page.getByRole('button', { name: 'Explore on your own' }).waitFor();
    await page.getByRole('button', { name: /^ship step/ }).waitFor();
  });
});

describe('the playground', () => {
  it('freezes a worker, and replaces it when the clock has passed its timeout', async () => {
    const page = await openShop('workers');
    await page.getByRole('button', { name: 'Freeze commands-invoice 1' }).click();
    await page.getByText('Will freeze').waitFor();
    await choose(page, 'Samples', 'Submit 12 invoices');
    await page.getByText('invoice-112 was submitted').first().waitFor();

    await page.getByRole('button', { name: '+1 min' }).click();

    await page
      .getByRole('row', { name: /^commands-invoice 1 Frozen, replaced invoice-/ })
      .waitFor();
  });

  it('sends a message to a queue, and draws it in the lane of its group', async () => {
    const page = await openShop('queue?name=refunds');
    await page.getByRole('button', { name: 'Send a message' }).click();
    await page.getByLabel('Message group').fill('Quito');

    await page.getByLabel('Body').fill('{"id":');
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByText('the body must be JSON').waitFor();
    await page.getByLabel('Body').fill('{"id":"refund-1"}');
    await page.getByRole('button', { name: 'Send', exact: true }).click();

    await page.getByRole('row', { name: /^Quito.*refund-1/ }).waitFor();
  });
});
