import { text } from 'node:stream/consumers';
import { assert, describe, expect, it } from 'vitest';
import type { Consumer, Job, Queue } from '../../../lib/index.ts';
import { replayEvents } from '../../../lib/jobs/outbox/replay.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { getFile } from '../../support/job-file.ts';
import { connectionRefused, type Edit, fakeServer, loadExample, repeat } from './examples.ts';

const { invoice } = loadExample<{ invoice: Job }>('invoice.ts');
const order = { customerId: 'customer-7', cents: 1200 };

async function runJob(local: LocalEnvironment, job: Job, input: object = order, key = 'order-1') {
  await local.jobs.submit(job, { key, input });
  await local.runUntilIdle();
  return local.jobs.get(job, key);
}

describe('"Run a job"', () => {
  type Checkout = { handler(order: object): Promise<string> };

  it('makes one invoice of two submissions, although the server fails', async () => {
    const requests = fakeServer(503, 500);
    await using local = await startLocal({ jobs: [invoice] });
    const { handler } = loadExample<Checkout>('checkout.ts', local);

    expect(await handler({ id: 'order-1', ...order })).toBe('queued');
    await local.runUntilIdle();
    expect(await handler({ id: 'order-1', ...order })).toBe('succeeded');

    expect(requests.map(({ key }) => key)).toEqual(repeat(String(requests[0]?.key), 3));
    expect(local.events(invoice)).toMatchObject([{ data: order }]);
  });

  it.each([
    [{ id: 'order-1', cents: 1 }, 'job-key-conflict'],
    [{ id: 'order-2', customerId: 'x'.repeat(1_025) }, 'group-id-invalid'],
  ])('refuses %j with %s', async (change, code) => {
    await using local = await startLocal({ jobs: [invoice] });
    const { handler } = loadExample<Checkout>('checkout.ts', local);
    await handler({ id: 'order-1', ...order });

    await expect(handler({ ...order, ...change })).rejects.toMatchObject({ code });
  });
});

describe('"Run it locally"', () => {
  it('writes a receipt', async () => {
    const { receipt } = loadExample<{ receipt: Job }>('receipt.ts');
    await using local = await startLocal({ jobs: [receipt] });

    await runJob(local, receipt, { cents: order.cents });

    const result = await getFile(local.jobs, receipt, 'order-1');
    assert(result);
    expect(await text(result.open())).toBe('Paid: 1200 cents');
  });
});

describe('"Call an API that fails"', () => {
  const { charge } = loadExample<{ charge: Job }>('charge.ts');

  it.each([401, 403, 503, connectionRefused])(
    'outlasts %s, and always sends the same key',
    async (reply) => {
      const requests = fakeServer(...repeat(reply, 10), Response.json({ accepted: true }));
      await using local = await startLocal({ jobs: [charge] });

      expect(await runJob(local, charge)).toMatchObject({ status: 'succeeded' });
      expect(requests.map(({ key }) => key)).toEqual(repeat(String(requests[0]?.key), 11));
    },
  );

  it.each([
    ['a declined card', [Response.json({ accepted: false })]],
    ['one 400', [400]],
    ['six times 500', repeat(500, 6)],
  ])('fails after %s', async (_, replies) => {
    const requests = fakeServer(...replies);
    await using local = await startLocal({ jobs: [charge] });

    expect(await runJob(local, charge)).toMatchObject({ status: 'failed' });
    expect(requests).toHaveLength(replies.length);
  });

  it('retries a permanent error that is only the cause of an ordinary error', async () => {
    const wrap: Edit = [/(!accepted\) throw )(.*);/, "$1new Error('no payment', { cause: $2 });"];
    const wrapped = loadExample<{ charge: Job }>('charge.ts', { edits: [wrap] }).charge;
    fakeServer(Response.json({ accepted: false }), Response.json({ accepted: true }));
    await using local = await startLocal({ jobs: [wrapped] });

    expect(await runJob(local, wrapped)).toMatchObject({ status: 'succeeded' });
  });
});

describe('"Fan out to other jobs"', () => {
  it('bills each customer, and counts the invoice that failed', async () => {
    const { billingRun } = loadExample<{ billingRun: Job }>('billing-run.ts');
    const requests = fakeServer();
    await using local = await startLocal({ jobs: [billingRun, invoice] });
    const charges = [500, 0, 700].map((cents, i) => ({ customerId: `customer-${i}`, cents }));

    expect(await runJob(local, billingRun, { charges })).toMatchObject({
      output: { succeeded: 2, failed: 1 },
    });
    expect(requests).toHaveLength(2);
  });

  it.each([
    [503, 1],
    [400, 0],
  ])('follows a shipment that first gets %i with %i invoices', async (status, invoices) => {
    const { ship } = loadExample<{ ship: Job }>('ship.ts');
    fakeServer(status);
    await using local = await startLocal({ jobs: [ship, invoice] });

    await runJob(local, ship);

    expect(local.events(invoice)).toHaveLength(invoices);
  });
});

