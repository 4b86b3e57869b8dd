import { randomUUID } from 'node:crypto';
import * as v from 'valibot';
import { expect, it } from 'vitest';
import { createJobs, defineJob } from '../../../../lib/index.ts';
import { createEmulatorServices } from '../../../../lib/tools/dev/emulator/emulator-services.ts';
import { emulatorEndpoint } from '../../../support/cli.ts';
import { startProject, waitUntil } from '../project.ts';

const defineConfigWith = (jobs: string) => `
  import * as v from 'valibot';
  const notes = defineTable({ name: 'notes', item: v.object({ id: v.string() }), partitionKey: 'id' });
  const first = defineJob({ name: 'first', input: v.null(), run: async () => {} });
  const late = defineJob({
    name: 'late',
    input: v.null(),
    uses: [notes],
    run: (job) => job.complete({ writes: [{ put: notes, item: { id: job.key } }] }),
  });
  const jobs = [${jobs}];
  const audit = defineConsumer({ name: 'audit', events: jobs, handle: async ({ type }) => log(type) });
  export default defineConfig({ jobs, consumers: [audit] });`;

it('a dev server on an emulator wakes and runs a job that a reload has added, with its table and its consumer', async () => {
  const prefix = `dev-${randomUUID().slice(0, 8)}`;
  const emulator = createEmulatorServices({ endpoint: emulatorEndpoint, prefix });
  await using project = await startProject(defineConfigWith('first'), { emulator });
  project.writeConfig(defineConfigWith('first, late'));
  await project.reload();

  const { backend, queues, catalog } = project.server.createSource('shop');
  const late = defineJob({ name: 'late', input: v.null(), run: async () => {} });
  const startAt = new Date(Date.now() + 1_000);
  await createJobs(backend).submit(late, { key: 'one', input: null, startAt });

  await waitUntil(() => project.readLog().includes('late.succeeded'));
  expect(await backend.store.read('notes', { id: 'one' })).toEqual({ id: 'one' });
  const audit = catalog.queues.find(({ name }) => name === 'audit');
  expect(await queues.describe(audit?.address ?? '')).toMatchObject({
    deadLetterQueue: expect.stringContaining(`${prefix}-audit-dead.fifo`),
  });
});
