import * as v from 'valibot';
import { beforeAll, describe, expect, it } from 'vitest';
import { type Backend, createJobs, defineJob, minutes } from '../../../lib/index.ts';
import { sweepHandler } from '../../../lib/jobs/maintenance/sweeper.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createSqsEvent } from '../../support/backend.ts';
import { getFile } from '../../support/job-file.ts';
import { stopClock } from '../support/clocks.ts';
import { context } from '../support/fixtures.ts';
import { readJobMessageRecord } from '../support/job-message-record.ts';
import { type FaultProxy, startProxy } from '../support/proxy.ts';
import { createTestResources, type TestResources } from '../support/resources.ts';

const countJob = defineJob({
  name: 'count',
  input: v.object({ n: v.number() }),
  async run(job) {
    const result = await job.writeFile('n.txt', String(job.input.n), { contentType: 'text/plain' });
    return job.complete({ file: result, output: { n: job.input.n } });
  },
});

async function submit(backend: Backend, key: string) {
  const jobs = createJobs(stopClock(backend));
  return jobs.submit(countJob, { key, input: { n: 1 } });
}

describe('a job on AWS', () => {
  let resources: TestResources;
  let proxy: FaultProxy;
  let backend: Backend;
  beforeAll(async () => {
    resources = await createTestResources();
    proxy = await startProxy();
    backend = resources.connectVia(proxy.url);
    return async () => proxy[Symbol.asyncDispose]();
  });

  it('costs one write to submit, one to claim, one object and one write to complete: no read, no transaction', async () => {
    proxy.clear();
    const job = await submit(backend, 'happy');
    const submitOperations = proxy.requests.map(({ operation }) => operation);
    const record = await readJobMessageRecord(resources.backend, job);
    proxy.clear();

    const response = await createHandlerOn(countJob, backend)(createSqsEvent(record), context);

    expect(submitOperations).toEqual(['PutItem', 'SendMessageBatch']);
    expect(proxy.requests.map(({ operation }) => operation)).toEqual([
      'UpdateItem',
      'PutObject',
      'UpdateItem',
    ]);
    expect(response).toEqual({ batchItemFailures: [] });
    expect(await createJobs(backend).get(countJob, 'happy')).toMatchObject({
      status: 'succeeded',
      generation: 1,
      version: 3,
      output: { n: 1 },
      file: { size: 1 },
    });
  });

  it.each([
    ['its claim', 'UpdateItem', 0],
    ['its upload', 'PutObject', 0],
    ['its completion', 'UpdateItem', 1],
  ])(
    'succeeds once even if the response to %s is lost',
    async (step, operation, earlierUpdates) => {
      const job = await submit(backend, step);
      const record = await readJobMessageRecord(resources.backend, job);
      proxy.clear();
      const { store, bucket, sender } = backend;
      const lossyBackend = { ...backend, store, bucket, sender };
      if (earlierUpdates === 0) proxy.loseResponse(operation);
      else {
        const { commit } = backend.store;
        let commits = 0;
        lossyBackend.store = Object.assign(Object.create(backend.store), {
          commit: (...args: Parameters<typeof commit>) => {
            commits += 1;
            if (commits === 2) proxy.loseResponse(operation);
            return commit.apply(backend.store, args);
          },
        });
      }

      const response = await createHandlerOn(countJob, lossyBackend)(
        createSqsEvent(record),
        context,
      );

      expect(response).toEqual({ batchItemFailures: [] });
      const row = await backend.store.read('jobs', { pk: `job#${job.id}`, sk: 'job' });
      expect(row).toMatchObject({ status: 'succeeded', generation: 1, version: 3, failures: 0 });
      expect(row?.['events']).toHaveLength(1);
    },
  );

  it('is created once by fifty concurrent submissions, and claimed once by fifty workers', async () => {
    const jobs = createJobs(resources.backend);
    const submissions = await Promise.all(
      Array.from({ length: 50 }, () => jobs.submit(countJob, { key: 'race', input: { n: 1 } })),
    );
    const job = await submit(resources.backend, 'race');
    const record = await readJobMessageRecord(resources.backend, job);
    let runs = 0;
    let finishJob = (): void => {};
    const othersFinished = new Promise<void>((resolve) => {
      finishJob = resolve;
    });
    const slowJob = defineJob({
      name: 'count',
      input: v.object({ n: v.number() }),
      async run() {
        runs += 1;
        await othersFinished;
      },
    });

    let finished = 0;
    const responses = await Promise.all(
      Array.from({ length: 50 }, async () => {
        const response = await createHandlerOn(slowJob, resources.backend)(
          createSqsEvent(record),
          context,
        );
        finished += 1;
        if (finished === 49) finishJob();
        return response;
      }),
    );

    expect(submissions.filter(({ created }) => created)).toHaveLength(1);
    expect(runs).toBe(1);
    expect(
      responses.filter(({ batchItemFailures }) => batchItemFailures.length === 0),
    ).toHaveLength(1);
  });

  it('offers its result at a presigned URL', async () => {
    const job = await submit(backend, 'address');
    await createHandlerOn(countJob, backend)(
      createSqsEvent(await readJobMessageRecord(resources.backend, job)),
      context,
    );

    const result = await getFile(createJobs(resources.backend), countJob, 'address');

    const text = result
      ? await (await fetch(await result.url({ expiresIn: minutes(5) }))).text()
      : '';
    expect(text).toBe('1');
  });

  it('leaves nothing for the sweeper to find in the index', async () => {
    const sweeper = sweepHandler(resources.connectVia(proxy.url, { jobs: { count: 'defaults' } }));

    const report = await sweeper({}, context);

    expect(report).toEqual({ found: 0, deleted: 0, left: 0, failed: 0, expired: 0 });
  });
});
