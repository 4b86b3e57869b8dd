import { describe, expect, it, vi } from 'vitest';
import { withoutSleep } from '../../operations/dead-letter-calls.ts';
import { startShop } from '../../operations/queue-shop.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

async function open(
  shop: ReturnType<typeof startShop>,
  address: string,
  kind: 'dev' | 'deployment' = 'deployment',
) {
  const source = withoutSleep({ ...shop.source, kind });
  const url = await serve({
    getSource: () => source,
    canWrite: true,
    memory: kind === 'dev' ? shop.memory : undefined,
  });
  const page = await openTab();
  await page.goto(url + address);
  return page;
}

describe("a queue's page", () => {
  it('lists dead letters only on request, pages to the last, shows its whole body, and redrives what matches', async () => {
    await using shop = startShop();
    const long = `C${'x'.repeat(600)}end`;
    await shop.fail('mails', 'A1', 'A2', 'B1');
    await shop.fail('mails', long);
    const receive = vi.spyOn(shop.source.queues, 'receive');
    const page = await open(shop, 'queue?name=mails&dead.limit=3');
    await page.getByText('about 4 messages').waitFor();
    expect(receive).not.toHaveBeenCalled();

    await page.getByRole('button', { name: 'Filter' }).click();
    await page.getByRole('link', { name: 'Next page' }).waitFor();
    await page.getByRole('link', { name: 'Next page' }).click();
    await page.getByRole('link', { name: 'Show the whole body' }).click();
    await page.getByText(`"${long}"`).waitFor();
    await page.getByLabel('Message id').fill('');
    await page.getByLabel('Group', { exact: true }).fill('A');
    await page.keyboard.press('Enter');
    await page.getByText('Found 2 dead letters').waitFor();
    await page.getByRole('button', { name: 'Redrive all that match…' }).click();
    await page.getByRole('dialog').getByText('--group A').waitFor();
    receive.mockClear();
    await page.locator('dialog [type=submit][aria-disabled=false]').click();

    await page.getByText('Sent back 2 dead letters.').waitFor();
    await page.getByText('about 2 messages').waitFor();
    expect(receive).toHaveBeenCalledTimes(2);
  });

  it('shows under dev that a message was processed, and explains a pause', async () => {
    await using shop = startShop();
    await shop.fail('mails', 'B1');
    const page = await open(shop, 'queue?name=mails', 'dev');
    await page.getByRole('button', { name: 'Send a message' }).click();
    await page.getByLabel('Body').fill('"A1"');
    await page.getByRole('dialog').getByRole('button', { name: 'Send' }).click();
    await page.getByText('The message is sent').waitFor();
    await shop.work();

    await page.getByRole('row', { name: /console Processed/ }).waitFor();
    await page.getByRole('button', { name: 'Pause' }).click();
    await page.getByText('A batch that is already running will finish').waitFor();
    await page.getByRole('main').getByText('The queue is paused').waitFor();
  });

  it('says that an unknown queue does not exist, and offers nothing', async () => {
    await using shop = startShop();
    const page = await open(shop, 'queue?name=juggle', 'dev');

    await page.getByText('There is no queue "juggle"').waitFor();

    expect(await page.getByRole('main').getByRole('button').count()).toBe(0);
  });
});
