// What the pages show and do in the same way for every source. These tests run on a manual clock.

import { describe, expect, it, onTestFinished } from 'vitest';
import type { JobSummary } from '../../../../lib/tools/operations/jobs/views.ts';
import { post, useBrowser } from './open-console.ts';
import type { Input } from './payouts.config.ts';
import { startOnManualClock } from './sources.ts';

const openTab = useBrowser();

async function start() {
  const payouts = await startOnManualClock();
  onTestFinished(() => payouts[Symbol.asyncDispose]());
  return { payouts, page: await openTab() };
}

interface Wait {
  readonly state: Pick<JobSummary, 'reason'> & { readonly name?: string };
  readonly plan?: Input['plan'];
  /** A job of another group, which has taken what the holder needs. */
  readonly rival?: { readonly plan: Input['plan']; readonly status: JobSummary['status'] };
  readonly causes: readonly string[];
  readonly button: string;
}

const waits: readonly Wait[] = [
  {
    state: { reason: 'time' },
    plan: 'sleep',
    causes: ['payout holder waits for the end of the sleep cool-off'],
    button: 'Skip the wait',
  },
  {
    state: { reason: 'notification' },
    plan: 'confirm',
    causes: ['payout holder waits for the notification confirmation'],
    button: 'Send notification…',
  },
  {
    state: { reason: 'retry' },
    plan: 'retry',
    causes: ['payout holder waits for a retry, after bank-busy in the step pay'],
    button: 'Cancel holder…',
  },
  {
    state: { reason: 'children' },
    plan: 'delegate',
    causes: [
      'payout holder waits for its child',
      'review review waits for the end of the sleep think',
    ],
    button: 'Skip the wait',
  },
  {
    state: { reason: 'limit', name: 'transfer' },
    rival: { plan: 'work', status: 'running' },
    causes: [
      'transfer holder waits for a slot of the limit bank',
      'transfer rival has been running',
    ],
    button: 'Cancel rival…',
  },
  {
    state: { reason: 'rate', name: 'letter' },
    rival: { plan: 'succeed', status: 'succeeded' },
    causes: ['letter holder waits for the rate limit post'],
    button: 'Cancel holder…',
  },
];

describe('the page of a group', () => {
  it.each(waits)(
    'names the first job, those behind it and the wait for $state.reason, and its button starts the next job',
    async ({ state, plan = 'succeed', rival, causes, button }) => {
      const { payouts, page } = await start();
      const { name = 'payout' } = state;
      if (rival)
        await payouts.submit('rival', { plan: rival.plan }, { name, status: rival.status });
      await payouts.submit('holder', { seller: 'ada', plan }, state);
      await payouts.submit('next', { seller: 'ada' }, { reason: 'group' });
      await payouts.advance(120);
      await page.goto(`${payouts.url}group?name=seller&key=ada`);

      await page.getByText(`1 job waits behind ${name} holder`).waitFor();
      expect((await page.locator('.chain b').allTextContents()).slice(1)).toEqual(
        causes.map((cause) => expect.stringContaining(cause)),
      );
      await page.getByRole('row', { name: /^1 next payout .*Waits in the group/ }).waitFor();

      await page.getByRole('button', { name: button }).click();
      if (button.endsWith('…'))
        await page.locator('dialog [type=submit][aria-disabled=false]').click();
      await page.getByRole('region', { name: 'Result' }).getByRole('status').waitFor();
      await payouts.advance(120);

      expect(await payouts.readJob('next')).toMatchObject({ status: 'succeeded' });
      await page.getByText('This group has no unfinished job').waitFor();
    },
  );
});

