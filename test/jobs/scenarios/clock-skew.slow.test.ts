import { describe, expect, it } from 'vitest';
import { hours, minutes } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import {
  createLargeInput,
  finalEventTypes,
  fullPathJob,
  type PathOutcome,
} from '../../support/full-path-job.ts';
import { getFile } from '../../support/job-file.ts';
import { listKeys } from '../helpers.ts';

describe.each([
  ['an hour ahead of', hours(1)],
  ['an hour behind', -hours(1)],
  ['ten seconds ahead of', 10_000],
])('workers whose clocks are %s the others’', (_, skew) => {
  it.each<[PathOutcome, readonly number[]]>([
    ['complete', [skew, 0]],
    ['complete', [0, skew]],
    ['retry-later', [skew, 0]],
    ['fail', [0, skew]],
  ])('end each job once and leave no orphans (%s)', async (outcome, skews) => {
    await using local = await startLocal({ jobs: [fullPathJob], clockSkews: skews });
    local.faults.deliverTwice('job-walk.fifo');
    const frozen = local.faults.freeze({ at: 'write', when: 'after' });
    const keys = ['a', 'b', 'c', 'd'];
    for (const key of keys)
      await local.jobs.submit(fullPathJob, { key, input: createLargeInput(outcome) });
    await local.clock.advance(minutes(10));
    frozen.thaw();

    const idleResult = await local.runUntilIdle();

    expect(idleResult).toEqual({ kind: 'idle' });
    const events = local.events(fullPathJob);
    expect(events.map(({ type }) => type)).toEqual(keys.map(() => finalEventTypes[outcome]));
    expect(events.map(({ sequence }) => sequence)).toEqual([1, 1, 1, 1]);
    const results = await Promise.all(keys.map((it) => getFile(local.jobs, fullPathJob, it)));
    const promoted = results.flatMap((it) => it?.key ?? []);
    expect(promoted).toHaveLength(outcome === 'fail' ? 0 : 4);
    expect(await listKeys(local.backend.bucket)).toEqual(promoted.sort());
  });
});
