import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobs, defineJob } from '../../../lib/index.ts';
import { startProject, waitUntil } from './project.ts';

describe('a dev server', () => {
  it('runs jobs with a shared queue from that one queue', async () => {
    await using project = await startProject(`
      import * as v from 'valibot';
      const define = (name) =>
        defineJob({ name, sharedQueue: 'mail', input: v.null(), run: async () => { log(name); } });
      export default defineConfig({ jobs: [define('welcome'), define('remind')] });`);

    for (const name of ['welcome', 'remind']) {
      const job = defineJob({ name, input: v.null(), run: async () => {} });
      await createJobs(project.backend).submit(job, { key: 'one', input: null });
    }

    await waitUntil(() => project.readLog().length === 2);
    expect(project.readLog().toSorted()).toEqual(['remind', 'welcome']);
    expect(project.server.createSource('shop').catalog.queues).toMatchObject([
      { name: 'mail', kind: 'job', jobs: ['welcome', 'remind'] },
    ]);
  });
});
