import { createJobs, defineJob } from 'lanekeeper';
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
