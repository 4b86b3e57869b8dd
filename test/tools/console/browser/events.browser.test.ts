// The pages of events, schedules and tables.

import { defineConsumer, defineJob, defineQueue, hours, minutes, seconds } from 'lanekeeper';
import * as v from 'valibot';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Database, Source } from '../../../../lib/tools/operations/source.ts';
import { startLocalSource } from '../../../support/local-source.ts';
import { own } from '../../../support/tables.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

const invoice = defineJob({ name: 'invoice', input: v.null(), async run() {} });

function start(config: Parameters<typeof startLocalSource>[0], changes: Partial<Source> = {}) {
  const { local, source, dev } = startLocalSource(config);
  onTestFinished(async () => local[Symbol.asyncDispose]());
  async function open(address: string) {
    const url = await serve({ ...dev, getSource: () => ({ ...source, ...changes }) });
    const page = await openTab();
    const requests: string[] = [];
    page.on('request', (request) => requests.push(request.url()));
    await page.goto(url + address);
    const confirm = () => page.locator('dialog [type=submit][aria-disabled=false]').click();
    return { page, requests, confirm, dialog: page.getByRole('dialog') };
  }
  return { local, open };
}

describe('the page of events', () => {
  it('drops a late event after a question, and replays it', async () => {
    const handled: string[] = [];
    const mailer = defineConsumer({
      name: 'mailer',
      events: invoice,
      handle: async ({ job }) => void handled.push(job.key),
    });
    const { local, open } = start({ jobs: [invoice], consumers: [mailer] });
    local.faults.outage('events', seconds(100));
    for (const key of ['inv-1', 'inv-2']) await local.jobs.submit(invoice, { key, input: null });
    await local.clock.advance(seconds(101));
    const { page, dialog, confirm, requests } = await open('events');

    await page.getByRole('row', { name: 'inv-1' }).getByRole('button', { name: 'Drop…' }).click();
    await confirm();
    await page.getByText('Dropped the event invoice.succeeded').waitFor();
    await page.getByRole('button', { name: 'Resend now' }).click();
    await page.getByText('Published 1 of 1 late event, so none of them still waits').waitFor();
    await page.getByRole('button', { name: 'Replay…' }).click();
    await dialog.getByText('lanekeeper outbox replay --since TIME').waitFor();
    await dialog.getByLabel('Job name').selectOption('invoice');
    await dialog.getByLabel('Job key').fill('inv-1');
    await dialog.getByText('This publishes').waitFor();
    await confirm();
    await page.getByText('Sent 1 of 1 event from 1 job').waitFor();
    await local.clock.advance(seconds(1));

    expect(handled.toSorted()).toEqual(['inv-1', 'inv-2']);
    expect(requests.filter((url) => url.includes('/api/postgres'))).toEqual([]);
  });

  it('says why PostgreSQL could not be read', async () => {
    const database = { call: () => Promise.reject(new Error('connection refused')) };
    const { page } = await start({ jobs: [invoice] }, { database }).open('events');

    await page.getByRole('alert').getByText('was not read: connection refused').waitFor();
  });

  it('shows the body of a message in PostgreSQL before it is dropped, and keeps it afterwards', async () => {
    const row = { id: crypto.randomUUID(), target: 'orders', group: 'ada', body: '"iban  FR1"' };
    const block = { retryAt: 61_000, attempts: 3, reason: 'not wanted' };
    let groups = [{ ...row, body: undefined, rows: 1, committedAt: 0, block }];
    async function call(name: string, { dryRun }: { dryRun?: boolean }) {
      if (name === 'drop_row' && !dryRun) groups = [];
      return { database: 'shop', now: 1_000, isCutOff: false, groups, row };
    }
    const { open } = start({ jobs: [invoice] }, { database: { call } as Database });
    const { page, dialog, confirm } = await open('events');
    await page.getByRole('row', { name: 'not wanted' }).waitFor();
    expect(await page.content()).not.toContain('FR1');
    await page.clock.install();

    await page.getByRole('button', { name: 'Drop…' }).click();
    expect(await dialog.getByText('FR1').innerText()).toBe(row.body);
    await confirm();
    await page.getByText('All messages are sent').waitFor();
    await page.clock.runFor(9_000);

    expect(await page.getByLabel('Result').innerText()).toContain(row.body);
  });
});

it("shows a schedule's lost runs and its times in its own time zone, and leads to its last job", async () => {
  const schedules = { daily: { cron: '30 9 * * *', timeZone: 'Asia/Tokyo', input: null } };
  const report = defineJob({ name: 'report', input: v.null(), schedules, async run() {} });
  const { local, open } = start({ jobs: [report] });
  await local.clock.advance(minutes(2));
  for (const wait of [48, 3]) {
    local.faults.outage('timer', hours(2));
    await local.clock.advance(hours(wait));
  }
  const { page } = await open('schedules');

  const row = page.getByRole('row', { name: 'report/daily' });
  expect(await row.innerText()).toMatch(
    /Jan 4, 09:30.*Jan 2, 09:30.*succeeded.*Jan 1, 09:30.*was down.*Jan 3, 09:30.*was down/s,
  );
  await row.getByRole('link', { name: 'report/daily' }).click();

  await page.getByRole('heading', { name: /daily\/\d+-01-02T00:30/ }).waitFor();
});

it('pages and filters the rows of a table, and tells a missing value from an empty one', async () => {
  const saves = defineQueue({ name: 'saves', schema: v.null(), uses: [own], async handle() {} });
  const { local, open } = start({ queues: [saves] });
  for (let n = 100; n < 202; n++) {
    const item = { pk: `row-${n}`, sk: 'a', ...(n === 201 && { note: '' }) };
    await local.tables.commit([{ put: own, item }]);
  }
  const { page } = await open('tables');

  await page.getByRole('link', { name: 'Next page' }).click();
  await page.getByRole('row', { name: '"row-200" "a" missing' }).waitFor();
  await page.getByRole('row', { name: '"row-201" "a" ""' }).waitFor();
  await page.getByLabel('Contains').fill('row-150');
  await page.getByRole('button', { name: 'Filter' }).click();

  await page.getByText('1 matching row').waitFor();
  await page.getByRole('row', { name: 'row-150' }).waitFor();
});
