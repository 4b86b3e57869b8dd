import { expect, it } from 'vitest';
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

it('refuses a bulk action while a filter is typed but not applied', async () => {
  await using scene = await startScene();
  const url = await serve(scene.writable);
  const page = await openTab();
  await page.goto(`${url}jobs?status=failed`);

  await page.getByRole('textbox', { name: 'Group', exact: true }).fill('nobody');
  await page.getByRole('button', { name: 'Cancel all' }).click();

  await page.getByText('changed a filter without applying it').waitFor();
  expect(await page.getByRole('dialog').count()).toBe(0);
});
