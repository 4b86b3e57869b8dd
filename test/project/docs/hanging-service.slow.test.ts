// A request that hangs until the handler's signal fires uses up an attempt, so each example needs a timeout of its own.

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';
import { postToPartner } from '../../../functions/partner.ts';
import { milliseconds } from '../../../lib/core/time.ts';
import { type Consumer, days, defineJob, hours, type Job, type Queue } from '../../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { type Edit, loadExample, serve } from './examples.ts';
import { order } from './repairs.ts';

/** Lets the requests to `host` hang for the next hour. Returns the growing list of the requests that it answers later. */
function hangForAnHour({ clock }: LocalEnvironment, host: string): readonly string[] {
  const recoversAt = clock.now() + hours(1);
  const answered: string[] = [];
  // The real `AbortSignal.timeout` would run in real time.
  const spy = vi.spyOn(AbortSignal, 'timeout').mockImplementation((delay) => {
    const controller = new AbortController();
    const abort = () => controller.abort(new DOMException('too slow', 'TimeoutError'));
    void clock.sleep(milliseconds(delay)).then(abort);
    return controller.signal;
  });
  onTestFinished(() => spy.mockRestore());
  serve(async (input, init) => {
    const url = String(input);
    if (!url.includes(host)) return new Response();
    if (clock.now() < recoversAt) {
      await clock.sleep(days(1), init?.signal ?? undefined);
      throw init?.signal?.reason;
    }
    answered.push(url);
    // An empty page ends the export, and the job that copies a contact needs these fields.
    return url.includes('.csv') ? new Response() : Response.json({ id: 'ada', city: 'Oslo' });
  });
  return answered;
}

describe('after its service has hung for an hour', () => {
  const { invoice } = loadExample<{ invoice: Job }>('invoice.ts');
  const packages = { './invoice.ts': { invoice } };
  const withoutBalanceCheck: Edit = [', when: { cents: { gte: cents } }', ''];

  async function expectSuccess(job: Job, host: string, input: unknown): Promise<void> {
    await using local = await startLocal({ jobs: [...new Set([job, invoice])] });
    const answered = hangForAnHour(local, host);

    await local.jobs.submit(job, { key: 'a', input });
    await local.clock.advance(hours(3));

    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'succeeded' });
    expect(answered).not.toEqual([]);
  }

  it('the job in invoice.ts succeeds', () => expectSuccess(invoice, 'accounting', order));

  it.each<[string, string, string, unknown, Edit[]?]>([
    ['ship.ts', 'ship', 'partner', order],
    ['settlement.ts', 'settlement', 'payments', { until: 'today' }],
    ['crm-pause.ts', 'syncContact', 'crm', { customerId: 'ada' }],
    ['copy-contact.ts', 'copyContact', 'crm', { id: 'ada' }],
    ['sync-order.ts', 'syncOrder', 'partner', { customerId: 'ada', orderId: 'a' }],
    ['export-orders.ts', 'exportOrders', 'shop', null],
    ['pay-out.ts', 'payOut', 'bank', { ownerId: 'ada', cents: 100 }, [withoutBalanceCheck]],
  ])('the job in %s succeeds', (file, name, host, input, edits = []) => {
    const job = loadExample<Record<string, Job>>(file, { edits, packages })[name] as Job;
    return expectSuccess(job, host, input);
  });

  it("a job that calls the sample's partner succeeds", () => {
    vi.stubEnv('PARTNER_URL', 'https://partner.example');
    onTestFinished(() => void vi.unstubAllEnvs());
    const run = (step: Parameters<typeof postToPartner>[2]) => postToPartner('/', {}, step);
    return expectSuccess(defineJob({ name: 'post', input: z.null(), run }), 'partner', null);
  });

  it('the queue in from-idempotency-api.ts sends its payment', async () => {
    const { payments } = loadExample<{ payments: Queue }>('from-idempotency-api.ts');
    await using local = await startLocal({ queues: [payments] });
    const answered = hangForAnHour(local, 'payments');

    await local.queue(payments).send({ eventId: 'a', paymentId: 'a', cents: 1 }, { group: 'ada' });
    await local.clock.advance(hours(3));

    expect(answered).toHaveLength(1);
  });

  it('the consumer in mailer.ts sends its mail', async () => {
    const { mailer } = loadExample<{ mailer: Consumer }>('mailer.ts', { packages });
    await using local = await startLocal({ jobs: [invoice], consumers: [mailer] });
    const answered = hangForAnHour(local, 'mail');

    await local.jobs.submit(invoice, { key: 'a', input: order });
    await local.clock.advance(hours(3));

    expect(answered).toHaveLength(1);
  });
});
