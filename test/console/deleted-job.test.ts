import * as v from 'valibot';
import { expect, it, onTestFinished } from 'vitest';
import { createProjectPlayground } from '../../lib/console/playground.ts';
import { ConsoleSession } from '../../lib/console/session.ts';
import { days, defineJob } from '../../lib/index.ts';

it('removes a job and its events from the console after its retention', async () => {
  const job = defineJob({
    name: 'a',
    input: v.null(),
    retention: days(1),
    run: async () => {},
  });
  const session = new ConsoleSession(() => createProjectPlayground({ jobs: [job] }, 'a'), 1);
  onTestFinished(() => session.close());
  const countEntries = () => [session.view.list('job').length, session.view.list('event').length];
  await session.handle({ kind: 'submit', jobName: 'a', key: 'a', input: null });
  await session.handle({ kind: 'advance', seconds: 60 });
  expect(countEntries()).toEqual([1, 1]);

  await session.handle({ kind: 'advance', seconds: 2 * 86_400 });

  expect(countEntries()).toEqual([0, 0]);
});
