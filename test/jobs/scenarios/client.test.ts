import { describe, expect, it } from 'vitest';
import { defineJob, hours, minutes, permanent, seconds } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/start-local.ts';
import { byCustomer, range, request, task } from '../../support/tasks.ts';
import { startMetered } from './helpers.ts';

/** Fails for the customer `broken`, and sleeps for `slow`. */
const report = defineJob({
  name: 'report',
  input: task,
  group: byCustomer,
  async run(job) {
    if (job.input.customer === 'broken') throw permanent('no-data', 'nothing to report');
    if (job.input.customer === 'slow') await job.sleep('pause', hours(1));
    return job.input.n;
  },
});

const plain = defineJob({ name: 'plain', input: task, run: async () => {} });

describe('jobs.submitMany', () => {
  it('sends the messages of its jobs without the relay', async () => {
    await using local = await startLocal({ jobs: [plain] });
    local.faults.outage('stream', hours(1));

    const requests = range(25).map((n) => request('ada', n));
    expect(await local.jobs.submitMany(plain, [...requests, ...requests])).toEqual({ created: 25 });
    await local.clock.advance(seconds(1));

    expect(local.telemetry('job-succeeded')).toHaveLength(25);
  });

  it('names a bad request, and creates no job', async () => {
    await using local = await startLocal({ jobs: [plain] });

    const submission = local.jobs.submitMany(plain, [
      request('ada', 0),
      { ...request('ada', 1), key: '' },
    ]);

    await expect(submission).rejects.toThrow(/^requests\[1\]: a job key must be/);
    expect(await local.jobs.list(plain).toArray()).toEqual([]);
  });
});

describe('jobs.wait', () => {
  it('returns the job at the timeout, and once it has ended', async () => {
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.submit(report, request('slow', 7));
    const start = local.clock.now();

    const early = await local.jobs.wait(report, 'slow-7', { timeout: seconds(10) });
    expect([early.status, local.clock.now() - start]).toEqual(['waiting', seconds(10)]);
    await local.clock.advance(minutes(59));

    expect(await local.jobs.wait(report, 'slow-7', { timeout: hours(1) })).toMatchObject({
      output: 7,
    });
  });

  it('throws for a job that was never submitted', async () => {
    await using local = await startLocal({ jobs: [report] });

    await expect(local.jobs.wait(report, 'typo', { timeout: hours(1) })).rejects.toThrow(
      // Submitting a job whose retention is over would charge its customer again.
      /no job "report" has the key "typo"\. Check the key.* deleted .* would repeat its work/,
    );
  });
});

describe('jobs.list', () => {
  async function startWithJobs() {
    const local = startMetered({ jobs: [report, plain] });
    await local.jobs.submit(plain, request('slow', 0));
    for (const n of range(3))
      for (const customer of ['ada', 'broken', 'slow']) {
        await local.jobs.submit(report, request(customer, n));
        await local.clock.advance(seconds(1));
      }
    return local;
  }

  it.each([
    [{}, 'slow-2 broken-2 ada-2 slow-1 broken-1 ada-1 slow-0 broken-0 ada-0'],
    [{ status: 'failed' }, 'broken-2 broken-1 broken-0'],
    [{ status: 'succeeded' }, 'ada-2 ada-1 ada-0'],
    [{ group: 'slow' }, 'slow-2 slow-1 slow-0'],
    [{ group: 'slow', status: 'failed' }, ''],
  ] as const)('lists the jobs of a kind newest first, with the filter %j', async (filter, keys) => {
    await using local = await startWithJobs();

    const jobs = await local.jobs.list(report, filter).toArray();

    expect(jobs.map(({ key }) => key).join(' ')).toBe(keys);
  });

  it('lists the waiting jobs', async () => {
    await using local = await startWithJobs();

    const jobs = await local.jobs.list(report, { status: 'waiting' }).toArray();

    expect(jobs.map(({ key }) => key).sort()).toEqual(['slow-0', 'slow-1', 'slow-2']);
  });

  it('reads only the failed jobs to list them', async () => {
    await using local = await startWithJobs();
    local.meter.requests = 0;

    await local.jobs.list(report, { status: 'failed' }).toArray();

    // Expected and unexpected failures have 8 shards each. Each shard takes a query, and each job a read.
    expect(local.meter.requests).toBe(2 * 8 + 3);
  });

  it('refuses an unknown status, and a group of a job that has none', async () => {
    await using local = await startLocal({ jobs: [plain] });

    expect(() => local.jobs.list(plain, { status: 'done' as never })).toThrow('got "done"');
    expect(() => local.jobs.list(plain, { group: 'ada' })).toThrow('job "plain" has no group');
  });
});
