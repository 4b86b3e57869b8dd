import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { onAws } from '../../../lib/aws/index.ts';
import { createJobs, days, defineJob, defineQueue } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

const defineWriter = <Name extends string>(name: Name) =>
  defineJob({
    name,
    input: z.string(),
    async run(job) {
      const file = await job.writeFile(job.input, 'Hello', { contentType: 'text/plain' });
      return job.promote(file, (key) => job.complete({ output: key }));
    },
  });
const render = defineWriter('render');

async function writeFile(local: Awaited<ReturnType<typeof startLocal>>, name = 'page.txt') {
  await local.jobs.submit(render, { key: 'a', input: name });
  await local.runUntilIdle();
  const job = await local.jobs.get(render, 'a');
  return job?.status === 'succeeded' ? job.output : '';
}

describe('jobs.getFile', () => {
  it.each(['page.txt', '..', 'steps/a', '文/../é.txt'])(
    'gives an API the link and the bytes of the file %s',
    async (name) => {
      const jobs = createJobs(onAws());
      await using local = await startLocal({ jobs: [render] });
      const key = await writeFile(local, name);

      const file = jobs.getFile(render, key);

      expect(await file.url()).toContain(key);
      expect(await text(file.open())).toBe('Hello');
      await expect(file.url({ expiresIn: days(8) })).rejects.toThrow('expiresIn must be');
    },
  );

  it('works in a job and in a handler that use the job, and in no others', async () => {
    const seen: string[] = [];
    const read = async (jobs: Pick<typeof local.jobs, 'getFile'>, key: string): Promise<void> => {
      try {
        seen.push(await text(jobs.getFile(render, key).open()));
      } catch (error) {
        seen.push((error as { code: string }).code);
      }
    };
    const readers = [[render], []].map((uses, n) => ({
      job: defineJob({
        name: `job-${n}`,
        input: z.string(),
        uses,
        run: (job) => read(job.jobs, job.input),
      }),
      queue: defineQueue({
        name: `queue-${n}`,
        schema: z.string(),
        uses,
        handle: ({ body }, { jobs }) => read(jobs, body),
      }),
    }));
    await using local: Awaited<ReturnType<typeof startLocal>> = await startLocal({
      jobs: [render, ...readers.map(({ job }) => job)],
      queues: readers.map(({ queue }) => queue),
    });
    const key = await writeFile(local);

    for (const { job, queue } of readers) {
      await local.jobs.submit(job, { key: 'a', input: key });
      await local.queue(queue).send(key, { group: 'a' });
      await local.runUntilIdle();
    }

    expect(seen).toEqual(['Hello', 'Hello', 'not-in-uses', 'not-in-uses']);
  });

  it('says that an erased file is missing, and does not make a handler wait for it', async () => {
    await using local = await startLocal({ jobs: [render] });
    const key = await writeFile(local);
    await local.jobs.erase(render, 'a');
    await local.clock.advance(days(2));

    await expect(text(local.jobs.getFile(render, key).open())).rejects.toMatchObject({
      code: 'object-missing',
      action: 'give-up',
    });
  });

  const hash = 'a'.repeat(32);
  const folder = `${hash}/${'0'.repeat(26)}/0000000001/attempt`;
  const valid = `results/render-${folder}/page.txt`;

  it('accepts a key without any setting or request', () => {
    expect(createJobs(onAws()).getFile(render, valid)).toHaveProperty('url');
  });

  it.each<[string, unknown]>([
    ["another job's file", `results/payroll-${folder}/page.txt`],
    ['the file of a job whose name begins alike', `results/render-all-${folder}/page.txt`],
    ['the file of a job whose name looks like an id', `results/render-${hash}-${folder}/page.txt`],
    ['an id without a hash', valid.replace('aaaa', 'all-')],
    ['an input', `inputs/render-${folder}/page.txt`],
    ["a step's value", `results/render-${folder}/steps/charge`],
    ['a parent folder', `results/render-${folder}/..`],
    ['a path out of the folder', `${valid}/../../../../../payroll-${folder}/page.txt`],
    ['an encoded path', `results/render-${folder}/%2e%2e`],
    ['a folder', `results/render-${folder}/`],
    ['a leading slash', `/${valid}`],
    ['a query', `${valid}?versionId=1`],
    ['a line break', `${valid}\n`],
    ["a job's key", 'memo:1'],
    ['an empty string', ''],
    ['a list, as of a repeated query parameter', [valid]],
    ['a file instead of its key', { key: valid }],
    ['undefined', undefined],
  ])('refuses %s', (_, key) => {
    expect(() => createJobs(onAws()).getFile(render, key as string)).toThrow(
      expect.objectContaining({
        code: 'file-key-invalid',
        message: expect.stringContaining('a file that job "render" has written, got '),
      }),
    );
  });
});
