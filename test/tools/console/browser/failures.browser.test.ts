import {
  createJobs,
  defineConsumer,
  defineJob,
  defineQueue,
  minutes,
  permanent,
  seconds,
} from 'lanekeeper';
import * as v from 'valibot';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startLocalSource } from '../../../support/local-source.ts';
import { serve, useBrowser } from './open-console.ts';

const openTab = useBrowser();

/** Starts a deployment whose invoices and webhooks throw until it is repaired. */
function startBadDeployment() {
  const deployment = { isRepaired: false, runs: [] as string[] };
  const invoice = defineJob({
    name: 'invoice',
    input: v.null(),
    retry: { maxAttempts: 1 },
    async run({ key }) {
      if (deployment.isRepaired) deployment.runs.push(key);
      if (key.startsWith('declined')) throw permanent('card-declined', 'the card has expired');
      if (!deployment.isRepaired) throw new TypeError(`order ${key} has no total`);
    },
  });
  const webhooks = defineQueue({
    name: 'webhooks',
    schema: v.string(),
    poison: 'block',
    async handle({ body }) {
      if (body === 'bad') throw new RangeError('Invalid time value');
      deployment.runs.push(body);
    },
  });
  const { local, dev } = startLocalSource({ jobs: [invoice], queues: [webhooks] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  async function openConsole() {
    const source = { ...dev.getSource(), kind: 'deployment' } as const;
    const url = await serve({ getSource: () => source, canWrite: true });
    const page = await openTab();
    await page.goto(url);
    return page;
  }
  return { local, invoice, webhooks, deployment, openConsole };
}

describe('after a bad deployment', () => {
  it('three clicks retry exactly the 228 jobs that it has failed, and not the 4 declined cards', async () => {
    const { local, invoice, deployment, openConsole } = startBadDeployment();
    const keys = Array.from({ length: 228 }, (_, i) => `inv-${i}`);
    const declined = [1, 2, 3, 4].map((i) => `declined-${i}`);
    const requests = [...keys, ...declined].map((key) => ({ key, input: null }));
    await local.jobs.submitMany(invoice, requests);
    await local.runUntilIdle();
    deployment.isRepaired = true;
    const page = await openConsole();
    await page.getByText('228 invoice jobs have failed unexpectedly').waitFor();

    await page.getByRole('link', { name: 'Show failures' }).click();
    await page.getByRole('row', { name: /card-declined\.\w{6} 4/ }).waitFor();
    expect(await page.getByRole('main').textContent()).not.toContain('has no total');
    await page.getByRole('button', { name: 'Retry 228…' }).click();
    await page.getByLabel('Type 228 to confirm').fill('228');
    await page.getByRole('button', { name: 'Retry 228 jobs' }).click();

    await page.getByText('Retried 228 of 228 jobs.').waitFor();
    await local.runUntilIdle();
    expect(deployment.runs.toSorted()).toEqual(keys.toSorted());
  });

  it("the overview names a job that isn't deployed, and leads to cancelling it", async () => {
    const { local, openConsole } = startBadDeployment();
    const refund = defineJob({ name: 'refund', input: v.null(), async run() {} });
    const client = createJobs(local.backend);
    await client.submit(refund, { key: 'order-1', input: null });
    await local.clock.advance(seconds(2));
    const page = await openConsole();
    await page.getByText("1 unfinished refund job can't run").waitFor();

    await page.getByRole('link', { name: 'Show jobs' }).click();
    await page.getByRole('row', { name: /order-1/ }).waitFor();
    expect(await page.getByLabel('Job name').inputValue()).toBe('refund');
    await page.getByRole('button', { name: 'Cancel all' }).click();
    await page.getByLabel('Type 1 to confirm').fill('1');
    await page.getByRole('button', { name: 'Cancel 1 job' }).click();

    await page.getByText(/^Cancelled 1 of 1/).waitFor();
    expect(await client.get(refund, 'order-1')).toMatchObject({ status: 'cancelled' });
  });

  it("a search finds a queue's failing group, whose error is sent only after a click", async () => {
    const { local, webhooks, openConsole } = startBadDeployment();
    await local.queue(webhooks).send('bad', { group: 'cust-2' });
    await local.clock.advance(seconds(1));
    const page = await openConsole();
    const bodies: string[] = [];
    await page.route('**/api/**', async (route) => {
      const response = await route.fetch();
      bodies.push(await response.text());
      await route.fulfill({ response });
    });

    await page.getByLabel('Search for a key').fill('cust-2');
    await page.keyboard.press('Enter');
    await page.getByRole('link', { name: 'Open queue' }).click();
    await page.getByRole('link', { name: 'Why it fails' }).click();
    await page.getByText(/^Request id \w+$/).waitFor();
    expect(bodies.join()).toContain('RangeError');
    expect(bodies.join()).not.toMatch(/Invalid time value|failures\.browser/);
    await page.getByRole('button', { name: 'Show failure and stack trace' }).click();

    await page.getByText('RangeError Invalid time value').waitFor();
    expect(await page.locator('main pre').first().textContent()).toMatch(
      /^RangeError\nat .*failures\.browser\.test\.ts:\d+/,
    );
    await page.unrouteAll({ behavior: 'wait' });
  });

  it('the body of a blocking message is shown after a click, as text', async () => {
    const { local, webhooks, openConsole } = startBadDeployment();
    const body = { note: '<img src=x onerror=alert(1)>\u202e', padding: 'x'.repeat(1_000_000) };
    await local.queue(webhooks).send(body as never, { group: 'cust-2' });
    await local.clock.advance(minutes(1));
    const page = await openConsole();

    await page.getByRole('link', { name: 'Open group' }).click();
    const reveal = page.getByRole('button', { name: 'Show failure, stack trace and body' });
    await reveal.waitFor();
    expect(await page.content()).not.toContain('onerror');
    await reveal.click();

    await page.getByText('Cut after the first 4 KB').waitFor();
    expect(await page.locator('main pre').last().textContent()).toMatch(
      /^\{"note":"<img src=x onerror=alert\(1\)>\\u202e","padding":"x+ …$/,
    );
    expect(await page.locator('main img').count()).toBe(0);
  });

  it('the message that blocks a group can be retried now, and skipped', async () => {
    const { local, webhooks, deployment, openConsole } = startBadDeployment();
    for (const body of ['bad', 'next']) await local.queue(webhooks).send(body, { group: 'cust-2' });
    await local.clock.advance(minutes(30));
    const page = await openConsole();
    async function press(name: string, result: string) {
      await page.getByRole('button', { name }).click();
      await page.locator('dialog [type=submit][aria-disabled=false]').click();
      await page.getByRole('region', { name: 'Result' }).getByText(result).waitFor();
      await local.clock.advance(seconds(1));
    }

    await page.getByRole('link', { name: 'Open group' }).click();
    const attempts = await page.getByText(/^It has failed \d+ times/).textContent();
    const failures = await page.getByRole('link', { name: 'Show failures' }).getAttribute('href');
    expect(failures).toMatch(/\/failures\?name=\w/);
    await press('Retry now…', 'runs again now');
    await page.reload();
    await page.getByText(`It has failed ${Number(attempts?.split(' ')[3]) + 1} times`).waitFor();
    await press('Skip…', 'becomes a dead letter now');

    expect(deployment.runs).toEqual(['next']);
  });
});

it("a consumer's failing message and its dead letter name their job by its key", async () => {
  const invoice = defineJob({ name: 'invoice', input: v.null(), run: async () => {} });
  const mail = defineConsumer({
    name: 'mail',
    events: invoice,
    async handle({ job }) {
      if (job.key === 'inv-7') throw permanent('no-address', 'the address is missing');
      throw new RangeError('Invalid time value');
    },
  });
  const { local, dev } = startLocalSource({ jobs: [invoice], consumers: [mail] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  for (const key of ['inv-7', 'inv-8']) await local.jobs.submit(invoice, { key, input: null });
  await local.clock.advance(seconds(10));
  const url = await serve(dev);
  const page = await openTab();
  await page.goto(url);

  await page.getByRole('link', { name: 'Open queue' }).click();
  await page.getByRole('button', { name: 'Show failures and bodies' }).click();
  await page.getByText(/^A message about the job inv-7 failed at/).waitFor();
  await page.getByRole('row', { name: /about the job inv-8/ }).waitFor();
  await page.getByRole('link', { name: 'Why it fails' }).click();

  await page.getByText(/^It is about the job inv-8, and has failed/).waitFor();
});
