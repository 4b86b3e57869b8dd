import * as v from 'valibot';
import { expect, it } from 'vitest';
import {
  createScheduleRowId,
  dynamicRowKey,
  scheduleRowKey,
} from '../../../lib/core/stored/schedule-keys.ts';
import { allowSchedules, createJobs, days, defineJob } from '../../../lib/index.ts';
import { startProject, waitUntil } from './project.ts';

/** The test submits with this definition. The code that runs is in `createConfig`. */
const remind = defineJob({
  name: 'remind',
  input: v.null(),
  dynamicSchedules: allowSchedules({ overlap: 'skip' }),
  run: async () => {},
});

const createConfig = (schedules: string) => `
  import * as v from 'valibot';
  import { allowSchedules } from 'lanekeeper';
  const remind = defineJob({
    name: 'remind',
    input: v.null(),
    ${schedules},
    async run(job) {
      log(job.key);
    },
  });
  export default defineConfig({ jobs: [remind] });`;

const yearly = { cron: '0 0 1 1 *', input: null };
const catchUp = days(400);

it('a dev server wakes a waiting job, and submits the runs that both kinds of schedules have missed', {
  timeout: 120_000,
}, async () => {
  await using project = await startProject(
    createConfig(`schedules: ${JSON.stringify({ yearly: { ...yearly, catchUp } })}`),
  );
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

  project.writeConfig(
    createConfig(`dynamicSchedules: allowSchedules({ overlap: 'skip', catchUp: ${catchUp} })`),
  );
  await project.reload();
  await createJobs(backend).schedule(remind, { key: 'acme', ...yearly });
  const row = { table: 'jobs', key: dynamicRowKey(createScheduleRowId('remind', 'acme')) };
  const missed = { startsAt: Date.parse(newYear) - 1, dueAt: Date.parse(newYear) };
  await backend.store.commit([{ kind: 'update', ...row, when: [], set: missed }]);
  await waitUntil(() => project.readLog().length === 3);

  expect(project.readLog().at(-1)).toBe(`@acme/${newYear}`);
});
