import { setTimeout as sleep } from 'node:timers/promises';
import type { SQSEvent } from 'aws-lambda';
import * as v from 'valibot';
import { afterAll, beforeAll, describe, it } from 'vitest';
import type { JobId } from '../../../lib/core/ids.ts';
import { systemClock } from '../../../lib/core/invocation/system-clock.ts';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { addDuration } from '../../../lib/core/time.ts';
import { createJobs, defineJob, minutes } from '../../../lib/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createSqsEvent } from '../../support/backend.ts';
import { unpackRow } from '../../support/job-rows.ts';
import { context, multipartSize } from '../support/fixtures.ts';
import { readJobMessageRecord, reconcileStoredJob } from '../support/job-message-record.ts';
import { type FaultProxy, startProxy } from '../support/proxy.ts';
import { createTestResources, type TestResources } from '../support/resources.ts';
import { WorkerProcess } from '../support/worker-process.ts';

interface Scenario {
  readonly name: string;
  /** The process is frozen while the proxy holds this request or response. Without it, it is frozen in the job's code. */
  readonly hold?: Parameters<FaultProxy['hold']>;
  /** What the proxy does with the held request or response once the process is frozen. */
  readonly afterFreeze?: 'release' | 'drop' | 'release-after-retry';
  /** In MiB. @default 1 */
  readonly resultSize?: number;
  /** The worker that completes the job. */
  readonly winner: 'process' | 'successor';
  readonly writesAfterThaw?: readonly string[];
  /** Writes that had already left the process, so that only DynamoDB could refuse them. */
  readonly refusedWrites?: readonly string[];
}

const scenarios: readonly Scenario[] = [
  { name: 'in the code of its job', winner: 'successor' },
  {
    name: 'between two parts of its result',
    hold: ['UploadPart', 'response'],
    afterFreeze: 'release',
    resultSize: multipartSize,
    winner: 'successor',
    writesAfterThaw: ['AbortMultipartUpload'],
  },
  {
    name: 'before it retries its completion',
    hold: ['UpdateItem', 'request'],
    afterFreeze: 'drop',
    winner: 'successor',
  },
  {
    name: 'while its completion is in transit',
    hold: ['UpdateItem', 'request'],
    afterFreeze: 'release-after-retry',
    winner: 'successor',
    refusedWrites: ['UpdateItem'],
    // The process reads the refusal after its thaw, and records it for operators in a row of its own.
    writesAfterThaw: ['PutItem'],
  },
  {
    name: 'before its completion is confirmed',
    hold: ['UpdateItem', 'response'],
    afterFreeze: 'release',
    winner: 'process',
  },
];

const successorJob = defineJob({
  name: 'count',
  input: v.object({ size: v.number() }),
  async run(job) {
    const result = await job.writeFile('file', 'successor', { contentType: 'text/plain' });
    return job.complete({ file: result, output: { winner: 'successor' } });
  },
});

/** Long enough for a slow machine to reach the point of the freeze. All scenarios wait for it concurrently. */
const timeoutMs = 10_000;

const isWrite = (operation: string): boolean => !/^(Get|Head|Query)/.test(operation);

