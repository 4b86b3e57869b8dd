import { expect, it } from 'vitest';
import { createJobs } from '../../../lib/index.ts';
import { post } from '../console/browser/open-console.ts';
import { startProject } from './project.ts';

const configWith = (settings: string) => `
  import * as v from 'valibot';
  const sync = defineJob({ name: 'sync', input: v.string(), async run() {}, ${settings} });
  export default defineConfig({ jobs: [sync] });`;

it('a dev server begins to close a tenant after a reload has added the setting "tenant"', async () => {
  await using project = await startProject(configWith(''));
  project.writeConfig(configWith('tenant: (tenant) => tenant'));
  await project.reload();

  await post(project.url, 'actions/tenant/close', { tenant: 'acme' });

  await expect
    .poll(() => createJobs(project.backend).getTenant('acme'), { timeout: 60_000 })
    .toMatchObject({ status: expect.stringMatching(/^clos/) });
  expect(project.getEvents('load-failed')).toEqual([]);
});
