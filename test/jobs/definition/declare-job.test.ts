import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { declareJob, defineJob, minutes } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createTestBackend } from '../../support/backend.ts';

const ping = declareJob({
  name: 'ping',
  input: z.number(),
  output: z.object({ hops: z.number() }),
  group: (hops) => `${hops}`,
});
const run = async () => ({ hops: 0 });

describe('a declared job', () => {
  it('can use a job that uses it', async () => {
    const pong = defineJob({
      name: 'pong',
      input: z.number(),
      uses: [ping],
      run: async (job) => (await job.call('ping', ping, { input: job.input - 1 })).hops + 1,
    });
    const pingJob = defineJob(ping, {
      uses: [pong],
      run: async (job) => ({
        hops: job.input > 0 ? await job.call('pong', pong, { input: job.input }) : 0,
      }),
    });
    await using local = await startLocal({ jobs: [pingJob, pong] });

    await local.jobs.submit(ping, { key: 'a', input: 2 });

    const job = await local.jobs.wait(ping, 'a', { timeout: minutes(1) });
    expect(job).toMatchObject({ groupId: '2', output: { hops: 2 } });
  });

  it.each([
    ['returns', false],
    ['completes with', true],
  ])('fails if it %s an output that its schema refuses', async (_, completes) => {
    const output = { hops: 'two' } as never as { hops: number };
    const pingJob = defineJob(ping, {
      async run(job) {
        if (job.generation === 1) return job.retryLater({ after: minutes(1) });
        return completes ? job.complete({ output }) : output;
      },
    });
    await using local = await startLocal({ jobs: [pingJob] });

    await local.jobs.submit(ping, { key: 'a', input: 0 });
    await local.runUntilIdle();

    expect(await local.jobs.get(ping, 'a')).toMatchObject({
      generation: 2,
      failure: { code: 'output-invalid', message: expect.stringContaining('hops') },
    });
  });

  it('can’t run without its code', async () => {
    const other = defineJob({ name: 'other', input: z.null(), run });

    await expect(startLocal({ jobs: [ping as never] })).rejects.toThrow('only the declaration');
    expect(() => createHandlerOn([other, ping as never], createTestBackend())).toThrow(
      'is only declared',
    );
  });

  it.each<[() => unknown, string]>([
    [() => declareJob({ name: 'a', input: z.null(), run } as never), 'unknown setting "run"'],
    [() => declareJob({ name: 'a', input: z.null(), output: {} as never }), 'a Standard Schema'],
    [() => defineJob(ping, { run, group: String } as never), 'unknown setting "group"'],
    [() => defineJob(ping, {} as never), 'the setting "run" of job "ping" must be a function'],
    [
      () => defineJob(defineJob(ping, { run }) as never, { run } as never),
      'which already comes from defineJob',
    ],
    [
      () => defineJob(undefined as never, { run } as never),
      'result of declareJob as its first argument, got undefined',
    ],
    [() => defineJob(ping as never), 'the declaration of job "ping" without its code'],
  ])('refuses a mistake of a caller without types (%#)', (define, message) => {
    expect(define).toThrow(message);
  });
});
