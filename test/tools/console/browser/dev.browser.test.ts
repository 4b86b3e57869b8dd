// What only the console of `lanekeeper dev` can do.

import { text } from 'node:stream/consumers';
import { defineQueue } from 'lanekeeper';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConsoleSource } from '../../../../lib/tools/console/source.ts';
import { startLocalSource } from '../../../support/local-source.ts';
import { serve, useBrowser } from './open-console.ts';
import { startWithFile, startWithFiles } from './result-file.ts';

const openTab = useBrowser();

async function open(source: ConsoleSource, address: string) {
  const url = await serve(source);
  const page = await openTab();
  await page.goto(url + address);
  return page;
}

const toDeployment = ({ getSource }: ConsoleSource): ConsoleSource => ({
  getSource: () => ({ ...getSource(), kind: 'deployment' }),
  canWrite: true,
});

describe('the button that sends a message', () => {
  function startWithQueue(fifo: boolean) {
    const received: object[] = [];
    const orders = defineQueue({
      name: 'orders',
      fifo,
      parse: String,
      handle: async ({ groupId, body }) => void received.push({ groupId, body }),
    });
    const { local, dev } = startLocalSource({ queues: [orders] });
    onTestFinished(async () => local[Symbol.asyncDispose]());
    return { local, dev, received };
  }

  it('sends a body to a group, after it has explained a mistake', async () => {
    const { local, dev, received } = startWithQueue(true);
    const page = await open(dev, 'queue?name=orders');
    await page.getByRole('button', { name: 'Send a message' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Body').fill('{"id": 7}');

    await dialog.getByLabel('Group').fill('');
    await dialog.getByRole('alert').getByText('group').waitFor();
    await dialog.getByLabel('Group').fill('Quito');
    await dialog.getByRole('button', { name: 'Send' }).click();

    await page.getByText('The message is sent').waitFor();
    await local.runUntilIdle();
    expect(received).toEqual([{ groupId: 'Quito', body: '{"id": 7}' }]);
  });

  it('asks for no group for a standard queue', async () => {
    const { local, dev, received } = startWithQueue(false);
    const page = await open(dev, 'queue?name=orders');
    await page.getByRole('button', { name: 'Send a message' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Body').fill('no JSON');
    expect(await dialog.getByLabel('Group').count()).toBe(0);

    await dialog.getByRole('button', { name: 'Send' }).click();

    await page.getByText('The message is sent').waitFor();
    await local.runUntilIdle();
    expect(received).toMatchObject([{ body: 'no JSON' }]);
  });

  it('offers the last message again, also after a visit to another page, but not after a reload', async () => {
    const page = await open(startWithQueue(true).dev, 'queue?name=orders');
    const dialog = page.getByRole('dialog');
    async function openDialog() {
      await page.getByRole('button', { name: 'Send a message' }).click();
      await page.getByText('sent as it is').waitFor();
      return Promise.all(['Group', 'Body'].map((label) => dialog.getByLabel(label).inputValue()));
    }
    await openDialog();
    await dialog.getByLabel('Group').fill('Quito');
    await dialog.getByLabel('Body').fill('{"id": 7}');
    await dialog.getByRole('button', { name: 'Send' }).click();
    await page.getByText('The message is sent').waitFor();

    await page.getByRole('link', { name: 'Overview' }).click();
    await page.getByRole('link', { name: 'orders' }).click();

    expect(await openDialog()).toEqual(['Quito', '{"id": 7}']);
    await page.reload();
    expect(await openDialog()).toEqual(['console', '{}']);
  });

  it('sends to a deployment too, where it suggests no message', async () => {
    const { local, dev, received } = startWithQueue(true);
    const page = await open(toDeployment(dev), 'queue?name=orders');
    await page.getByRole('button', { name: 'Send a message' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText('Fill in “Body”').waitFor();

    await dialog.getByLabel('Group').fill('Quito');
    await dialog.getByLabel('Body').fill('hello');
    await dialog.getByText('queues send orders hello --group Quito').waitFor();
    await dialog.getByRole('button', { name: 'Send' }).click();

    await page.getByText('The message is sent').waitFor();
    await local.runUntilIdle();
    expect(received).toEqual([{ groupId: 'Quito', body: 'hello' }]);
  });
});

describe("the link to a job's file", () => {
  const html = '<script>document.title = "ran"</script>';

  it('saves the file under its name, and never shows it, even if the link is opened', async () => {
    const { dev, address } = await startWithFile('text/html', html);
    const page = await open(dev, address);
    const link = page.getByRole('link', { name: 'Download' });

    const [download] = await Promise.all([page.waitForEvent('download'), link.click()]);

    expect(download.suggestedFilename()).toBe('Müller 1.out');
    expect(await text(await download.createReadStream())).toBe(html);
    await expect(page.goto((await link.getAttribute('href')) ?? '')).rejects.toThrow(
      'Download is starting',
    );
  });

  it('is there for each of several files', async () => {
    const { dev, address } = await startWithFiles();
    const page = await open(dev, address);
    const contents: string[] = [];

    for (const name of ['page', 'thumbnail', 'dataSheet']) {
      await page.getByRole('heading', { name: `File ${name}` }).waitFor();
      const link = page.getByRole('link', { name: 'Download' }).nth(contents.length);
      const [download] = await Promise.all([page.waitForEvent('download'), link.click()]);
      contents.push(await text(await download.createReadStream()));
    }

    expect(contents).toEqual(['lamp.html', 'lamp.png', 'lamp.pdf']);
  });

  it('is missing on a deployment', async () => {
    const { dev, address } = await startWithFile('text/html', html);
    const page = await open(toDeployment(dev), address);

    await page.getByRole('button', { name: 'Show input and output' }).click();
    await page.getByText('Müller 1.out', { exact: true }).waitFor();

    expect(await page.getByRole('link', { name: 'Download' }).count()).toBe(0);
  });
});
