import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { days, declareJob, defineJob, minutes, seconds } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { act, dumpTables, forgetTenant } from './helpers.ts';

const input = v.object({ shop: v.string(), version: v.number() });

/** All tenants use the same debounce key. */
const debounce = {
  key: () => 'product-1',
  version: ({ version }: v.InferOutput<typeof input>) => version,
  quiet: seconds(5),
  maxWait: minutes(1),
} as const;

async function start() {
  const ran: string[] = [];
  const index = defineJob({
    name: 'index',
    input,
    tenant: ({ shop }) => shop,
    debounce,
    async run({ key }) {
      ran.push(key);
    },
  });
  const local = await startLocal({ jobs: [index] });
  const toRequest = (key: string) => {
    const [shop = '', version] = key.split(':');
    return { key, input: { shop, version: Number(version) } };
  };
  /** Submits updates such as `acme:3` at the same time, and waits for them. */
  async function send(...keys: readonly string[]): Promise<void> {
    await local.jobs.submitMany(index, keys.map(toRequest));
    await local.runUntilIdle();
  }
  return Object.assign(local, { index, ran, send, toRequest });
}

describe('tenants with the same debounce key', () => {
  it("never supersede each other's jobs, and each remembers its own version", async () => {
    await using test = await start();

    await test.send('acme:8', 'beta:1', 'acme:9', 'gamma:5', 'beta:2');
    await test.send('acme:7', 'beta:3', 'gamma:4');

    expect(test.ran.toSorted()).toEqual(['acme:9', 'beta:2', 'beta:3', 'gamma:5']);
  });

  it.each(['acme', 'beta'])(
    'start again after an erasure, unlike the others: %s',
    async (erased) => {
      await using test = await start();
      await test.send('acme:9');
      await test.send('beta:9');
      await act(test, 'erase', erased);
      await act(test, 'reopen', erased);
      await test.clock.advance(days(2));
      expect(await dumpTables(test)).not.toContain(`${erased}:9`);

      await test.send('acme:1', 'beta:1');

      expect(test.ran).toEqual(['acme:9', 'beta:9', `${erased}:1`]);
    },
  );
});

describe('adding the setting "tenant" to a debounced job', () => {
  it('forgets no version', async () => {
    await using test = await start();
    await test.send('acme:5');
    await forgetTenant(test, test.index, 'acme:5');

    await test.send('acme:4');
    await test.send('acme:6');

    expect(test.ran).toEqual(['acme:5', 'acme:6']);
  });

  it("skips a late update from code that doesn't have the setting yet", async () => {
    await using test = await start();
    await test.send('acme:5');

    await test.jobs.submit(
      declareJob({ name: 'index', input, debounce }),
      test.toRequest('acme:4'),
    );
    await test.runUntilIdle();

    expect(test.ran).toEqual(['acme:5']);
  });
});
