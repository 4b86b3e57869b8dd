import { createJobs, createTables, defineJob, defineTable } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { startLocal } from 'lanekeeper/local';
import { expect, it } from 'vitest';
import { z } from 'zod';

const greet = defineJob({ name: 'greet', input: z.null(), run: async () => {} });
const jobs = createJobs(onAws());

it('lets a client at module level use the newest open environment, and none after disposal', async () => {
  {
    await using older = await startLocal({ jobs: [greet] });
    await older.jobs.submit(greet, { key: 'older', input: null });
    {
      await using newer = await startLocal({ jobs: [greet] });
      await jobs.submit(greet, { key: 'newer', input: null });

      expect(await newer.jobs.get(greet, 'newer')).toBeDefined();
      expect(await createJobs(older.backend).get(greet, 'newer')).toBeUndefined();
    }
    expect(await jobs.get(greet, 'older')).toBeDefined();
  }

  await expect(jobs.get(greet, 'older')).rejects.toMatchObject({ code: 'setting-missing' });
});

const wallets = defineTable({
  name: 'wallets',
  item: z.object({ id: z.string() }),
  partitionKey: 'id',
});
const pay = defineJob({ name: 'pay', input: z.null(), uses: [wallets], run: async () => {} });
const tables = createTables(onAws());
const ada = { id: 'ada' };

it('lets a reader of tables use the newest open environment, and none after disposal', async () => {
  {
    await using older = await startLocal({ jobs: [pay] });
    await older.tables.commit([{ put: wallets, item: ada }]);
    {
      await using _newer = await startLocal({ jobs: [pay] });

      expect(await tables.get(wallets, ada)).toBeUndefined();
      expect(await createTables(older.backend).get(wallets, ada)).toEqual(ada);
    }
    expect(await tables.get(wallets, ada)).toEqual(ada);
    expect(await tables.query(wallets, ada).toArray()).toEqual([ada]);
    expect(await tables.scan(wallets).toArray()).toEqual([ada]);
  }

  await expect(tables.get(wallets, ada)).rejects.toMatchObject({ code: 'setting-missing' });
});

it('tells a reader that a table exists only if a definition uses it', async () => {
  await using _local = await startLocal({ jobs: [greet] });

  await expect(tables.get(wallets, ada)).rejects.toThrow(
    'does not exist. Add it to the setting "uses"',
  );
});
