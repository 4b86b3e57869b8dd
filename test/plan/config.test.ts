import { describe, expect, it } from 'vitest';
import { type Config, defineConfig } from '../../lib/index.ts';
import { loadConfig } from '../../lib/tools/dev/load-config.ts';

const asConfig = (config: object): Config => config as Config;

const unknownSetting = (name: string) =>
  expect.objectContaining({
    code: 'setting-unknown',
    message: `the config has the unknown setting "${name}". Use one of consumers, entries, jobs, postgres, queues, wrap`,
  });

describe('a config', () => {
  it('is returned unchanged', () => {
    const config: Config = { jobs: [], consumers: [], queues: [], wrap: 'wrap.ts', entries: {} };

    expect(defineConfig(config)).toBe(config);
    expect(defineConfig({})).toEqual({});
  });

  it.each<[object, string]>([
    [{ job: [] }, 'job'],
    [{ jobs: [], toString: 1 }, 'toString'],
  ])('is rejected with the name of an unknown field: %o', (config, name) => {
    expect(() => defineConfig(asConfig(config))).toThrow(unknownSetting(name));
  });

  it('that Node alone cannot load is reported with the way out', async () => {
    const code = "throw Object.assign(new Error('no ./job'), { code: 'ERR_MODULE_NOT_FOUND' })";

    await expect(
      loadConfig(new URL(`data:text/javascript,${encodeURIComponent(code)}`)),
    ).rejects.toThrow(/: no \.\/job\. .*npm install --save-dev tsx$/);
  });

  it('is checked when it is loaded, even without defineConfig', async () => {
    const file = (code: string) => new URL(`data:text/javascript,${encodeURIComponent(code)}`);

    expect(await loadConfig(file('export default { jobs: [] }'))).toEqual({ jobs: [] });
    await expect(loadConfig(file('export default { table: [] }'))).rejects.toThrow(
      unknownSetting('table'),
    );
  });
});
