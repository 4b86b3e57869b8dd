import { describe, expect, it } from 'vitest';
import { canaryJobName, durations } from '../../lib/core/resources.ts';
import { hours, minutes, seconds } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { subscribeHandler } from '../support/consumers.ts';
import { createLargeInput, fullPathJob } from '../support/full-path-job.ts';

const isLate = ({ latency }: { readonly latency: number }): boolean =>
  latency >= durations.canaryTimeout;

describe('the canary in a local environment', () => {
  it('is sent every 5 minutes and arrives in time, even without jobs', async () => {
    await using local = await startLocal({ canary: true });

    await local.clock.advance(hours(1));

    expect(local.telemetry('canary')).toHaveLength(11);
    expect(local.telemetry('canary').every(({ hasArrived }) => hasArrived)).toBe(true);
    expect(local.telemetry('canary').filter(isLate)).toEqual([]);
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
  });

  it('leaves no job rows behind after outages', async () => {
    await using local = await startLocal({ canary: true });
    local.faults.outage('stream', minutes(20));
    await local.clock.advance(minutes(32));
    local.faults.outage('sqs', minutes(20));
    await local.clock.advance(hours(2));

    await local.runUntilIdle();

    const rows: unknown[] = [];
    for await (const row of local.backend.store.scan('jobs')) rows.push(row);
    expect(rows).toEqual([]);
  });

  it('never reaches a consumer', async () => {
    const sources: string[] = [];
    await using local = await startLocal({
      canary: true,
      jobs: [fullPathJob],
      consumers: [
        subscribeHandler('audit', () => async ({ Records }) => {
          sources.push(...Records.map(({ body }) => JSON.parse(body).source));
          return { batchItemFailures: [] };
        }),
      ],
    });
    await local.jobs.submit(fullPathJob, { key: 'a', input: createLargeInput('complete') });

    await local.clock.advance((minutes(30) + seconds(1)) as never);

    expect(new Set(sources)).toEqual(new Set([`/lanekeeper/${fullPathJob.name}`]));
    expect(local.telemetry('canary').length).toBeGreaterThan(3);
    expect(sources).not.toContain(`/lanekeeper/${canaryJobName}`);
  });
});
