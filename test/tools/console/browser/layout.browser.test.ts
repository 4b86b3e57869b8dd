import { defineQueue, defineTable } from 'lanekeeper';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as z from 'zod';
import { startLocalSource } from '../../../support/local-source.ts';
import { serve, useBrowser } from './open-console.ts';
import { pages } from './page-names.ts';
import { type Scene, sceneAddresses, startScene } from './scene.ts';
import { findUnreachableContent } from './unreachable-content.ts';

const openTab = useBrowser();

let scene: Scene;
beforeAll(async () => {
  scene = await startScene({ hasTenants: true });
  const key = 'long-'.repeat(4) + 'x'.repeat(100);
  const input = { sellerId: key, cents: 100, iban: 'DE00' };
  await scene.local.jobs.submit(scene.jobs.payout, { key, input });
});
afterAll(() => scene[Symbol.asyncDispose]());

it('has an address in the scene for every page', () => {
  const names = Object.values(sceneAddresses).map((address) => address.split('?')[0]);

  expect(pages.filter((name) => !names.includes(name))).toEqual([]);
});

it.each(['dev', 'writable'] as const)(
  'lets the operator reach every value and button of %s, at four widths',
  async (source) => {
    const url = await serve(scene[source]);
    const page = await openTab();
    const problems: string[] = [];
    for (const [name, address] of Object.entries(sceneAddresses)) {
      await page.goto(url + address);
      await waitForData(page);
      for (const button of await page.getByRole('button', { name: /^Show failures and/ }).all())
        await button.click();
      problems.push(...(await findProblems(page, `${source}-${name}`)));
    }

    expect(problems).toEqual([]);
  },
);

it('lets the operator reach every value of a table with many columns', async () => {
  const notes = defineTable({
    name: 'notes',
    partitionKey: 'id',
    item: z.looseObject({ id: z.string() }),
  });
  const values = Array.from({ length: 15 }, (_, index) => [
    `attribute${index}`,
    'x'.repeat(10 * index),
  ]);
  const item = { id: 'a', ...Object.fromEntries(values) };
  const saves = defineQueue({
    name: 'saves',
    schema: z.null(),
    uses: [notes],
    handle: async (_, { done }) => done({ writes: [{ put: notes, item }] }),
  });
  const started = startLocalSource({ queues: [saves] });
  await using local = started.local;
  await local.queue(saves).send(null, { group: 'a' });
  await local.runUntilIdle();
  const url = await serve(started.dev);
  const page = await openTab();
  await page.goto(`${url}tables`);
  await page.getByText('attribute14').waitFor();

  expect(await findProblems(page, 'rows')).toEqual([]);
});

async function findProblems(page: Page, name: string): Promise<readonly string[]> {
  await waitForData(page);
  const problems: string[] = [];
  for (const width of [360, 768, 1_000, 1_360]) {
    await page.setViewportSize({ width, height: 800 });
    const found = await findUnreachableContent(page);
    problems.push(...found.map((problem) => `${name} at ${width}: ${problem}`));
  }
  return problems;
}

function waitForData(page: Page): Promise<void> {
  return page.locator('.freshness', { hasText: /Live|Read \d|has failed/ }).waitFor();
}
