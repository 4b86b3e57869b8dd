// A request that hangs until the handler's signal fires uses up an attempt, so each example needs a timeout of its own.
// That timeout must still wait for a slow service, which would otherwise get the same request again.

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';
import { postToPartner } from '../../../functions/partner.ts';
import { milliseconds, seconds } from '../../../lib/core/time.ts';
import {
  type Consumer,
  type Duration,
  days,
  defineJob,
  hours,
  type Job,
  type Queue,
} from '../../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { type Edit, loadExample, serve } from './examples.ts';
import { order } from './repairs.ts';

interface Service {
  readonly hangsFor: Duration;
  /** How long a response takes once the service no longer hangs. */
  readonly responseTime: Duration;
}

/** Answers the requests whose URL contains `urlPart`. Returns the growing list of those that don't hang. */
function startService({ clock }: LocalEnvironment, urlPart: string, service: Service): string[] {
  const recoversAt = clock.now() + service.hangsFor;
  const received: string[] = [];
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
    if (!url.includes(urlPart)) return new Response();
    const isHanging = clock.now() < recoversAt;
    if (!isHanging) received.push(url);
    await clock.sleep(isHanging ? days(1) : service.responseTime, init?.signal ?? undefined);
    init?.signal?.throwIfAborted();
    // An empty page ends the export, and the jobs that charge a card or copy a contact need these fields.
    return url.includes('.csv')
      ? new Response()
      : Response.json({ id: 'ada', city: 'Oslo', accepted: true });
  });
  return received;
}

describe.each<[string, Service]>([
  ['after its service has hung for an hour', { hangsFor: hours(1), responseTime: seconds(0) }],
  ['if its service needs 20 seconds', { hangsFor: hours(0), responseTime: seconds(20) }],
])('%s', (_, service) => {
  const { invoice } = loadExample<{ invoice: Job }>('invoice.ts');
  const packages = { './invoice.ts': { invoice } };
  const withoutBalanceCheck: Edit = [', when: { cents: { gte: cents } }', ''];

  async function expectSuccess(job: Job, urlPart: string, input: unknown): Promise<void> {
    await using local = await startLocal({ jobs: [...new Set([job, invoice])] });
    const received = startService(local, urlPart, service);

    await local.jobs.submit(job, { key: 'a', input });
    await local.clock.advance(hours(3));

    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'succeeded' });
    expect(received).toHaveLength(1);
  }

  it('the job in invoice.ts succeeds', () => expectSuccess(invoice, 'accounting', order));

  it.each<[string, string, string, unknown, Edit[]?]>([
    ['charge.ts', 'charge', 'payments', order],
    ['charge-card.ts', 'chargeCard', 'payments', order],
    ['ship.ts', 'ship', 'partner', order],
    // The job's schedule sends requests for other dates, which don't count.
    ['settlement.ts', 'settlement', 'settlements/today', { until: 'today' }],
    ['crm-pause.ts', 'syncContact', 'crm', { customerId: 'ada' }],
    ['copy-contact.ts', 'copyContact', 'crm', { id: 'ada' }],
    ['sync-order.ts', 'syncOrder', 'partner', { customerId: 'ada', orderId: 'a' }],
    ['export-orders.ts', 'exportOrders', 'shop', null],
    ['pay-out.ts', 'payOut', 'bank', { ownerId: 'ada', cents: 100 }, [withoutBalanceCheck]],
  ])('the job in %s succeeds', (file, name, urlPart, input, edits = []) => {
    const job = loadExample<Record<string, Job>>(file, { edits, packages })[name] as Job;
    return expectSuccess(job, urlPart, input);
  });

  it('a job that calls the helper in post.ts succeeds', () => {
    const { post } = loadExample<{ post: typeof postToPartner }>('post.ts');
    const run = (step: Parameters<typeof post>[2]) => post('charges', {}, step);
    return expectSuccess(defineJob({ name: 'post', input: z.null(), run }), 'partner', null);
  });

  it("a job that calls the sample's partner succeeds", () => {
    vi.stubEnv('PARTNER_URL', 'https://partner.example');
    onTestFinished(() => void vi.unstubAllEnvs());
    const run = (step: Parameters<typeof postToPartner>[2]) => postToPartner('/', {}, step);
    return expectSuccess(defineJob({ name: 'post', input: z.null(), run }), 'partner', null);
  });

  it.each([
    ['from-idempotency-api.ts', 'payments', 'payments', { eventId: 'a', paymentId: 'a', cents: 1 }],
    ['orders.ts', 'orders', 'partner', { id: 'a', ...order }],
  ])('the queue in %s sends its request', async (file, name, urlPart, body) => {
    const queue = loadExample<Record<string, Queue>>(file)[name] as Queue;
    await using local = await startLocal({ queues: [queue] });
    const received = startService(local, urlPart, service);

    await local.queue(queue).send(body, { group: 'ada' });
    await local.clock.advance(hours(3));

    expect(received).toHaveLength(1);
  });

  it('the consumer in mailer.ts sends its mail', async () => {
    const { mailer } = loadExample<{ mailer: Consumer }>('mailer.ts', { packages });
    await using local = await startLocal({ jobs: [invoice], consumers: [mailer] });
    const received = startService(local, 'mail', service);

    await local.jobs.submit(invoice, { key: 'a', input: order });
    await local.clock.advance(hours(3));

    expect(received).toHaveLength(1);
  });
});
