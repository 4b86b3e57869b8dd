import * as v from 'valibot';
import { expect, it } from 'vitest';
import { scheduleRowKey } from '../../../lib/core/stored/schedule-keys.ts';
import { createJobs, days, defineJob } from '../../../lib/index.ts';
import { startProject, waitUntil } from './project.ts';

/** The test submits with this definition. The code that runs is in `config`. */
const remind = defineJob({
  name: 'remind',
  input: v.null(),
  run: async () => {},
});

const config = `
  import * as v from 'valibot';
  const remind = defineJob({
    name: 'remind',
    input: v.null(),
    schedules: { yearly: { cron: '0 0 1 1 *', input: null, catchUp: ${days(400)} } },
    async run(job) {
      log(job.key);
    },
  });
  export default defineConfig({ jobs: [remind] });`;

it('a dev server wakes a waiting job, and submits the run that a schedule has missed', {
  timeout: 120_000,
}, async () => {
  await using project = await startProject(config);
  const { backend } = project;
  const key = scheduleRowKey('remind', 'yearly');
  await waitUntil(async () => (await backend.store.read('messages', key)) !== undefined);
  const newYear = `${new Date().getUTCFullYear()}-01-01T00:00:00.000Z`;

  const set = { handledUntil: Date.parse(newYear) - 1 };
  await backend.store.commit([{ kind: 'update', table: 'messages', key, when: [], set }]);
  const request = { key: 'later', input: null, startAt: new Date(Date.now() + 2_000) };
  const submission = await createJobs(backend).submit(remind, request);
  await waitUntil(() => project.readLog().length === 2);

  expect(submission).toMatchObject({ status: 'waiting' });
  expect(project.readLog().toSorted()).toEqual(['later', `yearly/${newYear}`]);
});
