import { describe, expect, it } from 'vitest';
import type { JobId } from '../../lib/core/ids.ts';
import { sizeLimits } from '../../lib/core/resources.ts';
import { createJobs } from '../../lib/index.ts';
import { jobRowKey } from '../../lib/jobs/job-row.ts';
import type { Row } from '../../lib/ports/store.ts';
import { followUpJob } from '../aws/support/command-record.ts';
import { parseJsonLines } from '../support/cli.ts';
import {
  createCliDeployment,
  createFailedJob,
  createQueuedJob,
  createRetryingJob,
  readJobRow,
  testJob,
} from './deployment.ts';

/** Creates two jobs that failed with the code `bad`, the first of them two hours ago. */
async function setUp() {
  const { backend, lanekeeper } = await createCliDeployment();
  const update = (id: JobId, set: Row) =>
    backend.store.commit([{ kind: 'update', table: 'jobs', key: jobRowKey(id), when: [], set }]);
  const recent = await createFailedJob(backend, 'recent');
  const old = await createFailedJob(backend, 'old');
  await update(old, { changedAt: backend.clock.now() - 7_200_000 });
  const retry = (line: string) => lanekeeper('jobs', 'retry', ...line.split(' '));
  const readStatuses = () =>
    Promise.all([old, recent].map(async (id) => (await readJobRow(backend, id))?.['status']));
  return { backend, lanekeeper, old, recent, update, retry, readStatuses };
}

describe('lanekeeper jobs retry with filters', () => {
  it('retries the failed jobs, oldest first, and leaves out erased ones', async () => {
    const { backend, lanekeeper, old, recent, retry, readStatuses } = await setUp();
    await createQueuedJob(backend, 'queued');
    await lanekeeper(
      'jobs',
      'erase',
      await followUpJob(backend, await createFailedJob(backend, 'erased')),
      '--reason',
      'asked',
    );

    const { code, stdout, stderr } = await retry('--name count --json');

    expect(parseJsonLines(stdout)).toMatchObject([old, recent].map((id) => ({ id, kind: 'done' })));
    expect(stderr).toBe('retried 2 of 2 jobs\n');
    expect([code, await readStatuses()]).toEqual([0, ['queued', 'queued']]);
  });

  it('selects by code, age and name, and changes nothing in a dry run', async () => {
    const { old, recent, update, retry, readStatuses } = await setUp();
    await update(recent, { failure: { code: 'worse', message: 'no' } });
    const effect = 'It runs again with the same input, and its failures count from zero.';

    expect((await retry('--name count --code worse --dry-run')).stdout).toBe(
      `${recent} (dry run): ${effect}\n`,
    );
    expect((await retry('--name count --older-than 1h --dry-run')).stdout).toBe(
      `${old} (dry run): ${effect}\n`,
    );
    expect(await retry('--name sum')).toMatchObject({ code: 0, stdout: '' });
    expect(await readStatuses()).toEqual(['failed', 'failed']);
  });

  it('selects only those that wait for a retry among waiting jobs', async () => {
    const { backend, retry } = await setUp();
    const id = await createRetryingJob(backend, 'retrying');
    const startAt = new Date(backend.clock.now() + 3_600_000);
    await createJobs(backend).submit(testJob, { key: 'later', input: { n: 1 }, startAt });

    const { stdout } = await retry('--name count --status waiting --json');

    expect(parseJsonLines(stdout)).toEqual([{ id, kind: 'done', message: 'Its delay is over.' }]);
    expect(await readJobRow(backend, id)).toMatchObject({ status: 'queued' });
  });

  it('stops at the limit, and says so', async () => {
    const { retry, readStatuses } = await setUp();

    expect((await retry('--name count --limit 1')).stderr).toContain('stopped at 1.');
    expect((await readStatuses()).toSorted()).toEqual(['failed', 'queued']);
  });

  it('goes on after a job whose row is full, and exits with 1', async () => {
    const { backend, old, update, retry, readStatuses } = await setUp();
    const [event] = ((await readJobRow(backend, old))?.['events'] ?? []) as Row[];
    await update(old, {
      events: [{ ...event, json: JSON.stringify('x'.repeat(sizeLimits.events)) }],
    });

    const { code, stderr } = await retry('--name count');

    expect(stderr).toContain(`events-full: job ${old}`);
    expect([code, await readStatuses()]).toEqual([1, ['failed', 'queued']]);
  });
});

describe('lanekeeper jobs retry of a job that has saved an error', () => {
  async function setUpRefund() {
    const { backend, old, update, ...rest } = await setUp();
    const step = (rank: number) => ({ time: backend.clock.now(), generation: 1, rank });
    await update(old, {
      'step#charge': step(1),
      'step#ship': { ...step(2), failure: { code: 'bad', message: 'no' } },
      'step#refund': step(3),
      replaysFailure: true,
    });
    return { old, ...rest };
  }

  it('asks for --from, lists the steps that run again, and acts only with --yes', async () => {
    const { old, retry, readStatuses } = await setUpRefund();

    const plain = await retry(old);
    const listing = await retry(`${old} --from charge`);

    expect([plain.code, listing.code]).toEqual([1, 1]);
    expect(plain.stderr).toMatch(/^retry-needs-step: /);
    expect(listing.stdout).toContain('gets there: "charge", "ship", "refund"');
    expect(listing.stderr).toContain('add --yes');
    expect(await readStatuses()).toEqual(['failed', 'failed']);
    expect((await retry(`${old} --from charge --yes`)).code).toBe(0);
    expect(await readStatuses()).toEqual(['queued', 'failed']);
  });

  it('leaves it out of a retry by name, says so, and exits with 1', async () => {
    const { retry, readStatuses } = await setUpRefund();

    const { code, stderr } = await retry('--name count');

    expect(stderr).toContain('This leaves out 1 job that would only replay');
    expect([code, await readStatuses()]).toEqual([1, ['failed', 'queued']]);
  });
});

describe('lanekeeper jobs retry --input', () => {
  it('replaces the input, unless it is invalid or this is a dry run', async () => {
    const { backend, old, retry } = await setUp();
    const correct = (rest: string) =>
      retry(`${old} --config test/cli/count.config.ts --input ${rest}`);

    expect((await correct('{}')).stderr).toMatch(/^input-invalid: /);
    expect((await correct('{"n":2} --dry-run')).stdout).toContain(
      '(dry run): It runs again with the new input',
    );
    expect((await correct('{"n":3}')).stdout).toBe(`${old}: The job runs again.\n`);
    expect(await readJobRow(backend, old)).toMatchObject({ status: 'queued', input: '{"n":3}' });
  });
});
