import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import {
  days,
  defineJob,
  defineQueue,
  httpFailure,
  permanent,
  transient,
} from '../../../lib/index.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';
import { readFailures } from '../../../lib/tools/operations/failures.ts';
import { previewBulkAction } from '../../../lib/tools/operations/jobs/actions/bulk.ts';
import { readOverview } from '../../../lib/tools/operations/overview.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { plantEndedJobs } from './plant.ts';
import { requireValue, startProject, toWords } from './project.ts';

/** Submits an invoice for each key. It throws the error that `errors` has for it at that time. */
async function failInvoices(errors: Record<string, Error>) {
  const invoice = defineJob({
    name: 'invoice',
    input: v.null(),
    retry: { maxAttempts: 1 },
    async run({ key }) {
      if (key in errors) throw errors[key];
    },
  });
  const project = startProject({ jobs: [invoice] });
  for (const key of Object.keys(errors))
    await project.local.jobs.submit(invoice, { key, input: null });
  await project.settle();
  return { ...project, invoice };
}

const readTitles = async (source: Source) =>
  (await readOverview(source)).alerts.map(({ title }) => toWords(title));

const bug = new TypeError('no total');

describe('an unexpected failure', () => {
  it('needs attention days later, until it is retried, cancelled or erased', async () => {
    const errors: Record<string, Error> = {
      a: bug,
      b: bug,
      c: bug,
      d: permanent('declined', 'no'),
    };
    const { local, source, invoice, settle } = await failInvoices(errors);
    await local.clock.advance(days(3));

    expect(await readTitles(source)).toEqual(['3 invoice jobs have failed unexpectedly']);
    expect(await readFailures(source)).toMatchObject({
      failed: { value: [{ count: 3 }] },
      expected: { value: [] },
    });
    expect((await previewBulkAction(source, { kind: 'retry', filters: {} })).jobs).toHaveLength(3);

    delete errors['a'];
    await local.jobs.retry(invoice, 'a');
    await local.jobs.cancel(invoice, 'b');
    await eraseJob(local.backend, createJobId('invoice', 'c'), { reason: 'asked' });
    await settle();

    expect(await readTitles(source)).toEqual([]);
  });

  it('is not hidden by more expected failures than the overview reads', async () => {
    const { local, source } = await failInvoices({ a: bug });
    await local.clock.advance(days(0.5));
    await plantEndedJobs(source.backend, {
      name: 'invoice',
      count: 1_300,
      status: 'failed',
      expected: true,
    });

    expect(await readTitles(source)).toEqual(['1 invoice job has failed unexpectedly']);
  });

  it('is not taken for the cause of an alarm that fires a day later', async () => {
    const { local, source } = await failInvoices({ a: bug });
    const alarm = { name: 'shop/invoice/Failing', description: '', since: local.clock.now() };
    const paged = { ...source, readAlarms: async () => [alarm] };
    expect(await readTitles(paged)).toHaveLength(1);

    await local.clock.advance(days(1));

    expect(await readTitles(paged)).toContain('The alarm shop/invoice/Failing is firing');
  });
});

describe('the list of failures', () => {
  const answer503 = (host: string) =>
    httpFailure({ status: 503, url: `https://${host}/hook`, headers: new Headers() });
  const missHost = (hostname: string) =>
    new TypeError('fetch failed', {
      cause: Object.assign(new Error(), { code: 'ENOTFOUND', hostname }),
    });

  it.each([
    ['two hosts answer 503', answer503('t-1.example'), answer503('t-2.example')],
    ['two hosts are not found', missHost('t-1.example'), missHost('t-2.example')],
    ['a code is expected only for some', transient('refused', 't-1'), permanent('refused', 't-2')],
  ])('cancels only the jobs of one row if %s', async (_, gone, paying) => {
    const { source } = await failInvoices({ gone, paying });

    const { failed, retrying } = await readFailures(source, { hasMessages: true });
    const row = [failed, retrying]
      .flatMap(requireValue)
      .find(({ message }) => message?.includes('t-1'));
    const filters = { error: row?.errorId };
    const { jobs } = await previewBulkAction(source, { kind: 'cancel', filters });

    expect(row?.count).toBe(1);
    expect(jobs).toMatchObject([{ id: createJobId('invoice', 'gone') }]);
  });

  it('names the queues that have dead letters', async () => {
    const handle = () => Promise.reject(permanent('no-address', 'the address is missing'));
    const mails = defineQueue({ name: 'mails', schema: v.string(), handle });
    const { local, source, settle } = startProject({ queues: [mails] });
    await local.queue(mails).send('welcome', { group: 'ada' });
    await settle();

    expect(requireValue((await readFailures(source)).deadLetters)).toEqual([
      { name: 'mails', count: 1 },
    ]);
  });
});
