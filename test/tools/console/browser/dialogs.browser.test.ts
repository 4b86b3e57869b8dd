import { expect, it } from 'vitest';
import { createJobId } from '../../../../lib/core/stored/job-keys.ts';
import { serve, useBrowser } from './open-console.ts';
import { sceneAddresses, startScene } from './scene.ts';
import { serveUnreliably } from './unreliable-server.ts';

const openTab = useBrowser();

it('shows a slow action as busy, and keeps a later dialog open when its answer arrives', async () => {
  await using scene = await startScene();
  const server = await serveUnreliably(scene.writable);
  const page = await openTab();
  await page.goto(server.url + sceneAddresses.queue);
  const dialog = page.getByRole('dialog');
  const answer = server.hang(/actions/);

  await page.getByRole('button', { name: 'Pause' }).click();
  // Closing the dialog before its preview has arrived would withdraw the click.
  await dialog.getByText('stops reading the queue').waitFor();
  await dialog.getByRole('button', { name: 'Pause' }).click();
  await dialog.locator('[aria-busy=true]').waitFor();
  await dialog.getByRole('button', { name: 'Close' }).click();
  await page.getByText('1 action running').waitFor();
  await page.getByRole('button', { name: 'Skip…' }).click();
  await dialog.getByText('dead letter').first().waitFor();
  answer();

  await page.getByText('Sent a request to pause').waitFor();
  expect(await dialog.getByRole('heading').textContent()).toMatch(/^Skip/);
});

it('forgets the error of a wrong input when it is corrected, and accepts an immediate click', async () => {
  await using scene = await startScene();
  const url = await serve(scene.dev);
  const page = await openTab();
  await page.clock.install();
  await page.goto(`${url}jobs?name=payout`);
  const dialog = page.getByRole('dialog');
  await page.getByRole('main').getByRole('button', { name: 'Submit a job' }).click();
  await dialog.getByLabel('Key').fill('po-1');
  await dialog.getByLabel('Input').fill('7');
  await dialog.getByRole('alert').waitFor();

  // The dialog can't begin its next preview while its clock stands still.
  await page.clock.pauseAt(Date.now() + 60_000);
  await dialog.getByLabel('Input').fill('{"sellerId":"s-1","cents":1,"iban":"DE02"}');
  await dialog.getByRole('alert').waitFor({ state: 'detached' });
  await dialog.getByRole('button', { name: 'Submit' }).click();

  await expect
    .poll(() => scene.local.jobs.get(scene.jobs.payout, 'po-1'), { timeout: 60_000 })
    .toBeDefined();
});

it('offers to retry a job with a corrected input only once its preview is shown', async () => {
  await using scene = await startScene();
  const server = await serveUnreliably(scene.writable);
  const page = await openTab();
  await page.goto(`${server.url}job?id=${createJobId('payout', 'po-21340')}`);
  const dialog = page.getByRole('dialog');
  const submit = dialog.locator('[type=submit]');
  const answer = server.hang(/previews/);

  await page.getByRole('button', { name: 'Correct the input…' }).click();
  await dialog
    .getByLabel('Input, as JSON')
    .fill('{"sellerId":"seller-0377","cents":1,"iban":"DE02"}');
  await dialog.getByText('Checking what would happen…').waitFor();
  expect(await submit.isEnabled()).toBe(false);
  answer();
  await submit.click();

  await page.getByText('The job runs again.').waitFor();
});

it('keeps the focus in the page when an action removes its own button', async () => {
  await using scene = await startScene();
  const url = await serve(scene.writable);
  const page = await openTab();
  await page.goto(url + sceneAddresses.group);
  const button = page.getByRole('button', { name: 'Cancel po-20931' });

  await button.click();
  await page.getByRole('dialog').getByRole('button', { name: 'Cancel the job' }).click();
  await button.waitFor({ state: 'detached' });

  expect(await page.evaluate('document.activeElement.tagName')).toBe('MAIN');
});

it('opens a page whose address ends with a slash', async () => {
  await using scene = await startScene();
  const url = await serve(scene.readOnly);
  const page = await openTab();

  await page.goto(`${url}queue/?name=webhooks`);

  expect(await page.getByRole('heading', { level: 1 }).textContent()).toContain('webhooks');
});

it.each([
  ['jobs?status=failed', 'jobs', 'group', 'Cancel all'],
  [sceneAddresses['dead-letters'], 'dead-letters', 'group', 'Purge all'],
  [sceneAddresses.events, 'events', 'key', 'Resend now'],
])(
  'refuses a bulk action on %s while a filter is typed but not applied',
  async (address, list, field, button) => {
    await using scene = await startScene();
    const url = await serve(scene.writable);
    const page = await openTab();
    await page.goto(url + address);

    await page.locator(`[data-operation=${list}] [name=${field}]`).fill('nobody');
    await page.getByRole('button', { name: button }).click();

    await page.getByText('changed a filter without applying it').waitFor();
    expect(await page.getByRole('dialog').count()).toBe(0);
  },
);

it.each([
  [sceneAddresses['dead-letters'], 'messages', 'group', 'Redrive all'],
  [sceneAddresses.events, 'events', 'key', 'Drop'],
])(
  'lets a button on %s act if the typed filter is none of its own',
  async (address, list, field, button) => {
    await using scene = await startScene();
    const url = await serve(scene.dev);
    const page = await openTab();
    await page.goto(url + address);

    await page.locator(`[data-operation=${list}] [name=${field}]`).fill('nobody');
    await page.getByRole('button', { name: button }).click();

    await page.getByRole('dialog').waitFor();
    expect(await page.getByRole('region', { name: 'Result' }).textContent()).toBe('');
  },
);
