import { describe, expect, it, onTestFinished } from 'vitest';
import { createJobs, defineJob, type Job, minutes } from '../../../lib/index.ts';
import { reindexJobs } from '../../../lib/jobs/maintenance/reindex.ts';
import { startLocalSource } from '../../support/local-source.ts';
import { defineReport, input, request } from './dynamic-helpers.ts';

const { report } = defineReport();
const yearly = request('ada', '0 0 1 7 *');

/** Starts a stack whose timer has run once. */
async function startStack(job: Job) {
  const { local, parts } = startLocalSource({ jobs: [job] }, { runsIdleScheduledRules: true });
  onTestFinished(() => local[Symbol.asyncDispose]() as Promise<void>);
  await local.clock.advance(minutes(1));
  /** Lets time pass, and returns the names of the jobs that were reported meanwhile. */
  async function reportsIn(count: number): Promise<readonly string[]> {
    const { length } = local.telemetry('schedules-not-deployed');
    await local.clock.advance(minutes(count));
    return local
      .telemetry('schedules-not-deployed')
      .slice(length)
      .map(({ jobName }) => jobName);
  }
  return {
    local,
    client: createJobs(local.backend),
    deployed: parts.topology.deployedJobs,
    reportsIn,
  };
}

describe('schedules that nothing runs', () => {
  it.each([
    ['their job', (deployed: object) => Reflect.deleteProperty(deployed, 'report')],
    ['the setting', (deployed: object) => Reflect.set(deployed, 'report', {})],
  ])('are reported if a deployment removes %s, until it is restored', async (_, remove) => {
    const { client, deployed, reportsIn } = await startStack(report);
    await client.schedule(report, yearly);
    expect(await reportsIn(15)).toEqual([]);

    const before = { ...deployed };
    remove(deployed);
    expect(await reportsIn(10)).toEqual([]);
    expect(await reportsIn(2)).toEqual(['report', 'report']);

    Object.assign(deployed, before);
    expect(await reportsIn(2)).toEqual([]);
  });

  it('are reported if the stack has never allowed them, until they are removed', async () => {
    const plain = defineJob({ name: 'report', input, async run() {} });
    const { local, client, reportsIn } = await startStack(plain);
    await client.schedule(report, yearly);

    expect(await reportsIn(12)).toEqual(['report', 'report']);
    expect((await reindexJobs(local.backend)).problems).toEqual([
      expect.stringContaining('the schedules of job "report" don\'t run'),
    ]);

    await client.unschedule(report, 'ada');
    expect(await reportsIn(15)).toEqual([]);
    expect(local.row('messages', { pk: 'job-names', sk: '@report' })).toBeUndefined();
  });
});
