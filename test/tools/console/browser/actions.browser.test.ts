// Presses the buttons of a deployment that no other test presses, confirms their dialogs, and looks at the effect.

import { type Duration, minutes, seconds } from 'lanekeeper';
import { describe, it, onTestFinished } from 'vitest';
import { createJobId } from '../../../../lib/core/stored/job-keys.ts';
import { withoutSleep } from '../../operations/dead-letter-calls.ts';
import { shareDeadLetterQueue, startShop } from '../../operations/queue-shop.ts';
import { serve, useBrowser } from './open-console.ts';
import { sceneAddresses, startScene } from './scene.ts';

const openTab = useBrowser();

/**
 * The scene ends with running refunds. While a browser is connected, the clock would wait for them in real time.
 * So a test that advances the clock lets them end first.
 */
const untilRefundsEnd = minutes(30);

async function open(address: string, delay = seconds(0)) {
  const scene = await startScene();
  await scene.local.clock.advance(delay);
  onTestFinished(async () => scene[Symbol.asyncDispose]());
  const url = await serve(scene.writable);
  const page = await openTab();
  await page.goto(url + address);
  const dialog = page.getByRole('dialog');
  return {
    page,
    /** Opens the dialog of a button, fills in its fields by their labels, and confirms it. */
    async press(button: string, fields: Readonly<Record<string, string>> = {}) {
      await page.getByRole('button', { name: `${button}…`, exact: true }).click();
      for (const [label, value] of Object.entries(fields))
        await dialog.getByLabel(label).fill(value);
      await dialog.locator('[type=submit][aria-disabled=false]').click();
      await dialog.waitFor({ state: 'detached' });
    },
    async expectAfter(duration: Duration, text: string) {
      await scene.local.clock.advance(duration);
      await page.reload();
      await page.getByRole('main').getByText(text).first().waitFor();
    },
  };
}

const stackName = { 'to confirm': 'payouts-prod' };

describe('on a deployment with --write', () => {
  it('keeps a redriven message in a paused queue, runs it after the resume, and purges it when it has failed again', async () => {
    const { press, expectAfter } = await open(sceneAddresses['dead-letters'], untilRefundsEnd);

    await press('Pause');
    await press('Redrive all');
    await expectAfter(seconds(30), 'about 1 waiting message');
    await press('Resume');
    await expectAfter(seconds(30), 'about 1 message');
    await press('Purge all', stackName);

    await expectAfter(seconds(30), 'There are no dead letters');
  });

  it("says that it leaves another queue's dead letters alone, in the list, the dialog and the result", async () => {
    await using shop = startShop();
    await shop.fail('mails', 'A1', 'A2', 'B1');
    const source = shareDeadLetterQueue(withoutSleep(shop.source), 'B1');
    const url = await serve({ getSource: () => source, canWrite: true });
    const page = await openTab();
    await page.goto(url + sceneAddresses['dead-letters']);

    await page.getByRole('button', { name: 'Show failures and bodies' }).click();
    await page.getByText('from refunds.fifo, which were left alone').waitFor();
    await page.getByRole('button', { name: 'Redrive all…' }).click();
    await page.getByText('from other queues are left alone').waitFor();
    await page.locator('dialog [type=submit][aria-disabled=false]').click();

    await page.getByText(/Sent back 2 dead letters.*refunds.fifo/).waitFor();
  });

  it('runs a failed job with its corrected input', async () => {
    const { press, expectAfter } = await open(
      `job?id=${createJobId('payout', 'po-21340')}`,
      untilRefundsEnd,
    );
    const input = { sellerId: 'seller-0377', cents: 77, iban: 'DE02' };

    await press('Correct the input', { 'Input, as JSON': JSON.stringify(input) });

    await expectAfter(seconds(30), 'The job succeeded');
  });

  it('lists the steps that run again before it retries a job from one', async () => {
    const { page } = await open(`job?id=${createJobId('payout', 'po-21340')}`, untilRefundsEnd);
    const dialog = page.getByRole('dialog');

    await page.getByRole('button', { name: 'Retry from a step…' }).click();
    await dialog.getByText('Choose the first step that must run again.').waitFor();
    await dialog.getByLabel('Run again from').selectOption('reserve');
    await dialog.getByText('forgets the success of the step reserve').waitFor();
    await dialog.locator('[type=submit][aria-disabled=false]').click();

    await page.getByText('The job runs again.').waitFor();
  });

  it('cancels a job by force whose worker has not stopped', async () => {
    const { page, press } = await open(`job?id=${createJobId('refund', 'rf-0420')}`);

    await press('Cancel');
    await press('Cancel by force', stackName);

    await page.getByText('The job was cancelled').waitFor();
  });

  it('resends late events, and says so if their target still refuses them', async () => {
    const { page, press } = await open(sceneAddresses.events);

    await press('Resend now');

    await page.getByText(/Published 0 of .* still wait.*is unavailable/).waitFor();
  });
});
