import { expect, it } from 'vitest';
import { runNinetyDays } from './ninety-days.ts';

it('shrinks the jobs of 90 days to those of the last 30, with no event lost and no object left behind', async () => {
  expect(await runNinetyDays(900)).toMatchObject({ events: 900, jobsLeft: 280, objectsLeft: 252 });
});
