import { expect, it } from 'vitest';
import { post } from '../console/browser/open-console.ts';
import { startProject } from './project.ts';

const configWith = (...names: readonly string[]) => `
  import * as v from 'valibot';
  const job = (name) => defineJob({ name, input: v.object({}), run: (job) => job.sleep('nap', 3_600_000) });
  export default defineConfig({ jobs: ${JSON.stringify(names)}.map(job) });`;

it('shows an unfinished job whose definition was added and removed between two runs of the timer', async () => {
  await using project = await startProject(configWith('kept'));
  const read = async (path: string) => (await fetch(`${project.url}api/${path}`)).json();
  project.writeConfig(configWith('kept', 'trial'));
  await project.reload();
  await post(project.url, 'actions/job/submit', { name: 'trial', key: 'a' });
  await expect
    .poll(async () => JSON.stringify(await read('search?text=a')), { timeout: 60_000 })
    .toContain('nap');

  project.writeConfig(configWith('kept'));
  await project.reload();

  expect(await read('overview')).toMatchObject({
    data: { alerts: [{ kind: 'removed', name: 'trial' }] },
  });
  expect(await read('search?text=a')).toMatchObject({ data: { items: [{ key: 'a' }] } });
});
