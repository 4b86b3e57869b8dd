import { expect, it, vi } from 'vitest';
import * as z from 'zod';
import { defineJob, permanent } from '../../../lib/index.ts';
import { createCli } from '../../support/cli.ts';
import { startOperator } from './on-call.ts';

/** Lets the job with an old address fail, submits a job with a new address, and then retries the failed job. */
async function retryOldAddress(onFailure: 'block' | 'continue', answer?: string, flags = '') {
  const world = { isFixed: false, address: 'none' };
  const move = defineJob({
    name: 'move',
    input: z.null(),
    group: { key: () => 'ada', onFailure },
    async run({ key }) {
      if (key === 'old' && !world.isFixed) throw permanent('refused', 'the address was refused');
      world.address = key;
    },
  });
  const { local, source, settle } = startOperator({ jobs: [move] });
  for (const key of ['old', 'new']) await local.jobs.submit(move, { key, input: null });
  await settle();
  world.isFixed = true;
  const ask = answer === undefined ? undefined : vi.fn(async () => answer);
  const { code, stderr } = await createCli(source, ask)(`jobs retry move old ${flags}`.trim());
  await settle();
  return { code, stderr, address: world.address, questions: ask?.mock.calls.length };
}

const stderr = expect.stringMatching(
  /end of the group ada, so it can overwrite the work of newer.*runs again with the same input/s,
);

it('asks before a retry only if the job would move to the end of its group', async () => {
  const refused = await retryOldAddress('continue', 'n');
  const confirmed = await retryOldAddress('continue', 'y');
  const blocking = await retryOldAddress('block', 'n');

  expect(refused).toEqual({ code: 1, stderr, address: 'new', questions: 1 });
  expect(confirmed).toEqual({ code: 0, stderr, address: 'old', questions: 1 });
  expect(blocking).toEqual({ code: 0, stderr: '', address: 'new', questions: 0 });
});

it('needs --yes in a script to move a job to the end of its group', async () => {
  const refused = await retryOldAddress('continue');
  const confirmed = await retryOldAddress('continue', undefined, '--yes');

  expect(refused).toEqual({ code: 1, stderr, address: 'new' });
  expect(confirmed).toEqual({ code: 0, stderr, address: 'old' });
});
