// What only the console of services in memory shows.

import { defineQueue, seconds } from 'lanekeeper';
import * as v from 'valibot';
import { describe, it, onTestFinished } from 'vitest';
import { startLocalSource } from '../../../support/local-source.ts';
import { own } from '../../../support/tables.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

const refunds = defineQueue({
  name: 'refunds',
  schema: v.object({ id: v.string() }),
  uses: [own],
  async handle() {},
});

async function start() {
  const { local, dev } = startLocalSource({ queues: [refunds] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  return { local, url: await serve(dev), page: await openTab() };
}

describe('the console of services in memory', () => {
  it('draws a waiting message in the lane of its group', async () => {
    const { local, url, page } = await start();
    await local.queue(refunds).send({ id: 'refund-1' }, { group: 'Quito' });

    await page.goto(`${url}queue?name=refunds`);

    await page.getByRole('row', { name: /^Quito.*refund-1/ }).waitFor();
  });

  it.each([{ id: 'edit-1' }, { sku: 'a' }])(
    'shows the id that the log has for the message %j',
    async (body) => {
      const ids: string[] = [];
      const edits = defineQueue({
        name: 'edits',
        schema: v.unknown(),
        async handle({ record }) {
          ids.push(record.messageId);
          throw new TypeError('no price');
        },
      });
      const { local, dev } = startLocalSource({ queues: [edits] });
      onTestFinished(async () => local[Symbol.asyncDispose]());
      await local.queue(edits).send(body, { group: 'Quito' });
      await local.clock.advance(seconds(1));
      const page = await openTab();

      await page.goto(`${await serve(dev)}queue?name=edits`);

      await page
        .getByRole('row', { name: `…${ids[0]?.slice(-6)}` })
        .getByTitle(`${ids[0]}`)
        .waitFor();
    },
  );

  it('leads from its menu to the rows of a table', async () => {
    const { local, url, page } = await start();
    await local.tables.commit([{ put: own, item: { pk: 'Lisbon', sk: 'total', cents: 1250 } }]);
    await page.goto(url);

    await page.getByRole('link', { name: 'Tables' }).click();

    await page.getByRole('row', { name: '"Lisbon" "total" 1250' }).waitFor();
  });
});
