import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobs, defineJob } from '../../../lib/index.ts';
import { planQueue } from '../../../lib/plan/topology.ts';
import { startProject, waitUntil } from './project.ts';
import { serveServices } from './services.ts';

/** The test submits with this definition. The code that runs is in the config. */
const approve = defineJob({
  name: 'approve',
  input: v.object({ cents: v.number() }),
  notifications: { decision: v.boolean() },
  run: async () => {},
});

const defineConfigWith = (version: string, uses: string) => `
  import * as v from 'valibot';
  import { days } from 'lanekeeper';
  const notes = defineTable({ name: 'notes', item: v.object({ id: v.string() }), partitionKey: 'id' });
  const approve = defineJob({
    name: 'approve',
    input: v.object({ cents: v.number() }),
    notifications: { decision: v.boolean() },
    uses: [${uses}],
    async run(job) {
      const step = await job.step('ask', async () => '${version}');
      if (job.input.cents > 0) await job.waitFor('decision', { timeout: days(1) });
      return job.complete({ output: [step, '${version}'], writes: [{ put: notes, item: { id: job.key } }] });
    },
  });
  export default defineConfig({ jobs: [approve] });`;

describe('a dev server in memory', () => {
  it('refuses a table outside uses, and keeps a waiting job through the reload that adds it', async () => {
    await using project = await startProject(defineConfigWith('old', ''));
    const jobs = createJobs(project.backend);
    await jobs.submit(approve, { key: 'early', input: { cents: 0 } });
    await jobs.submit(approve, { key: 'waits', input: { cents: 1 } });
    await waitUntil(() => project.getEvents('outcome').length === 2);
    expect(project.getEvents('outcome')).toContainEqual(
      expect.objectContaining({
        error: expect.objectContaining({ text: expect.stringMatching(/^not-in-uses: .*"notes"/) }),
      }),
    );

    project.writeConfig(defineConfigWith('new', 'notes'));
    await project.reload();
    await jobs.notify(approve, 'waits', { name: 'decision', id: '1', data: true });

    await waitUntil(async () => (await jobs.get(approve, 'waits'))?.status === 'succeeded');
    expect(await jobs.get(approve, 'waits')).toMatchObject({ output: ['old', 'new'] });
    expect(await project.backend.store.read('notes', { id: 'waits' })).toEqual({ id: 'waits' });
  });

  it('lets a worker check what the console submits', async () => {
    await using project = await startProject(defineConfigWith('old', ''));
    const { checks } = project.server.createSource('shop');

    const valid = checks?.checkRequest('approve', { key: 'a', input: { cents: 1 } });
    await expect(valid).resolves.toMatchObject({ key: 'a' });
    const invalid = checks?.checkRequest('approve', { key: 'a', input: { cents: 'one' } });
    await expect(invalid).rejects.toMatchObject({
      code: 'input-invalid',
      message: expect.stringContaining('cents'),
    });
  });
});

describe('the services in memory', () => {
  const audit = planQueue({ kind: 'consumer', name: 'audit' });
  const table = { name: 'notes', partitionKey: { name: 'id', type: 'string' } } as const;
  const put = { kind: 'put', table: 'notes', key: { id: 'a' }, fields: {}, when: [] } as const;

  it('keep the rows and messages of what leaves the config and returns, but deliver it no events meanwhile', async () => {
    await using served = await serveServices();
    const { store, sender } = served.backend;
    const publish = (id: string) => sender.send('events', [{ id, body: id, groupId: id as never }]);
    await served.deploy({ tables: [table], queues: [audit] });
    await Promise.all([store.commit([put]), publish('before')]);

    await served.deploy({});
    expect(served.services.listQueues()).toEqual([]);
    await publish('meanwhile');
    await served.deploy({ tables: [table], queues: [audit] });

    expect(await store.read('notes', put.key)).toEqual(put.key);
    expect(served.services.listQueues()[0]?.messages()).toMatchObject([{ body: 'before' }]);
  });

  it('keep the messages of a job until the config lists it, and say so once', async () => {
    await using served = await serveServices();
    const jobs = createJobs(served.backend);
    await served.deploy({});
    for (const key of ['a', 'b']) await jobs.submit(approve, { key, input: { cents: 1 } });

    await served.deploy({ queues: [planQueue({ kind: 'job', name: 'approve' })] });

    expect(served.services.listQueues()[0]?.messages()).toHaveLength(2);
    expect(served.events).toEqual([
      { kind: 'warning', name: 'approve', reason: expect.stringContaining('not in the config') },
    ]);
  });

  it('change the keys of a table only while it is empty', async () => {
    await using served = await serveServices();
    await served.deploy({ tables: ['notes'] });
    await served.deploy({ tables: [table] });
    await served.backend.store.commit([put]);

    await expect(served.deploy({ tables: ['notes'] })).rejects.toThrow(
      /keys of table "notes" have changed.* restart/,
    );
  });
});
