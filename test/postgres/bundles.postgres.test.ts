import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { createManifest } from '../../lib/plan/manifest.ts';
import { runCli } from '../support/cli.ts';
import { copyShop } from './support/shop-project.ts';

/** Each test bundles a whole project, which takes several times as long while other suites are running. */
const timeout = 300_000;

async function build(cwd: string) {
  expect(await runCli(['build'], { cwd })).toMatchObject({ code: 0, stderr: '' });
  const read = (path: string) => readFileSync(join(cwd, '.lanekeeper/build', path), 'utf8');
  const manifest: ReturnType<typeof createManifest> = JSON.parse(read('manifest.json'));
  /** The source map names the files that have left code in the bundle. */
  const listSources = (id: string): string[] => JSON.parse(read(`${id}/index.mjs.map`)).sources;
  return { manifest, listSources, readCode: (id: string) => read(`${id}/index.mjs`) };
}

it('gives a function that does not import lanekeeper/postgres none of its code, and a producer no relay and no SQL', {
  timeout,
}, async () => {
  const { manifest, listSources, readCode } = await build(copyShop());
  const ids = Object.keys(manifest.functions);
  const findIn = (pattern: RegExp) =>
    ids.filter((id) => listSources(id).some((path) => pattern.test(path)));

  expect(ids).toEqual(expect.arrayContaining(['job-greet', 'relay', 'timer']));
  expect(findIn(/lib\/postgres\/|prisma/)).toEqual(['job-invoice', 'queue-orders', 'postgres']);
  expect(findIn(/lib\/postgres\/(relay|drain|deliver)\.ts/)).toEqual(['postgres']);
  expect(ids.filter((id) => /create (schema|table|or replace)/.test(readCode(id)))).toEqual([]);
  // The relay sends for the queue and the jobs, but has none of their code.
  expect(findIn(/\.\.\/(orders|invoice|greet)\.ts$/)).not.toContain('postgres');
  expect(findIn(/\.\.\/orders\.ts$/)).toEqual(['queue-orders']);
});

it('describes a relay in a container, with its schedule and a target that the deployer provides', {
  timeout,
}, async () => {
  const cwd = copyShop();
  const file = join(cwd, 'db.ts');
  writeFileSync(
    file,
    readFileSync(file, 'utf8').replace('targets:', "runOn: 'container', targets:"),
  );

  const { manifest, readCode } = await build(cwd);

  const { environment = {}, statements } = manifest.containers['postgres'] ?? {};
  expect(readCode('postgres')).toContain('process.env.LANEKEEPER_QUEUE');
  expect(manifest.queues['postgres']?.schedule).toMatchObject({ minutes: 1 });
  expect(JSON.parse(environment['LANEKEEPER_TARGETS'] ?? '')).toMatchObject({
    'outbox-orders': `\${queues.queue-orders.url}`,
    'outbox-warehouse': `\${targets.warehouse.arn}`,
  });
  expect(environment['LANEKEEPER_JOBS']).toContain('"invoice"');
  expect(statements).toContainEqual(
    expect.objectContaining({ Resource: [`\${targets.warehouse.arn}`] }),
  );
  expect(manifest.callers.environment['LANEKEEPER_TARGETS']).toContain('"postgres"');
});