describe('the page of a job', () => {
  it('sends a notification with the id that the operator types, so that a late original is ignored', async () => {
    const { payouts, page } = await start();
    const job = await payouts.submit('a', { plan: 'sleep' }, { reason: 'time' });
    await page.goto(payouts.url + payouts.toJobPage('a'));

    await page.getByRole('button', { name: 'Send notification…' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Id', { exact: true }).fill('bank-7');
    await dialog.locator('[type=submit]').click();
    await page.getByText('The job has the notification.').waitFor();

    const original = { job: job.id, name: 'confirmation', id: 'bank-7', data: '{}' };
    const response = await post(payouts.url, 'actions/job/notify', original);
    expect(await response.json()).toMatchObject({ kind: 'unchanged' });
  });

  it('shows two failures, a crash and the values of steps, without being loaded again', async () => {
    const { payouts, page } = await start();
    const first = await payouts.submit('a', { plan: 'retry', note: '42 EUR' }, { reason: 'retry' });
    await page.goto(payouts.url + payouts.toJobPage('a'));
    await page.getByText('Waiting for a retry').first().waitFor();

    await payouts.retry(first);
    const second = await payouts.waitForJob('a', { reason: 'retry', generation: 2 });
    payouts.local.faults.crash({ at: 'claim', when: 'after' });
    await payouts.retry(second);
    await payouts.advance(600);
    await page.getByText(/^The job succeeded/).waitFor();

    const panel = page.getByRole('region', { name: 'Details' });
    for (const attempt of [1, 2]) {
      await page.getByRole('button', { name: `Attempt ${attempt} bank-busy` }).click();
      await panel.getByText(`busy ${attempt} 42 EUR`).waitFor();
      await panel
        .getByText(/at .*callBank/)
        .first()
        .waitFor();
    }
    await page.getByRole('button', { name: 'Attempt 3 worker stopped' }).waitFor();
    await page.getByRole('row', { name: /^Worker crashed in attempt 3/ }).waitFor();
    await page.getByRole('button', { name: /^reserve/ }).click();
    await panel.getByText('"reserved 42 EUR"').waitFor();
  });

  it('shows the refused write of a worker that froze and lost its job', async () => {
    const { payouts, page } = await start();
    const frozen = payouts.local.faults.freeze({ at: 'complete', when: 'before' });
    await payouts.submit('a', {}, { status: 'running' });
    await payouts.advance(600);
    frozen.thaw();
    await payouts.advance(10);

    await page.goto(payouts.url + payouts.toJobPage('a'));

    await page.getByRole('button', { name: 'Attempt 1 worker stopped' }).waitFor();
    await page.getByRole('button', { name: 'Attempt 2 succeeded' }).waitFor();
    await page.getByRole('row', { name: /^Write refused/ }).waitFor();
  });

  it('changes nothing if it shows a state that is over', async () => {
    const { payouts, page } = await start();
    const job = await payouts.submit('a', { plan: 'retry' }, { reason: 'retry' });
    await page.goto(payouts.url + payouts.toJobPage('a'));
    await page.getByText('Waiting for a retry').first().waitFor();
    // From here on, the page gets no answer when it reads the job.
    await new Promise((onRequest) => void page.route(/\/api\/job\?/, onRequest));
    await payouts.retry(job);
    await payouts.waitForJob('a', { reason: 'retry', generation: 2 });

    await page.getByRole('button', { name: 'Cancel…', exact: true }).click();

    await page.getByText('The job has changed since you saw it').waitFor();
    expect(await payouts.readJob('a')).toMatchObject({ status: 'waiting', generation: 2 });
  });
});

describe('the list of jobs', () => {
  it('opens without an error, and says on request what the input lacks', async () => {
    const { payouts, page } = await start();
    await page.goto(`${payouts.url}jobs`);
    await page.getByRole('main').getByRole('button', { name: 'Submit a job' }).click();
    const dialog = page.getByRole('dialog');

    await dialog.getByText('What is missing?').click();

    await dialog.getByText(/seller: Invalid key/).waitFor();
    expect(await dialog.getByRole('alert').count()).toBe(0);
  });

  it('shows the error of a schema, and submits the corrected input', async () => {
    const { payouts, page } = await start();
    await page.goto(`${payouts.url}jobs`);
    await page.getByRole('main').getByRole('button', { name: 'Submit a job' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByRole('textbox', { name: 'Key' }).fill('typed');

    await dialog.getByLabel('Input').fill('{"seller": 7}');
    await dialog.getByRole('alert').filter({ hasText: 'seller: Invalid type' }).waitFor();
    await dialog.getByLabel('Input').fill('{"seller": "ada", "plan": "succeed", "note": ""}');
    await dialog.locator('[type=submit]').click();

    await page.getByRole('row', { name: /typed.*Queued|Queued.*typed/ }).waitFor();
  });
});

describe('HTML in a key, a group, a value or a stack trace', () => {
  it('appears as text', async () => {
    const { payouts, page } = await start();
    const [key, seller, note] = ['key', 'group', 'note'].map(
      (name) => `<img/src=x/id=${name}>`,
    ) as [string, string, string];
    await payouts.submit(key, { seller, note, plan: 'fail' }, { status: 'failed' });
    await payouts.submit('next', { seller }, { reason: 'group' });
    await payouts.sendPoison(seller, note);
    const expected = {
      overview: [key, seller],
      jobs: [key, seller],
      [payouts.toJobPage(key)]: [key, `rejected ${note}`, `BankError ${note}`, `"note": "${note}"`],
      [`group?${new URLSearchParams({ name: 'seller', key: seller })}`]: [key, seller],
      'queue?name=mails': [seller, note],
    };

    for (const [address, texts] of Object.entries(expected)) {
      await page.goto(payouts.url + address);
      if (address.startsWith('queue'))
        await page.getByRole('button', { name: 'Show failures and bodies' }).click();
      for (const text of texts)
        await expect
          .poll(() => page.getByRole('main').textContent(), { timeout: 90_000 })
          .toContain(text);
      expect(await page.getByRole('main').locator('img').count(), address).toBe(0);
    }

    await page.goto(`${payouts.url}queue?name=mails`);
    await page.getByRole('button', { name: 'Show failures and bodies' }).click();
    await page.getByText(`unknown ${note}`).waitFor();
    expect(await page.getByRole('main').textContent()).toContain(seller);
    expect(await page.getByRole('main').locator('img').count()).toBe(0);
  });
});
