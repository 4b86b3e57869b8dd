import { expect, it } from 'vitest';
import { runStress } from './stress/run-stress.ts';

const timeout = 900_000;

it('delivers 20,000 messages and calls to jobs in commit order while processes are killed and the server crashes', {
  timeout,
}, async ({ annotate }) => {
  const result = await runStress('lanekeeper', 20_000);
  await annotate(JSON.stringify(result));

  expect(result).toMatchObject({ lost: 0, uncommitted: 0, overtaking: 0 });
  expect(result.committed).toBeGreaterThanOrEqual(20_000);
  for (const count of [
    result.rollbacks,
    result.kills,
    result.freezes,
    result.restarts,
    result.duplicates,
    result.cancellations,
  ])
    expect(count).toBeGreaterThan(0);
});

it('finds messages out of order if the relay uses created_at and SKIP LOCKED', { timeout }, async ({
  annotate,
}) => {
  const result = await runStress('skip-locked', 2_000);
  await annotate(JSON.stringify(result));

  expect(result.overtaking).toBeGreaterThan(0);
});

it('finds lost messages if the relay reads the ids above the last one that it saw', {
  timeout,
}, async ({ annotate }) => {
  const result = await runStress('last-seen', 2_000);
  await annotate(JSON.stringify(result));

  expect(result.lost).toBeGreaterThan(0);
});
