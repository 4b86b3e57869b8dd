import { randomUUID } from 'node:crypto';
import * as v from 'valibot';
import { expect, it } from 'vitest';
import { createScheduleRowId, dynamicRowKey } from '../../../../lib/core/stored/schedule-keys.ts';
import { allowSchedules, createJobs, days, defineJob } from '../../../../lib/index.ts';
import { describeDefinitions } from '../../../../lib/plan/config/describe-config.ts';
import { createTopology } from '../../../../lib/plan/topology.ts';
import { runSchedules } from '../../../../lib/tools/dev/built-in-functions.ts';
import { createEmulatorServices } from '../../../../lib/tools/dev/emulator/emulator-services.ts';
import type { DevEvent } from '../../../../lib/tools/dev/events.ts';
import { emulatorEndpoint as endpoint } from '../../../support/cli.ts';
import { waitUntil } from '../project.ts';

const report = defineJob({
  name: 'report',
  input: v.null(),
  dynamicSchedules: allowSchedules({ overlap: 'skip', catchUp: days(400) }),
  run: async () => {},
});

it('dev submits the run of a dynamic schedule in an emulator', { timeout: 120_000 }, async () => {
  const events: DevEvent[] = [];
  const emit = (event: DevEvent) => void events.push(event);
  const services = createEmulatorServices({ endpoint, prefix: `dev-${randomUUID()}`, emit });
  const plan = createTopology(describeDefinitions({ jobs: [report] }));
  const { backend } = await services.deploy(plan);
  const jobs = createJobs(backend);
  await jobs.schedule(report, { key: 'acme', cron: '0 0 1 1 *', input: null });
  const newYear = `${new Date().getUTCFullYear()}-01-01T00:00:00.000Z`;
  const key = dynamicRowKey(createScheduleRowId('report', 'acme'));
  const set = { startsAt: Date.parse(newYear) - 1, dueAt: Date.parse(newYear) };
  await backend.store.commit([{ kind: 'update', table: 'jobs', key, when: [], set }]);
  const readRun = () => jobs.get(report, `@acme/${newYear}`);

  const shutdown = new AbortController();
  const running = runSchedules({ signal: shutdown.signal, emit }, backend, [report]);
  await waitUntil(async () => events.length > 0 || (await readRun()));
  shutdown.abort();
  await running;

  expect(events).toEqual([]);
  expect(await readRun()).toMatchObject({ status: 'queued' });
});
