import { minutes } from 'lanekeeper';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { serve, useBrowser } from './open-console.ts';
import { sceneAddresses, startScene } from './scene.ts';

const openTab = useBrowser();

describe('a page that updates itself', () => {
  it('opens on the newest failure, and keeps the chosen row, the focus and the scroll position', async () => {
    await using scene = await startScene();
    const url = await serve(scene.dev);
    const page = await openTab({ viewport: { width: 1360, height: 500 } });
    await page.goto(url + sceneAddresses.job);
    const panel = page.getByRole('region', { name: 'Details' });
    // The delays between attempts are random, so their number changes with the scene. Two of the claims only continued
    // the first attempt, after its children and after its approval.
    const claims = scene.local.telemetry('job-claimed').filter(({ key }) => key === '2026-11');
    const attempts = claims.length - 2;
    await panel.getByText(`upload: Attempt ${attempts}`).waitFor();
    await page.getByRole('button', { name: 'add-totals' }).click();
    await page.evaluate('scrollTo(0, 150)');

    await scene.local.clock.advance(minutes(30));
    await page.getByRole('button', { name: `Attempt ${attempts + 1}` }).waitFor();

    expect(await panel.textContent()).toContain('1204400');
    expect(await page.locator(':focus').textContent()).toContain('add-totals');
    expect(await page.evaluate('scrollY')).toBe(150);
  });

  it('stops when the user says so, until they resume it', async () => {
    await using scene = await startScene();
    const url = await serve(scene.readOnly);
    const page = await openTab();
    await page.clock.install();
    await page.goto(`${url}groups`);
    await page.getByText('every 10 s').waitFor();

    await page.getByRole('button', { name: 'Stop updating' }).click();
    await page.getByRole('button', { name: 'Resume updating' }).waitFor();
    expect(await countReadsInOneMinute(page)).toBe(0);

    await Promise.all([
      page.waitForResponse('**/api/groups'),
      page.getByText('Resume updating').click(),
    ]);
  });

  it('keeps the last data under a warning while the server is gone, and recovers', async () => {
    await using scene = await startScene();
    const url = await serve(scene.dev);
    const page = await openTab();
    await page.goto(`${url}groups`);
    await page.getByText('seller-0377').waitFor();
    const warning = page.getByRole('alert').getByText('Is lanekeeper still running');

    await page.evaluate(
      "window.realFetch = fetch; window.fetch = () => Promise.reject(new TypeError('refused')); 0",
    );
    await warning.waitFor();
    expect(await page.getByText('seller-0377').count()).toBe(1);

    await page.evaluate('window.fetch = realFetch; 0');
    await warning.waitFor({ state: 'detached' });
  });

  it('shows why dev could not load the code, until it can', async () => {
    await using scene = await startScene();
    let loadError: string | undefined = 'src/payout.ts:3: Unexpected "}"';
    const url = await serve({ ...scene.dev, getLoadState: () => ({ loadedAt: 0, loadError }) });
    const page = await openTab();
    await page.goto(url);

    expect(await page.getByRole('alert').textContent()).toMatch(
      /last good code keeps running[\s\S]*payout.ts:3/,
    );
    loadError = undefined;
    await page.getByRole('alert').waitFor({ state: 'detached' });
  });
});

describe('the address of a page', () => {
  it('holds its filters, so a reload shows the same jobs', async () => {
    await using scene = await startScene();
    const url = await serve(scene.readOnly);
    const page = await openTab();
    await page.goto(`${url}jobs`);

    await page.getByRole('link', { name: 'Failed' }).click();
    await page.waitForURL(/status=failed/);
    await page.getByLabel('Job name').selectOption('payout');
    await page.waitForURL(/name=payout/);
    await page.reload();
    await page.getByRole('table').waitFor();

    expect(await page.locator('tbody .name:not(.plain)').allInnerTexts()).toEqual(['po-21340']);
  });
});

/** Lets a minute pass on the page's clock. It counts in the page, so a request that is still on its way counts too. */
async function countReadsInOneMinute(page: Page): Promise<number> {
  // Preact runs effects after the next frame.
  await page.clock.runFor(100);
  await page.evaluate(`{
    const realFetch = fetch;
    window.reads = 0;
    window.fetch = (...request) => (reads++, realFetch(...request));
    0;
  }`);
  await page.clock.runFor('01:00');
  return page.evaluate('reads');
}
