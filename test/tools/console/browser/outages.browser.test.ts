import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { useBrowser } from './open-console.ts';
import { type Scene, sceneAddresses, startScene } from './scene.ts';
import { serveUnreliably } from './unreliable-server.ts';

const openTab = useBrowser({ expectedErrors: /^Failed to load resource/ });

let scene: Scene;
beforeAll(async () => {
  scene = await startScene();
});
afterAll(() => scene[Symbol.asyncDispose]());

describe.each([
  ['hangs', 'hang', 'has not answered for'],
  ['has exited', 'exit', 'does not answer'],
  ['has restarted', 'restart', 'it was restarted'],
] as const)('a server that %s', (_, outage, explanation) => {
  it('is never called live, and every page says what is wrong', async () => {
    const server = await serveUnreliably(scene.dev);
    const page = await open(`${server.url}groups`);
    await page.locator('.freshness', { hasText: 'Live' }).waitFor();

    await server[outage]();
    await page.locator('.freshness', { hasNotText: 'Live' }).waitFor();
    const readHeader = () => page.locator('.freshness').innerHTML();
    for (const address of ['unknown', ...Object.values(sceneAddresses)]) {
      await page.evaluate(
        `history.pushState(null, '', '${address}'); dispatchEvent(new PopStateEvent('popstate'))`,
      );
      await page.clock.runFor(100);
      expect(await readHeader(), address).not.toMatch(/Live|green/);
      const message =
        address === 'unknown'
          ? page.getByText('no such page')
          : page.getByText(explanation).first();
      await passTimeUntil(page, () => message.isVisible());
      expect(await readHeader(), address).not.toMatch(/Live|green/);
    }
  });

  it('leaves the outcome of an action unknown', async () => {
    await using ownScene = await startScene();
    const server = await serveUnreliably(ownScene.writable);
    const page = await open(server.url + sceneAddresses.queue);
    await page.getByRole('button', { name: 'Pause' }).click();
    await page.getByRole('dialog').getByText('stops reading').waitFor();

    await server[outage]();
    await page.getByRole('dialog').getByRole('button', { name: 'Pause' }).click();
    const result = page.getByRole('region', { name: 'Result' });
    await passTimeUntil(page, () => result.getByText(explanation).isVisible());

    expect(await result.textContent()).toContain(
      'The outcome of “Pause the queue webhooks” is unknown',
    );
    expect(await result.locator('.green, .red').count()).toBe(0);
    expect(await page.getByRole('dialog').count()).toBe(0);
  });
});

it('does not call a page live while one of its reads fails', async () => {
  const server = await serveUnreliably(scene.dev);
  const page = await open(server.url + sceneAddresses.queue);
  await page.locator('.freshness', { hasText: 'Live' }).waitFor();

  await page.route('**/api/failing-messages*', (route) => route.abort());

  await page.getByText('A read has failed').waitFor();
  expect(await page.locator('.freshness').textContent()).not.toContain('Live');
});

it('says that an action may have taken effect if AWS has not answered', async () => {
  const source = scene.writable.getSource();
  const setMappingEnabled = () => Promise.reject(new Error('socket hang up'));
  const getSource = () => ({ ...source, queues: { ...source.queues, setMappingEnabled } });
  const server = await serveUnreliably({ getSource, canWrite: true });
  const page = await open(server.url + sceneAddresses.queue);

  await page.getByRole('button', { name: 'Pause' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Pause' }).click();

  const toast = page.getByRole('region', { name: 'Result' }).getByRole('status');
  expect(await toast.textContent()).toMatch(/is unknown.*Socket hang up/);
});

async function open(url: string): Promise<Page> {
  const page = await openTab();
  await page.clock.install();
  await page.goto(url);
  return page;
}

/** Lets the page's clock jump ahead, so that we needn't wait for its timeouts. */
async function passTimeUntil(page: Page, isDone: () => Promise<boolean>): Promise<void> {
  const passAndCheck = async () => (await isDone()) || page.clock.fastForward(21_000).then(isDone);
  await expect.poll(passAndCheck, { timeout: 60_000 }).toBe(true);
}
