import middy from '@middy/core';
import httpErrorHandler from '@middy/http-error-handler';
import type { Context } from 'aws-lambda';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { createHandler, onAws } from '../../lib/aws/index.ts';
import {
  type Definition,
  defineConsumer,
  defineJob,
  defineQueue,
  minutes,
} from '../../lib/index.ts';
import { simulate, startLocal } from '../../lib/local/index.ts';

const addSecret = (definition: Definition) =>
  middy(createHandler(definition), { timeoutEarlyInMillis: 0 }).before(({ context }) => {
    Object.assign(context, { secret: 'key-1' });
  });

const readSecret = ({ lambdaContext }: { lambdaContext: Context }): string =>
  Object(lambdaContext).secret;

const render = defineJob({ name: 'render', input: z.null(), run: async (job) => readSecret(job) });
const request = { key: 'a', input: null };

describe('a test with wrap', () => {
  it.each(['lambda', 'container'] as const)(
    'gives a secret of middleware to queues, jobs and consumers, also after a crash, on %s',
    async (runOn) => {
      const secrets: string[] = [];
      const edits = defineQueue({
        name: 'edits',
        schema: z.null(),
        handle: async (_, context) => void secrets.push(readSecret(context)),
      });
      const index = defineConsumer({
        name: 'index',
        events: render,
        handle: async (_, context) => void secrets.push(readSecret(context)),
      });
      await using local = await startLocal({
        jobs: [render],
        queues: [edits],
        consumers: [index],
        wrap: addSecret,
        runOn,
      });
      local.faults.crash({ at: 'handle', when: 'after', functionName: 'job-render' });

      await local.queue(edits).send(null, { group: 'a' });
      await local.jobs.submit(render, request);
      await local.runUntilIdle();

      expect(local.triggeredFaults()).toHaveLength(1);
      expect(await local.jobs.get(render, 'a')).toMatchObject({ output: 'key-1' });
      expect(secrets).toEqual(['key-1', 'key-1']);
    },
  );

  it.each(['lambda', 'container'] as const)(
    'loses no message, job or event if middleware answers an error, on %s',
    async (runOn) => {
      const handle = vi.fn(async () => {});
      const edits = defineQueue({ name: 'edits', schema: z.null(), handle });
      const index = defineConsumer({ name: 'index', events: render, handle });
      const failing = new Set<Definition>([render, edits, index]);
      const wrap = (definition: Definition) =>
        addSecret(definition)
          .before(() => {
            if (failing.delete(definition)) throw new Error('the secret could not be read');
          })
          .use(httpErrorHandler({ logger: false }));
      const config = { jobs: [render], queues: [edits], consumers: [index] };
      await using local = await startLocal({ ...config, wrap, runOn });

      await local.queue(edits).send(null, { group: 'a' });
      await local.jobs.submit(render, request);
      await local.runUntilIdle();

      expect(failing.size).toBe(0);
      expect(handle).toHaveBeenCalledTimes(2);
    },
  );

  it('reports to the observer of onAws, and still records the telemetry', async () => {
    const observe = vi.fn();
    const backend = onAws({ observe });
    await using local = await startLocal({
      jobs: [render],
      wrap: (definition) => createHandler(definition, backend),
    });

    await local.jobs.submit(render, request);
    await local.runUntilIdle();

    expect(local.telemetry('job-succeeded')).toHaveLength(1);
    expect(observe).toHaveBeenCalledWith(local.telemetry('job-succeeded')[0]);
  });

  it('passes what a deployment passes: a job, the jobs of a shared queue, and no job with its own entry', async () => {
    const define = (name: string, sharedQueue: string) =>
      defineJob({ name, sharedQueue, input: z.null(), async run() {} });
    const mails = [define('welcome', 'mail'), define('goodbye', 'mail')];
    const jobs = [render, ...mails, define('scan', 'own')];
    const wrap = vi.fn(addSecret);

    await using _ = await startLocal({ jobs, entries: { own: 'own.ts' }, wrap, workers: 1 });

    expect(wrap.mock.calls).toEqual([[render], [mails]]);
  });

  it('runs the middleware in a simulation', async () => {
    const result = await simulate({
      jobs: [render],
      wrap: addSecret,
      seeds: 2,
      scenario: async (local) => void (await local.jobs.submit(render, request)),
      check: async (local) =>
        expect(await local.jobs.get(render, 'a')).toMatchObject({ output: 'key-1' }),
    });

    expect(result).toMatchObject({ kind: 'passed' });
  });

  it.each([
    ['lambda', /Failed to resolve internal values .*Error: no such secret/],
    ['container', /Failed to resolve internal values/],
  ] as const)(
    'names the error of middleware that keeps a job from starting, on %s',
    async (runOn, reason) => {
      const wrap = (definition: Definition) =>
        addSecret(definition).before(() => {
          throw new Error('Failed to resolve internal values', {
            cause: { data: [new Error('no such secret')] },
          });
        });
      await using local = await startLocal({ jobs: [render], wrap, runOn });

      await local.jobs.submit(render, request);

      expect(await local.runUntilIdle({ timeout: minutes(5) })).toEqual({
        kind: 'timed-out',
        waiting: expect.arrayContaining([expect.stringMatching(reason)]),
      });
    },
  );

  it.each([
    [
      'must pass its own argument ("render") to createHandler, but it passed something else',
      () => createHandler(defineJob({ name: 'render', input: z.null(), async run() {} })),
    ],
    ['returned without calling createHandler', () => async () => {}],
    [
      'returned [object Promise] instead of a handler',
      async (definition: Definition) => createHandler(definition),
    ],
  ])('is refused if wrap %s', async (problem, wrap) => {
    await expect(startLocal({ jobs: [render], wrap: wrap as never })).rejects.toThrow(problem);

    expect(() => createHandler(render)).toThrow('LANEKEEPER_TABLES is not set');
  });
});
