import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createBundler } from '../../lib/plan/bundler.ts';
import { readProject } from '../../lib/plan/config/read-project.ts';
import { configFile, jobFile, writeProject } from '../infra/project-files.ts';
import { contextWithTimeLeft } from '../support/sqs-events.ts';

const writeConfig = (settings: string) =>
  writeProject({
    'sync.ts': jobFile('sync', "tenant: () => 'acme'"),
    'wrap.ts': 'export default () => {};',
    ...configFile(['sync'], settings),
  });

describe('the entry of the built-in job for tenants', () => {
  it("starts without any of the user's code, not even wrap", async () => {
    const config = writeConfig("wrap: 'wrap.ts'");
    const outfile = join(dirname(config), 'index.mjs');
    const entryPoints = [String(readProject(config).entries['lanekeeper-tenant'])];
    const { inputs } = createBundler(config, { external: ['@smithy/*'] })({ entryPoints, outfile });
    vi.stubEnv('LANEKEEPER_TABLES', '{"jobs":"jobs","messages":"messages"}');
    vi.stubEnv('LANEKEEPER_BUCKET', 'results');
    vi.stubEnv('LANEKEEPER_TARGETS', '{"dead-letters":"http://127.0.0.1:1/0/dead.fifo"}');
    onTestFinished(() => void vi.unstubAllEnvs());

    const { handler } = await import(outfile);

    expect(
      Object.keys(inputs).filter((path) => /config-\w+\/\w+\.ts$|^\w+\.ts$/.test(path)),
    ).toEqual([]);
    expect(await handler({ Records: [] }, contextWithTimeLeft(60_000))).toEqual({
      batchItemFailures: [],
    });
  });

  it("can't be written by hand", () => {
    const config = writeConfig("entries: { 'lanekeeper-tenant': 'wrap.ts' }");

    expect(() => readProject(config)).toThrow('Remove entries.lanekeeper-tenant');
  });
});