describe('a real process that is frozen beyond its deadline', () => {
  let resources: TestResources;
  const setups = new Map<Scenario, { worker: WorkerProcess; proxy: FaultProxy }>();
  beforeAll(async () => {
    resources = await createTestResources();
    for (const scenario of scenarios) {
      const proxy = await startProxy();
      const worker = new WorkerProcess({ ...resources.settings, endpoint: proxy.url });
      setups.set(scenario, { worker, proxy });
    }
    await Promise.all([...setups.values()].map(({ worker }) => worker.waitFor('ready')));
  });
  afterAll(async () => {
    for (const { worker, proxy } of setups.values()) {
      worker[Symbol.dispose]();
      await proxy[Symbol.asyncDispose]();
    }
  });

  async function submit(key: string, size = 1): Promise<SQSEvent> {
    const result = await createJobs(resources.backend).submit(successorJob, {
      key,
      input: { size },
    });
    return createSqsEvent(await readJobMessageRecord(resources.backend, result));
  }

  async function readRowAndResult(exportKey: string) {
    const job = await createJobs(resources.backend).get(successorJob, exportKey);
    const row = unpackRow(
      await resources.backend.store.read('jobs', { pk: `job#${job?.id}`, sk: 'job' }),
    );
    const key = (row['result'] as { readonly key: string }[] | undefined)?.[0]?.key ?? '';
    return { row, object: await resources.backend.bucket.head(key) };
  }

  async function freeze(worker: WorkerProcess, proxy: FaultProxy, scenario: Scenario) {
    if (scenario.hold === undefined) {
      worker.freeze();
      worker.send({ kind: 'continue' });
      return undefined;
    }
    const pendingHold = proxy.hold(...scenario.hold);
    worker.send({ kind: 'continue' });
    const hold = await pendingHold;
    worker.freeze();
    if (scenario.afterFreeze === 'release') await hold.release();
    if (scenario.afterFreeze === 'drop') hold.drop();
    return hold;
  }

  /**
   * Delivers the job's message to a second worker. That worker's clock is a minute ahead, so it finds the lease
   * expired. It then runs the retry.
   */
  async function retryElsewhere(event: SQSEvent, id: JobId): Promise<void> {
    const { store, bucket, sender, visibility, random, observe } = resources.backend;
    const clock = { ...systemClock, now: () => addDuration(systemClock.now(), minutes(1)) };
    const backend = { store, bucket, sender, visibility, random, observe, clock };
    const handler = createHandlerOn(successorJob, backend);
    while ((await handler(event, context)).batchItemFailures.length > 0) await sleep(1_000);
    await reconcileStoredJob(backend, id);
    await handler(createSqsEvent(await readJobMessageRecord(backend, { id })), context);
  }

  it.concurrent.for(scenarios)(
    'changes nothing after the thaw, if it was frozen $name',
    async (scenario, { expect }) => {
      const { name, winner, refusedWrites = [], writesAfterThaw = [] } = scenario;
      const { worker, proxy } = setups.get(scenario) ?? expect.unreachable();
      const event = await submit(name, scenario.resultSize);
      worker.send({ kind: 'invoke', event, timeoutMs });
      await worker.waitFor('running');
      const deadlinePassed = sleep(timeoutMs + 100);
      const hold = await freeze(worker, proxy, scenario);
      await retryElsewhere(event, createJobId(successorJob.name, name));
      if (scenario.afterFreeze === 'release-after-retry') await hold?.release();
      await deadlinePassed;
      const beforeThaw = await readRowAndResult(name);
      const refused = proxy.requests.filter(({ status }) => status >= 400);
      proxy.clear();

      worker.thaw();
      const { response } = await worker.waitFor('responded');

      expect(beforeThaw.row).toMatchObject({
        status: 'succeeded',
        generation: winner === 'successor' ? 2 : 1,
        events: [{ data: { winner } }],
      });
      expect(response).toEqual({ batchItemFailures: [{ itemIdentifier: 'A1' }] });
      expect(refused.map(({ operation }) => operation)).toEqual(refusedWrites);

      // The process can run another job, and the old invocation sends nothing during that one either.
      const nextKey = `${name}, next`;
      worker.send({ kind: 'invoke', event: await submit(nextKey), timeoutMs: 30_000 });
      await worker.waitFor('running');
      worker.send({ kind: 'continue' });

      expect((await worker.waitFor('responded')).response).toEqual({ batchItemFailures: [] });
      expect((await readRowAndResult(nextKey)).row).toMatchObject({
        status: 'succeeded',
        generation: 1,
      });
      expect(await readRowAndResult(name)).toEqual(beforeThaw);
      const writes = proxy.requests.map(({ operation }) => operation).filter(isWrite);
      expect(writes.toSorted()).toEqual([
        ...writesAfterThaw,
        'PutObject',
        'UpdateItem',
        'UpdateItem',
      ]);
    },
  );
});
