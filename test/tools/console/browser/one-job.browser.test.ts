// The actions on one job, its children, and the search.

import { defineJob, hours, minutes } from 'lanekeeper';
import * as v from 'valibot';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createJobId } from '../../../../lib/core/stored/job-keys.ts';
import type { Memory, Source } from '../../../../lib/tools/operations/source.ts';
import { startLocalSource } from '../../../support/local-source.ts';
import { startOrders } from '../../operations/orders.ts';
import { plantParent } from '../../operations/plant.ts';
import { secret, startProject } from '../../operations/project.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

async function open(source: Source, address: string, memory?: Memory) {
  const url = await serve({ getSource: () => source, canWrite: true, memory });
  const page = await openTab();
  await page.goto(url + address);
  const dialog = page.getByRole('dialog');
  return {
    page,
    dialog,
    press: (name: string) => page.getByRole('main').getByRole('button', { name }).first().click(),
    confirm: () => dialog.locator('[type=submit][aria-disabled=false]').click(),
    async search(text: string) {
      await page.getByLabel('Search for a key').fill(text);
      await page.keyboard.press('Enter');
    },
  };
}

describe('the buttons of a job', () => {
  it('ask before a cancellation under dev too', async () => {
    const { source, submit, getStatus } = startProject();
    const id = await submit('a', 'sleep');
    const { page, dialog, press, confirm } = await open({ ...source, kind: 'dev' }, `job?id=${id}`);

    await press('Cancel…');
    await dialog.getByText('A cancellation is final').waitFor();
    expect(await getStatus('a')).toBe('waiting');
    await confirm();

    await page.getByText('The job is cancelled.').waitFor();
  });

  it('show a command with the step and the reason that were filled in', async () => {
    const { source, submit } = startProject();
    const { dialog, press } = await open(source, `job?id=${await submit('a', 'fail')}`);

    await press('Retry from a step…');
    await dialog.getByLabel('Run again from').selectOption('reserve');
    await dialog.getByLabel('Reason').fill("it's refunded");

    const command =
      "lanekeeper jobs retry payout a --from reserve --reason 'it'\\''s refunded' --stack shop";
    await dialog.getByText(command).waitFor();
  });

  it("offer the command for a notification if the console doesn't have the config", async () => {
    const { source, submit } = startProject();
    const id = await submit('a', 'confirm');
    const { dialog, press } = await open({ ...source, checks: undefined }, `job?id=${id}`);

    await press('Send notification…');

    await dialog.getByText('lanekeeper jobs notify payout a --name confirmation --id').waitFor();
  });

  it('cancel a running job by force at the first try', async () => {
    const { source, submit, getStatus } = startProject();
    const id = await submit('a', 'work');
    const { page, dialog, press, confirm } = await open(source, `job?id=${id}`);

    await press('Cancel…');
    await dialog.getByLabel('Force').check();
    await dialog.getByLabel('to confirm').fill('shop');
    await confirm();

    await page.getByText('The job is cancelled.').waitFor();
    expect(await getStatus('a')).toBe('cancelled');
  });

  it("end the wait for a start time of a job that waits for its group's earlier jobs", async () => {
    const { local, source, submit } = startProject();
    await submit('first', 'sleep');
    const id = await submit('b', 'succeed', { startAt: new Date(local.clock.now() + hours(9)) });
    const { page, press, confirm } = await open(source, `job?id=${id}`);

    await press('Start at its turn…');
    await confirm();

    await page.getByText('The job no longer waits for its time.').waitFor();
  });

  it("erase a job after a reason and the deployment's name", async () => {
    const { source, store, submit } = startProject();
    const { page, dialog, press, confirm } = await open(source, `job?id=${await submit('a')}`);

    await press('Erase…');
    await dialog.getByLabel('Reason').fill('request 512');
    await dialog.getByText("This permanently deletes the job's input").waitFor();
    await dialog.getByLabel('to confirm').fill('shop');
    await confirm();

    await page.getByText('The job is erased.').waitFor();
    expect(JSON.stringify(store.rawRows('jobs'))).toContain('request 512');
    expect(JSON.stringify(store.rawRows('jobs'))).not.toContain(secret);
  });

  it('link to a job that they have submitted', async () => {
    const plain = defineJob({ name: 'plain', input: v.object({}), async run() {} });
    const { local, source } = startLocalSource({ jobs: [plain] });
    onTestFinished(async () => local[Symbol.asyncDispose]());
    const { page, dialog, press, confirm } = await open(source, 'jobs');

    await press('Submit a job');
    await dialog.getByRole('textbox', { name: 'Key' }).fill('typed');
    await confirm();
    await page.getByRole('link', { name: 'Open the job' }).click();

    await page.getByRole('heading', { name: 'typed' }).waitFor();
  });
});

it('leads from a parent of thousands to its failed child and to its unfinished child', async () => {
  const { source } = startProject();
  const id = await plantParent(source.backend, { name: 'payout', count: 12_000 });
  const { page } = await open(source, `job?id=${id}`);
  const list = page.getByRole('region', { name: 'List of children' });

  await page.getByRole('link', { name: 'List the failed ones' }).click();
  await list.getByRole('link', { name: 'parent-of-12000/0' }).waitFor();
  await list.getByLabel('Outcome').selectOption('unfinished');
  await list.getByText('The next page continues the search.').waitFor();
  await list.getByRole('link', { name: 'Next page' }).click();

  await list.getByRole('link', { name: 'parent-of-12000/11999' }).waitFor();
});

describe('the search', () => {
  it('finds a key that ends with a space, and a key that was pasted with one', async () => {
    const { source, submit } = startProject();
    for (const key of ['order 7 ', 'order 8']) await submit(key);
    const { page, search } = await open(source, 'overview');

    await search('order 7 ');
    await page.waitForURL(`**/job?id=${createJobId('payout', 'order 7 ')}`);
    await search(' order 8 ');
    await page.waitForURL(`**/job?id=${createJobId('payout', 'order 8')}`);
  });

  it('shows a blocked message beside the jobs of its group, and stays when it has gone', async () => {
    const { local, source, store, broken } = await startOrders();
    // Only data in memory is read again within a second.
    const memory = { store, listTables: () => [], listQueues: () => [] };
    const { page, search } = await open(source, 'overview', memory);
    const blocked = page.getByText('Group order-1 of mailer is blocked');

    await search('order-1');
    await blocked.waitFor();
    await page.getByText('A group of order').waitFor();
    broken.clear();
    await local.clock.advance(minutes(20));
    await blocked.waitFor({ state: 'detached' });

    expect(page.url()).toContain('/search?');
  });
});
