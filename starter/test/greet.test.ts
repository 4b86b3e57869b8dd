import { startLocal } from 'lanekeeper/local';
import { expect, it } from 'vitest';
import { greet } from '../functions/greet.ts';
import config from '../lanekeeper.config.ts';

const signUp = { key: 'sign-up-1', input: { customerId: 'c-1', name: 'Ada' } };

it('greets once if the same key is submitted twice', async () => {
  await using local = await startLocal(config);

  await local.jobs.submit(greet, signUp);
  await local.jobs.submit(greet, signUp);
  await local.runUntilIdle();

  expect(local.events(greet)).toMatchObject([{ type: 'greet.succeeded', data: { name: 'Ada' } }]);
});

it('greets once if the first worker crashes', async () => {
  await using local = await startLocal(config);
  local.faults.crash({ at: 'complete', when: 'before' });

  await local.jobs.submit(greet, signUp);
  await local.runUntilIdle();

  expect(local.triggeredFaults()).toHaveLength(1);
  expect(local.events(greet)).toMatchObject([{ type: 'greet.succeeded' }]);
});
