// What an open page costs on a deployment. The tables are in memory, because an emulator would take minutes to fill.

import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import type { Answer } from '../../../../lib/tools/console/answer.ts';
import { plantGroup, plantParent } from '../../operations/plant.ts';
import { startProject, wrapStore } from '../../operations/project.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

/** Opens a page, and returns the read units of the first answer of its route. */
async function measure(page: Page, url: string, route: string): Promise<number> {
  await page.goto('about:blank');
  const response = page.waitForResponse(new RegExp(`/api/${route}(\\?|$)`));
  await page.goto(url);
  return ((await (await response).json()) as Answer<unknown>).readUnits ?? NaN;
}

describe('with 100,000 jobs in one group, and 100,000 children', () => {
  it('each page keeps its budget until a click, and none scans', async () => {
    const { source } = startProject();
    const group = { name: 'seller', key: 'ada' };
    const holder = await plantGroup(source.backend, { name: 'payout', count: 100_000, group });
    const parent = await plantParent(source.backend, { name: 'payout', count: 100_000 });
    // This store refuses a scan, so the page would say that it could not read something.
    const url = await serve({ getSource: () => wrapStore(source, {}), canWrite: false });
    const page = await openTab();
    const names = source.catalog.jobs.length;
    const budgets: [address: string, route: string, units: number][] = [
      ['overview', 'overview', 50 + 20 * names],
      ['failures', 'failures', 50 + 8 * names],
      ['failures', 'errors', 50 + 8 * names],
      ['jobs', 'jobs', 50 + 8 * names],
      ['jobs?status=waiting', 'jobs', 50 + 8 * names],
      ['groups', 'groups', 50 + 8 * names],
      ['limits', 'limits', 50 + 8 * names],
      ['queues', 'queues', 50 + 8 * names],
      ['schedules', 'schedules', 50 + 8 * names],
      ['events', 'events', 50 + 8 * names],
      ['group?name=seller&key=ada', 'group', 30],
      [`job?id=${holder}`, 'job', 30],
      [`job?id=${parent}`, 'job', 30],
    ];

    for (const [address, route, units] of budgets) {
      expect.soft(await measure(page, url + address, route), address).toBeLessThanOrEqual(units);
      await page.getByText(/^Read .* ago/).waitFor();
      expect(await page.getByRole('main').textContent(), address).not.toMatch(/not read/);
    }

    await page.getByRole('button', { name: 'Count them' }).click();
    await page.getByText('99,998 succeeded').waitFor();
  }, 300_000);
});

describe('an open page', () => {
  it('reads nothing while its tab is hidden, and stops after 15 minutes without input', async () => {
    const { source } = startProject();
    const url = await serve({ getSource: () => source, canWrite: false });
    const page = await openTab();
    await page.clock.install();
    await page.addInitScript(
      'const send = fetch; window.requests = 0; window.fetch = (...args) => (requests++, send(...args))',
    );
    const setHidden = (value: boolean) =>
      page.evaluate(
        `Object.defineProperty(document, 'hidden', { value: ${value}, configurable: true });
        document.dispatchEvent(new Event('visibilitychange'))`,
      );
    async function countRequestsIn(time: string): Promise<number> {
      await page.clock.runFor(1_000);
      const before = await page.evaluate<number>('requests');
      await page.clock.fastForward(time);
      return (await page.evaluate<number>('requests')) - before;
    }
    await page.goto(url);
    await page.getByText(/read units · every 15 s/).waitFor();

    expect(await countRequestsIn('00:20')).toBeGreaterThan(0);
    await setHidden(true);
    expect(await countRequestsIn('05:00')).toBe(0);
    await Promise.all([page.waitForResponse(/\/api\/overview/), setHidden(false)]);
    await page.clock.fastForward('15:00');
    await page.getByText('stopped after 15 min without input').waitFor();
    expect(await countRequestsIn('05:00')).toBe(0);
  });
});
