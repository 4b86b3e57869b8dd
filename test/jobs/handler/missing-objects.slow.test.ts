import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import {
  type Attempt,
  createJobs,
  days,
  defineConsumer,
  defineJob,
  hours,
  minutes,
} from '../../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { MemoryBucket } from '../../../lib/local/memory-bucket.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { subscribeHandler } from '../../support/consumers.ts';
import { getFile } from '../../support/job-file.ts';
import type { HandlerFactory } from '../../support/queues.ts';

const large = 'x'.repeat(250_000);
const text = { contentType: 'text/plain' };

/** S3 may deny that a new object exists in the first 15 minutes after its bucket got versioning. */
function hideObjects({ clock }: LocalEnvironment, duration: number = minutes(15)) {
  const end = clock.now() + duration;
  const { open } = MemoryBucket.prototype;
  return vi.spyOn(MemoryBucket.prototype, 'open').mockImplementation(function (
    this: MemoryBucket,
    key,
  ) {
    return open.call(this, clock.now() < end ? 'hidden' : key);
  });
}

const defineWork = (run: (job: Attempt<string>) => Promise<unknown>) =>
  defineJob({
    name: 'work',
    input: v.string(),
    run: (job) => run(job).then(() => {}),
  });

describe('an object that S3 does not find yet', () => {
  it.each([
    ['a while', minutes(15), { status: 'succeeded' }],
    ['good', days(9), { status: 'failed', failure: { code: 'object-missing' } }],
  ])('delays a job whose input is missing for %s', async (_, duration, outcome) => {
    const job = defineWork(async () => {});
    await using local = await startLocal({ jobs: [job] });
    using _hidden = hideObjects(local, duration);

    await local.jobs.submit(job, { key: 'a', input: large });
    await local.clock.advance(hours(26));

    expect(await local.jobs.get(job, 'a')).toMatchObject(outcome);
  });

  it('delays a job that needs the value of a step, and does not repeat the step', async () => {
    const read = vi.fn(() => large);
    const job = defineWork(async ({ step, generation }) => {
      await step('read', read);
      if (generation === 1) throw new Error('once');
    });
    await using local = await startLocal({ jobs: [job] });
    using _hidden = hideObjects(local);

    await local.jobs.submit(job, { key: 'a', input: '' });
    await local.clock.advance(minutes(20));

    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'succeeded' });
    expect(read).toHaveBeenCalledOnce();
  });

  it('uses up no attempts if it is looked for after an upload without a response', async () => {
    const job = defineWork(({ writeFile }) => writeFile('a.txt', 'text', text));
    await using local = await startLocal({ jobs: [job] });
    using _hidden = vi.spyOn(MemoryBucket.prototype, 'head').mockResolvedValue(undefined);
    for (let i = 0; i < 5; i++) local.faults.loseResponse('write');

    await local.jobs.submit(job, { key: 'a', input: '' });
    await local.clock.advance(minutes(20));

    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'succeeded', generation: 6 });
  });

  it("delays a consumer that reads a job's result", async () => {
    const job = defineJob({
      name: 'work',
      input: v.string(),
      run: async ({ writeFile, complete }) =>
        complete({ file: await writeFile('a.txt', 'text', text) }),
    });
    const chunks: Uint8Array[] = [];
    const reader: HandlerFactory = (backend) => {
      async function handle() {
        const result = await getFile(createJobs(backend), job, 'a');
        if (result) for await (const chunk of result.open()) chunks.push(chunk);
      }
      return createHandlerOn(defineConsumer({ name: 'reader', events: job, handle }), backend);
    };
    await using local = await startLocal({
      jobs: [job],
      consumers: [subscribeHandler('reader', reader)],
    });
    using _hidden = hideObjects(local);

    await local.jobs.submit(job, { key: 'a', input: '' });
    await local.clock.advance(minutes(20));

    expect(Buffer.concat(chunks).toString()).toBe('text');
  });
});
