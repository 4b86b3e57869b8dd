import axe from 'axe-core';
import { seconds } from 'lanekeeper';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ConsoleSource } from '../../../../lib/tools/console/source.ts';
import { serve, useBrowser } from './open-console.ts';
import { startWithFile } from './result-file.ts';
import { type Scene, sceneAddresses, startScene } from './scene.ts';
import { findUnreachableContent } from './unreachable-content.ts';

const openTab = useBrowser();

let scene: Scene;
beforeAll(async () => {
  scene = await startScene({ hasTenants: true });
});
afterAll(() => scene[Symbol.asyncDispose]());

describe('a page passes axe in light and dark, works by keyboard, and fits 390 pixels', () => {
  const pages = [
    'overview',
    'failures',
    'jobs',
    'search',
    'groups',
    'group',
    'limits',
    'queues',
    'queue',
    'message-group',
    'schedules',
    'schedule',
    'events',
    'tenant',
  ] as const;

  it.each(pages)('%s', async (name) => {
    const page = await open(scene.writable, sceneAddresses[name]);

    expect(await findProblems(page)).toEqual([]);
  });

  it.each([
    ['job, with its data', sceneAddresses.job, 'Show input and', 'at buildTarget'],
    [
      'queue, with its dead letters',
      sceneAddresses['dead-letters'],
      'Show failures',
      'ada@example.com',
    ],
    ['the dialog to submit', 'jobs', 'Submit a job', 'What is missing?'],
    ['the dialog to retry many', 'jobs?status=failed', 'Retry all', 'to confirm'],
  ])('%s', async (_, address, button, text) => {
    const page = await open(scene.writable, address);
    await page.getByRole('button', { name: button }).click();
    await page.getByText(text).first().waitFor();

    expect(await findProblems(page)).toEqual([]);
  });

  it("a queue's group, with the error and the stack trace of its message", async () => {
    await using ownScene = await startScene();
    await ownScene.local.queue('webhooks.fifo').send({ reference: 'T-1' }, { group: 'seller-1' });
    await ownScene.local.clock.advance(seconds(1));
    const page = await open(ownScene.writable, 'group?name=webhooks&key=seller-1');
    await page.getByRole('button', { name: 'Show failure and stack trace' }).click();
    await page.getByText('With 1 frame of libraries').click();

    expect(await findProblems(page)).toEqual([]);
  });

  it('the dialog to submit, with what is missing and with an error', async () => {
    const page = await open(scene.writable, 'jobs');
    await page.getByRole('button', { name: 'Submit a job' }).click();
    await page.getByText('What is missing?').click();
    const problems = await findProblems(page);

    await page.getByLabel('Input').fill('7');
    await page.getByRole('alert').getByText('is invalid').waitFor();

    expect([...problems, ...(await findProblems(page))]).toEqual([]);
  });

  it('a queue in lanekeeper dev, and its dialog to send a message', async () => {
    const page = await open(scene.dev, sceneAddresses.queue);
    const problems = await findProblems(page);

    await page.getByRole('button', { name: 'Send a message' }).click();
    await page.getByText('sent as it is').waitFor();

    expect([...problems, ...(await findProblems(page))]).toEqual([]);
  });

  it('a job in lanekeeper dev, with a file to download', async () => {
    const { dev, address } = await startWithFile('text/csv', 'a,b');
    const page = await open(dev, address);
    await page.getByRole('link', { name: 'Download' }).waitFor();

    expect(await findProblems(page)).toEqual([]);
  });

  it('the way from the overview of a deployment without alarms to a log', async () => {
    const source = { ...scene.readOnly.getSource(), readAlarms: undefined };
    const page = await open({ ...scene.readOnly, getSource: () => source }, 'overview');
    await page.getByText(/no CloudWatch alarms/i).waitFor();
    const problems = await findProblems(page);

    await page.getByRole('link', { name: "A queue's page names the log" }).click();
    await page.getByRole('heading', { level: 1, name: 'Queues' }).waitFor();
    await page.getByRole('link', { name: 'webhooks', exact: true }).click();
    await page.getByText(/^aws logs tail \S+webhooks\S+ --region eu-central-1 /).waitFor();

    expect(await page.getByRole('link', { name: 'Open its logs' }).getAttribute('href')).toMatch(
      /region=eu-central-1#.*webhooks/,
    );
    expect([...problems, ...(await findProblems(page))]).toEqual([]);
  });

  it('lanekeeper dev, and a job with a very long key', async () => {
    await using ownScene = await startScene();
    const key = 'x'.repeat(120);
    const input = { sellerId: key, cents: 100, iban: 'DE02' };
    await ownScene.local.jobs.submit(ownScene.jobs.payout, { key, input });
    const page = await open(ownScene.dev, 'overview');
    const problems = await findProblems(page);

    for (const name of ['Jobs', key]) {
      await page.getByRole('link', { name, exact: true }).first().click();
      await page.getByRole('heading', { level: 1, name }).waitFor();
      await page.getByRole('main').getByText(key).first().waitFor();
      problems.push(...(await findProblems(page)));
    }

    expect(problems).toEqual([]);
  });
});

