import { hours } from 'lanekeeper';
import { expect, it } from 'vitest';
import { readDump } from '../support/dump.ts';
import { loadDump } from '../support/load-dump.ts';
import { startStack } from '../support/stack.ts';
import { defineApp } from './app.ts';

it("today's code finishes the dump's work with its generated defaults, and expires its job", async () => {
  const { config, vouchers, caller, report } = defineApp('new');
  await using stack = startStack({ ...config, now: new Date('2026-03-01T00:10Z'), seed: 2 });
  await loadDump(stack.parts, readDump(`${import.meta.dirname}/dump`));
  const { jobs, clock } = stack.local;
  expect(await jobs.get(report, 'done')).toMatchObject({ status: 'succeeded' });

  await clock.advance(hours(26));

  const [inRow, inS3] = await Promise.all(
    ['in-row', 'in-s3'].map((key) => jobs.get(vouchers, key)),
  );
  expect(inRow).toMatchObject({ output: { last: 'old-2', year: 2030 } });
  expect(inS3).toMatchObject({ output: { last: 'old-204', year: 2030 } });
  expect(await jobs.readStep(caller, 'parent', 'look')).toEqual({ kind: 'missing' });
  expect(await jobs.get(report, 'done')).toBeUndefined();
  await expect(stack.run('jobs retry ship --status failed --yes')).rejects.toThrow(
    /completed\s+with\s+writes/,
  );
});
