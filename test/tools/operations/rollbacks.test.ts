import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { createJobs, defineJob, hours, minutes } from '../../../lib/index.ts';
import { createCli } from '../../support/cli.ts';
import { payout, startProject } from './project.ts';

const empty = { input: v.null(), async run() {} };
const request = { key: 'a', input: null };

describe('after a rollback', () => {
  it('a job that newer code has begun counts as failing, and status names its version', async () => {
    const { local, source, store, submit } = startProject();
    const key = jobRowKey(await submit('a', 'sleep'));
    const setVersion = (codeVersion: number) =>
      store.commit([{ table: 'jobs', key, when: [], kind: 'update', set: { codeVersion } }]);
    await setVersion(2);
    await local.clock.advance(minutes(3 * 60 + 12));

    expect(local.telemetry('attempt-failed').at(-1)?.failingFor).toBeGreaterThan(minutes(10));
    expect((await createCli(source)('status')).stdout).toContain('began with "codeVersion" 2');

    await setVersion(1);
    await local.clock.advance(minutes(2));
    expect(await local.jobs.get(payout, 'a')).toMatchObject({ status: 'succeeded' });
    expect((await createCli(source)('status')).code).toBe(0);
  });

  it('status blames the schema for a refused input, and not a service', async () => {
    const { local, source } = startProject({
      jobs: [defineJob({ ...empty, name: 'invoice', input: v.string() })],
    });
    await createJobs(local.backend).submit(defineJob({ ...empty, name: 'invoice' }), request);
    await local.clock.advance(minutes(11));

    expect((await createCli(source)('status')).stdout).toContain(
      'an input that the deployed schema refuses',
    );
  });

  it.each([
    ['group', { group: { name: 'seller', key: () => 'ada' } }],
    ['limit', { limit: { name: 'bank', concurrency: 1 } }],
  ])(
    'a job that shares a %s with a removed one is reported twice an hour, and status names that',
    async (_, shared) => {
      const charge = defineJob({ ...empty, ...shared, name: 'charge' });
      const refund = defineJob({ ...empty, ...shared, name: 'refund' });
      const { local, source, settle } = startProject({ jobs: [charge] });
      await createJobs(local.backend).submit(refund, request);
      await settle();
      const { id } = await local.jobs.submit(charge, request);
      await local.clock.advance(hours(1.75));

      expect(local.telemetry('job-overdue').filter(({ job }) => job === id)).toHaveLength(2);
      expect((await createCli(source)('status charge')).stdout).toContain(
        'Some charge jobs wait for the job refund, which is no longer deployed',
      );
    },
  );

  it('status names a child only once it is removed', async () => {
    const mail = defineJob({ ...empty, name: 'mail', run: (job) => job.sleep('pause', hours(1)) });
    const order = defineJob({
      ...empty,
      name: 'order',
      uses: [mail],
      run: (job) => job.call('receipt', mail, request),
    });
    const { local, source } = startProject({ jobs: [order, mail] });
    await local.jobs.submit(order, request);
    await local.clock.advance(minutes(11));
    const catalog = {
      ...source.catalog,
      jobs: source.catalog.jobs.filter(({ name }) => name !== 'mail'),
    };

    expect((await createCli(source)('status order')).code).toBe(0);
    expect((await createCli({ ...source, catalog })('status')).stdout).toContain(
      'Some order jobs wait for the job mail',
    );
  });
});
