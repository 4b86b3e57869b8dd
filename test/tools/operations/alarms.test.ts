import { describe, expect, it, vi } from 'vitest';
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

    expect(output).toMatch(/look at the dead letters first.*dead-letters list mails/s);
    expect(output).not.toContain('probably crashes');
  });

  it('lets no old dead letter hide a crash', async () => {
    await using shop = startShop();
    await shop.fail('mails', 'a1');
    await shop.local.clock.advance(days(1));

    expect(await printStatus(shop)).toMatch(/mails\/Failing is firing\n.*crash/);
  });

  it('suspects a crash if only another queue has dead letters', async () => {
    await using shop = startShop();
    await shop.fail('webhooks', 'a1');

    expect(await printStatus(shop)).toContain('mails probably crashes');
  });

  it('suspects a crash of a fifoHandler, whose dead letters never fire that alarm', async () => {
    await using shop = startShop();
    await shop.fail('mails', 'a1');
    // A `QueueFunction` has no tables.
    vi.spyOn(shop.source.backend.store, 'knows').mockReturnValue(false);

    expect(await printStatus(shop)).toContain('mails probably crashes');
  });
});
