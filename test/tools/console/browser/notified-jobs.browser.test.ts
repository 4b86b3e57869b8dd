import { it, onTestFinished } from 'vitest';
import { startLocalSource } from '../../../support/local-source.ts';
import { refund } from '../../cli/approval.config.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

it('corrects the input of a notified job only if the operator reuses its notifications', async () => {
  const { local, dev } = startLocalSource({ jobs: [refund] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  const { id } = await local.jobs.submit(refund, { key: 'a', input: 10 });
  await local.jobs.notify(refund, 'a', { name: 'approval', id: '1', data: null });
  await local.runUntilIdle();
  const url = await serve(dev);
  const page = await openTab();
  await page.goto(`${url}job?id=${id}`);
  const dialog = page.getByRole('dialog');

  await page.getByRole('button', { name: 'Correct the input…' }).click();
  await dialog.getByLabel('Input, as JSON').fill('100');
  await dialog.getByText('would also count for the new input').waitFor();
  await dialog.getByLabel('Reuse notifications').check();
  await dialog.locator('[type=submit][aria-disabled=false]').click();

  await page.getByText('The job runs again.').waitFor();
});