describe('"Write result files"', () => {
  async function* breakOff() {
    yield Buffer.from('the who');
    throw new TypeError('terminated', { cause: { code: 'UND_ERR_SOCKET' } });
  }

  it('offers neither an error page nor half a file, and only to its customer', async () => {
    type Download = { download(customerId: string, month: string): Promise<object> };
    const { statement } = loadExample<{ statement: Job }>('statement.ts');
    fakeServer(
      503,
      202,
      new Response(ReadableStream.from(breakOff())),
      new Response('the whole file'),
    );
    await using local = await startLocal({ jobs: [statement] });
    const { download } = loadExample<Download>('download.ts', local);

    await local.jobs.submit(statement, {
      key: 'customer-7:may',
      input: { customerId: order.customerId },
    });
    expect(await download('customer-7', 'may')).toEqual({ statusCode: 202 });
    await local.runUntilIdle();

    const result = await getFile(local.jobs, statement, 'customer-7:may');
    assert(result);
    expect(await text(result.open())).toBe('the whole file');
    expect(await download('customer-7', 'may')).toMatchObject({ statusCode: 303 });
    expect(await download('customer-8', 'may')).toEqual({ statusCode: 404 });
  });
});

describe('"Start jobs from a queue"', () => {
  it('starts one job for an order that arrives twice', async () => {
    fakeServer();
    const { checkouts } = loadExample<{ checkouts: Queue }>('checkouts.ts');
    await using local = await startLocal({ jobs: [invoice], queues: [checkouts] });

    for (const group of ['a', 'b'])
      await local.queue(checkouts).send({ ...order, orderId: 'order-1' }, { group });
    await local.runUntilIdle();

    expect(local.events(invoice)).toMatchObject([{ type: 'invoice.succeeded' }]);
    expect(local.queue(checkouts).deadLetters()).toEqual([]);
  });
});

describe('"React to a finished job"', () => {
  it('retries the mail with the id of the event, and skips a duplicate and a failed job', async () => {
    const requests = fakeServer(200, 503);
    const { mailer } = loadExample<{ mailer: Consumer }>('mailer.ts');
    await using local = await startLocal({ jobs: [invoice], consumers: [mailer] });
    local.faults.deliverTwice('mailer.fifo');

    await runJob(local, invoice);
    await runJob(local, invoice, { ...order, cents: 0 }, 'order-2');

    const body = '{"customerId":"customer-7","orderId":"order-1"}';
    const mail = { id: 'invoice-mails', key: local.events(invoice)[0]?.id, body };
    expect(requests.slice(1)).toEqual([mail, mail]);
    expect(local.telemetry('event-duplicate')).toHaveLength(1);
  });
});

describe('"Build a projection and replay events"', () => {
  const settings = { jobs: [invoice] };
  const readCents = (local: LocalEnvironment) =>
    ['invoice#order-1', 'invoice#order-2', 'total'].map(
      (sk) => local.row('customers', { pk: 'customer-7', sk })?.['cents'],
    );

  /** The second invoice fails, and succeeds after a retry. */
  async function runInvoices(local: LocalEnvironment) {
    fakeServer(200, 400);
    await runJob(local, invoice);
    await runJob(local, invoice, { ...order, cents: 800 }, 'order-2');
    await local.jobs.retry(invoice, 'order-2');
    await local.runUntilIdle();
  }

  it('has the rows that the page shows, although an event arrives twice', async () => {
    const { overview } = loadExample<{ overview: Consumer }>('overview.ts');
    await using local = await startLocal({ ...settings, consumers: [overview] });
    local.faults.deliverTwice('overview.fifo');

    await runInvoices(local);

    expect(local.triggeredFaults()).toHaveLength(1);
    expect(readCents(local)).toEqual([1200, 800, 2000]);
  });

  it('gets the same rows from a replay, even if that runs twice', async () => {
    const { overview } = loadExample<{ overview: Consumer }>('overview.ts');
    await using local = await startLocal({ ...settings, consumers: [overview] });
    await runInvoices(local);
    for await (const { pk, sk } of local.backend.store.scan('customers')) {
      const key = { pk: String(pk), sk: String(sk) };
      await local.backend.store.commit([{ kind: 'delete', table: 'customers', key, when: [] }]);
    }

    for (let run = 0; run < 2; run++) {
      await replayEvents(local.backend, { since: '2000-01-01T00:00Z' }, { for: ['overview'] });
      await local.runUntilIdle();
    }

    expect(readCents(local)).toEqual([1200, 800, 2000]);
  });
});
