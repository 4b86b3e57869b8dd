// What must hold for each source of the console, and what differs between them.

import { DeleteQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { SourceDescription } from '../../../../lib/tools/console/source.ts';
import { post, useBrowser } from './open-console.ts';
import { type Payouts, startDeployment, startDev } from './sources.ts';

const openTab = useBrowser();

describe('lanekeeper dev', () => {
  const getPayouts = useSource(startDev);
  testEverySource(getPayouts, 'in memory');

  it('skips a sleep of three hours, although its clock is real', async () => {
    const payouts = getPayouts();
    await payouts.submit('sleeper', { plan: 'sleep' }, { reason: 'time' });
    const page = await openTab();
    await page.goto(payouts.url + payouts.toJobPage('sleeper'));

    await page.getByRole('button', { name: 'Skip the wait' }).click();

    await page.getByText(/^The job succeeded/).waitFor();
  });

  it('sends a message, which a worker handles', async () => {
    const page = await openTab();
    await page.goto(`${getPayouts().url}queue?name=mails`);
    await page.getByRole('button', { name: 'Send a message' }).click();
    await page.getByLabel('Body').fill('{"note": "typed by hand"}');

    await page.getByRole('dialog').locator('[type=submit]').click();

    await page.getByRole('button', { name: 'Show failures' }).click();
    await page.getByText('unknown typed by hand').first().waitFor();
    await page.getByRole('row', { name: /console Became a dead letter/ }).waitFor();
  });
});

describe('a deployment on an emulator', () => {
  const getPayouts = useSource(startDeployment);
  testEverySource(getPayouts, 'deployed');

  it('changes nothing if the job has changed since the dialog was opened', async () => {
    const payouts = getPayouts();
    const job = await payouts.submit('stale', { plan: 'retry' }, { reason: 'retry' });
    const page = await openTab();
    await page.goto(payouts.url + payouts.toJobPage('stale'));
    await page.getByRole('button', { name: 'Cancel…' }).click();
    await page.getByRole('dialog').getByText('lanekeeper jobs cancel').waitFor();

    await payouts.retry(job);
    const changed = await payouts.waitForJob('stale', { reason: 'retry', generation: 2 });
    await page.getByRole('dialog').locator('[type=submit]').click();

    await page.getByText('The job has changed since you saw it').waitFor();
    expect(await payouts.readJob('stale')).toMatchObject({
      status: 'waiting',
      changedAt: changed.changedAt,
    });
  });

  it('leads from a job to the URLs of its queue and its dead-letter queue', async () => {
    const payouts = getPayouts();
    await payouts.submit('located', {}, { status: 'succeeded' });
    const page = await openTab();
    await page.goto(payouts.readOnlyUrl + payouts.toJobPage('located'));

    await page.getByRole('link', { name: 'Open its queue' }).click();
    await page.getByRole('heading', { name: 'Resources' }).waitFor();

    expect(await page.getByRole('definition').allTextContents()).toEqual([
      expect.stringMatching(/^http.*payout\.fifo$/),
      expect.stringMatching(/^http.*payout-dead\.fifo$/),
    ]);
  });

  it('cancels many jobs only after their number is typed', async () => {
    const payouts = getPayouts();
    const keys = ['many-1', 'many-2'];
    for (const key of keys) await payouts.submit(key, {}, { name: 'review', reason: 'time' });
    const page = await openTab();
    await page.goto(`${payouts.url}jobs?status=waiting&name=review`);
    await page.getByRole('button', { name: 'Cancel all' }).click();
    const confirmation = page.getByLabel('Type 2 to confirm');
    await confirmation.waitFor();
    expect(await page.getByRole('dialog').locator('[type=submit]').isEnabled()).toBe(false);

    await confirmation.fill('2');
    await confirmation.press('Enter');

    for (const key of keys) await payouts.waitForJob(key, { name: 'review', status: 'cancelled' });
  });

  it('sends data that may be personal only after a click', async () => {
    const payouts = getPayouts();
    const [seller, note] = ['discreet', 'DE89-3704'];
    await payouts.submit('paid', { seller, note }, { status: 'succeeded' });
    await payouts.submit('busy', { plan: 'retry', note }, { reason: 'retry' });
    await payouts.submit('rejected', { seller, plan: 'fail', note }, { status: 'failed' });
    await payouts.submit('behind', { seller, note }, { reason: 'group' });
    await payouts.sendPoison(seller, note);
    const page = await openTab();
    const bodies: string[] = [];
    await page.route('**/api/**', async (route) => {
      const response = await route.fetch();
      bodies.push(await response.text());
      await route.fulfill({ response });
    });
    const withData = [
      ...['paid', 'busy', 'rejected'].map((key) => payouts.toJobPage(key)),
      'queue?name=mails',
    ];
    const others = [
      'overview',
      'failures',
      'jobs',
      'jobs?status=failed',
      `search?text=${seller}`,
      'groups',
      `group?name=seller&key=${seller}`,
      'limits',
      'queues',
      'schedules',
      'events',
    ];

    for (const address of [...others, ...withData]) {
      bodies.length = 0;
      await page.goto(payouts.readOnlyUrl + address);
      await page.getByText(/^Read .* ago/).waitFor();
      expect(bodies.join(), address).not.toContain(note);
      if (others.includes(address)) continue;
      await page
        .getByRole('button', { name: /^Show / })
        .first()
        .click();
      await page.getByText(note).first().waitFor();
    }
    await page.unrouteAll({ behavior: 'wait' });
  });

  it('offers only the command without --write, and the server refuses every action', async () => {
    const payouts = getPayouts();
    const job = await payouts.submit('kept', { plan: 'fail' }, { status: 'failed' });
    const page = await openTab();
    await page.goto(payouts.readOnlyUrl + payouts.toJobPage('kept'));

    await page.getByRole('button', { name: 'Retry…' }).click();
    await page.getByRole('dialog').getByText('lanekeeper jobs retry').waitFor();
    const responses = await Promise.all([
      post(payouts.readOnlyUrl, 'actions/job/retry', { job: job.id }),
      post(payouts.readOnlyUrl, 'actions/jobs/retry', { status: 'failed', jobs: [job] }),
      post(payouts.readOnlyUrl, 'actions/dead-letters/purge', {
        queue: 'mails',
        all: true,
      }),
    ]);

    expect(await page.getByRole('dialog').getByRole('button').allTextContents()).toEqual([
      'Copy',
      'Close',
    ]);
    expect(responses.map(({ status }) => status)).toEqual([403, 403, 403]);
    expect(await payouts.readJob('kept')).toMatchObject({ status: 'failed', generation: 1 });
  });

  it('says so if it can’t read a queue, and never that there are no dead letters', async () => {
    const payouts = getPayouts();
    const { catalog } = await payouts.read<SourceDescription>('source');
    const QueueUrl = catalog.queues.find(({ name }) => name === 'letter')?.address;
    await deleteDeadLetterQueue(QueueUrl);
    const page = await openTab();

    await page.goto(payouts.url);
    await page.getByText('Could not read the dead letters of letter').waitFor();
    await page.goto(`${payouts.url}queue?name=letter`);
    await page.getByText('Could not read the dead letters').waitFor();

    expect(await page.getByRole('main').textContent()).not.toContain('no dead letters');
  });
});

/** A deployment asks before it acts, and shows data only after a click. */
function testEverySource(getPayouts: () => Payouts, kind: 'in memory' | 'deployed'): void {
  async function press(page: Page, name: string, clickCount = 1): Promise<void> {
    if (kind === 'in memory' && !name.startsWith('Cancel'))
      return page.getByRole('button', { name, exact: true }).click({ clickCount });
    await page.getByRole('button', { name: `${name}…`, exact: true }).click();
    return page.locator('dialog [type=submit][aria-disabled=false]').click({ clickCount });
  }

  it('leads from the overview to the dead letter of a plain queue', async () => {
    const payouts = getPayouts();
    await payouts.sendPoison('ada', 'the-body');
    const page = await openTab();
    await page.goto(payouts.url);

    const alert = page
      .getByRole('listitem')
      .filter({ hasText: 'The queue mails has 1 dead letter' });
    await alert.getByRole('link', { name: 'Open queue' }).click();
    await page.getByRole('button', { name: 'Show failures and bodies' }).click();

    await page.getByText('{"note":"the-body"}').waitFor();
    expect(await page.getByRole('main').textContent()).toContain('address-unknown');
    await page.getByText(/^Request id \S+$/).waitFor();
  });

  it('leads from the overview to a group that a failed job blocks, and lets it go on', async () => {
    const payouts = getPayouts();
    await payouts.submit('holder', { seller: 'grace', plan: 'fail' }, { status: 'failed' });
    await payouts.submit('next', { seller: 'grace' }, { reason: 'group' });
    const page = await openTab();
    await page.goto(payouts.url);

    await page
      .getByRole('listitem')
      .filter({ hasText: 'grace' })
      .getByRole('link', { name: 'Open group' })
      .click();
    await page.getByText('payout holder has failed with iban-rejected').waitFor();
    await press(page, 'Cancel holder');

    await payouts.waitForJob('next', { status: 'succeeded' });
  });

  it('shows a failure with its stack trace, and acts once on a double click', async () => {
    const payouts = getPayouts();
    await payouts.submit('twice', { plan: 'retry' }, { reason: 'retry' });
    const page = await openTab();
    const actions: string[] = [];
    page.on(
      'request',
      (request) => request.url().includes('/actions/') && actions.push(request.url()),
    );
    await page.goto(payouts.url + payouts.toJobPage('twice'));
    const panel = page.getByRole('region', { name: 'Details' });
    if (kind === 'deployed') await panel.getByRole('button', { name: /^Show / }).click();
    await panel
      .getByText(/at .*callBank .*payouts\.config\.ts/)
      .first()
      .waitFor();

    await press(page, 'Retry now', 2);
    await payouts.waitForJob('twice', { reason: 'retry', generation: 2 });

    // The page was not loaded again.
    await panel.getByText('busy 2').first().waitFor();
    expect(actions).toHaveLength(1);
  });
}

async function deleteDeadLetterQueue(queueUrl: string | undefined): Promise<void> {
  await new SQSClient({}).send(
    new DeleteQueueCommand({ QueueUrl: queueUrl?.replace(/\.fifo$/, '-dead.fifo') }),
  );
}

/** Starts a source for the tests of the current `describe`. */
function useSource<Started extends Payouts>(start: () => Promise<Started>): () => Started {
  let started: Started;
  beforeAll(async () => {
    started = await start();
  });
  afterAll(() => started[Symbol.asyncDispose]());
  return () => started;
}
