import { describe, expect, it } from 'vitest';
import { days } from '../../../lib/index.ts';
import { createCli } from '../../support/cli.ts';
import { startShop } from './queue-shop.ts';

async function printStatus({ local, source }: ReturnType<typeof startShop>): Promise<string> {
  const alarm = { name: 'shop/mails/Failing', description: '', since: local.clock.now() };
  return (await createCli({ ...source, readAlarms: async () => [alarm] })('status')).stdout;
}

describe('status, while the alarm Failing of a queue fires', () => {
  it('points to its dead letters instead of blaming a crash', async () => {
    await using shop = startShop();
    await shop.fail('mails', 'a1');

    const output = await printStatus(shop);

    expect(output).toMatch(/look for new dead letters of mails.*dead-letters list mails/s);
    expect(output).not.toContain('probably crashes');
  });

  it('lets no old dead letter hide a crash', async () => {
    await using shop = startShop();
    await shop.fail('mails', 'a1');
    await shop.local.clock.advance(days(1));

    expect(await printStatus(shop)).toMatch(
      /mails\/Failing is firing\n.*search the function's log.* for a crash/,
    );
  });

  it('does not blame a crash once the dead letters are gone', async () => {
    await using shop = startShop();

    expect(await printStatus(shop)).toMatch(
      /clears within 45 minutes. Otherwise, look for new dead/,
    );
  });
});
