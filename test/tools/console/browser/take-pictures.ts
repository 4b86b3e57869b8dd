// A part of `npm run docs -- pictures`: takes the screenshots of the console in docs/images.

import { chromium } from 'playwright-core';
import { startConsoleServer } from '../../../../lib/tools/console/server.ts';
import type { ConsoleSource } from '../../../../lib/tools/console/source.ts';
import { findOrInstallChromium } from '../../../../scripts/console/chromium.ts';
import { sceneAddresses, startScene } from './scene.ts';

await using browser = await chromium.launch({ executablePath: findOrInstallChromium() });

await using scene = await startScene();
await takePicture('overview', scene.readOnly, sceneAddresses.overview, 'Longest wait');
await takePicture('failures', scene.dev, sceneAddresses.failures, 'Failed jobs');
await takePicture('group', scene.writable, sceneAddresses.group, 'Unfinished jobs');
await takePicture('job', scene.dev, sceneAddresses.job, 'add-totals');

/** @param text - appears when the page has loaded */
async function takePicture(name: string, source: ConsoleSource, address: string, text: string) {
  await using server = await startConsoleServer(source);
  await using page = await browser.newPage({
    viewport: { width: 1280, height: 700 },
    timezoneId: 'UTC',
  });
  await page.goto(server.url + address);
  await page.getByText(text, { exact: true }).waitFor();
  await page.evaluate('document.fonts.ready.then(() => {})');
  await page.screenshot({ path: `docs/images/console-${name}.webp`, quality: 75, fullPage: true });
}