describe('the keyboard alone', () => {
  it('finds a group, opens and closes a dialog, and cancels the job that blocks the group', async () => {
    await using ownScene = await startScene();
    const page = await open(ownScene.writable, 'overview');
    const { keyboard } = page;
    const button = page.getByRole('button', { name: 'Cancel po-20931' });

    await keyboard.type('/seller-4821\n');
    // The queue of webhooks has a group with this key too, which comes first because its message is failing.
    await page.getByText('Group seller-4821 of webhooks').waitFor();
    await tabTo(page, 'Open group');
    await keyboard.press('Tab');
    await keyboard.press('Enter');
    await button.waitFor();
    await tabTo(page, 'Cancel po-20931…');
    await keyboard.press('Enter');
    await page.getByRole('dialog').waitFor();
    await keyboard.press('Escape');
    await button.and(page.locator(':focus')).waitFor();
    await keyboard.press('Enter');
    await page.locator('dialog [type=submit][aria-disabled=false]').waitFor();
    await keyboard.type('ordered twice\n');

    await page.getByRole('region', { name: 'Result' }).getByText('cancelled').waitFor();
    expect(await page.getByRole('dialog').count()).toBe(0);
  });
});

async function open(source: ConsoleSource, address: string): Promise<Page> {
  const url = await serve(source);
  const page = await openTab();
  await page.goto(url + address);
  await page.locator('main :is(.card, .banner)').first().waitFor();
  await page.evaluate(axe.source);
  return page;
}

/** Only the colours differ in dark mode, so the other rules needn't run twice. */
const axeOptions = {
  light: { resultTypes: ['violations'] },
  dark: { resultTypes: ['violations'], runOnly: ['color-contrast', 'link-in-text-block'] },
} as const;

async function findProblems(page: Page): Promise<string[]> {
  const problems: string[] = [];
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme });
    const options = JSON.stringify(axeOptions[colorScheme]);
    const { violations } = await page.evaluate<axe.AxeResults>(`axe.run(${options})`);
    problems.push(...violations.map(({ id, nodes }) => `${colorScheme}, ${id}: ${nodes[0]?.html}`));
  }
  problems.push(...(await findUnreachableControls(page)));
  await page.setViewportSize({ width: 390, height: 844 });
  problems.push(...(await findUnreachableContent(page)));
  await page.setViewportSize({ width: 1360, height: 860 });
  return problems;
}

/** Presses Tab until it has gone round the page or the open dialog, and returns the controls that never showed the focus. */
async function findUnreachableControls(page: Page): Promise<readonly string[]> {
  const count = await page.evaluate<number>(`{
    const root = document.querySelector('dialog') ?? document;
    const controls = [...root.querySelectorAll('a, button, input, select, textarea, summary, [tabindex="0"]')];
    window.unreached = new Set(controls.filter((control) => control.checkVisibility()));
    addEventListener('focusin', ({ target }) => {
      if (getComputedStyle(target.closest('.search') ?? target).outlineStyle !== 'none') unreached.delete(target);
    });
    unreached.size;
  }`);
  // One more press passes the browser's own controls.
  for (let press = 0; press <= count + 1; press++) await page.keyboard.press('Tab');
  return page.evaluate("[...unreached].map((control) => 'keyboard: ' + control.outerHTML)");
}

async function tabTo(page: Page, text: string): Promise<void> {
  for (let press = 0; press < 50; press++) {
    await page.keyboard.press('Tab');
    if ((await page.evaluate('document.activeElement.textContent')) === text) return;
  }
  throw new Error(`the focus never reached "${text}"`);
}
