import middy from '@middy/core';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import {
  type Backend,
  defineJob,
  defineQueue,
  defineTable,
  hours,
  minutes,
  permanent,
  type QueueSettings,
  seconds,
} from '../../lib/index.ts';
import { crashWorker, startLocal } from '../../lib/local/index.ts';
import { completeWithInput, countJob } from '../support/count-job.ts';
import { createQueueHandler, defineQueues, type HandlerFactory } from '../support/queues.ts';
import type { own } from '../support/tables.ts';

type Handle = NonNullable<QueueSettings<{ name: string }>['handle']>;

const schema = v.object({ name: v.string() });

/** Starts one container, and sends messages whose first letter is their group. */
async function startOrders(factory: HandlerFactory, ...names: readonly string[]) {
  const local = await startLocal({
    runOn: 'container',
    workers: 1,
    timeout: hours(2),
    ...defineQueues({ 'orders.fifo': factory }),
  });
  const orders = local.queue('orders.fifo');
  for (const name of names) await orders.send({ name }, { group: name.charAt(0) });
  return { ...local, orders };
}

describe('a queue handler in a container', () => {
  it.each([
    [1, { concurrency: 1 }],
    [10, { concurrency: 12 }],
    [10, {}],
  ])('runs %i groups at once with %o', async (expected, settings) => {
    let started = 0;
    const handle = async (): Promise<void> => {
      started += 1;
      await local.clock.sleep(seconds(10));
    };
    const orders = defineQueue({ name: 'orders', runOn: 'container', schema, handle, ...settings });
    await using local = await startLocal({ queues: [orders], workers: 1 });
    for (const name of 'ABCDEFGHIJKL') await local.queue(orders).send({ name }, { group: name });

    await local.clock.advance(seconds(5));
    expect(started).toBe(expected);
    await local.runUntilIdle();
    expect(started).toBe(12);
  });

  it('sets its retry delay from inside middy', async () => {
    const starts: string[] = [];
    const factory = (backend: Backend) => {
      const start = backend.clock.now();
      const handle: Handle = async ({ body }, { retryLater }) =>
        starts.push(`${body.name} at ${backend.clock.now() - start}`) === 1
          ? retryLater({ after: minutes(10) })
          : undefined;
      return middy(createQueueHandler({ schema, handle }, backend));
    };
    await using local = await startOrders(factory, 'A1', 'A2');

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    expect(starts).toEqual(['A1 at 0', 'A1 at 600000', 'A2 at 603000']);
  });

  it('blocks a group, and continues it in order after a fix', async () => {
    const handled: string[] = [];
    let isBroken = true;
    const handle: Handle = async ({ body }) => {
      if (isBroken && body.name === 'A1') throw permanent('broken', 'not yet');
      handled.push(body.name);
    };
    await using local = await startOrders(
      (backend) => createQueueHandler({ schema, handle, poison: 'block' }, backend),
      'A1',
      'A2',
      'B1',
    );
    await local.clock.advance(minutes(1));
    isBroken = false;
    await local.runUntilIdle();

    expect(handled).toEqual(['B1', 'A1', 'A2']);
  });

  it('uses no attempt for a shutdown', async () => {
    const attempts: number[] = [];
    await using local = await startOrders((backend) => {
      const handle: Handle = async ({ attempt }, { signal }) => {
        attempts.push(attempt);
        await backend.clock.sleep(hours(1), signal);
        if (signal.aborted) throw new Error('a library was aborted');
      };
      return createQueueHandler({ schema, handle, retry: { maxAttempts: 1 } }, backend);
    }, 'A1');
    // Steps 1 and 2 are the receive.
    local.faults.shutdown({ functionName: 'orders', worker: 1, step: 3 });
    await local.runUntilIdle();

    expect(attempts).toEqual([1, 1]);
    expect(local.telemetry('message-failed')).toMatchObject([{ failure: { code: 'shutdown' } }]);
    expect(local.telemetry('message-done')).toHaveLength(1);
  });

  it('dead-letters nothing after a freeze in which another container has processed its message', async () => {
    const key = { pk: 'order', sk: 'A' };
    let starts = 0;
    const factory = (backend: Backend) => {
      const handle: Handle = async () => {
        if (++starts > 1) return;
        await backend.store.read('messages', key);
        throw permanent('broken', 'only the first time');
      };
      return createQueueHandler({ schema, handle }, backend);
    };
    await using local = await startLocal({
      runOn: 'container',
      ...defineQueues({ 'orders.fifo': factory }),
    });
    // Step 4 is the response to the read. After the thaw, it arrives before any timer fires.
    const frozen = local.faults.freeze({ functionName: 'orders', worker: 1, step: 4 });
    await local.queue('orders.fifo').send({ name: 'A1' }, { group: 'A' });
    await local.clock.advance(minutes(10));
    expect(starts).toBe(2);
    frozen.thaw();
    await local.runUntilIdle();

    expect(local.telemetry('message-done')).toHaveLength(1);
    expect(local.queue('orders.fifo').deadLetters()).toEqual([]);
  });

  it('dead-letters a message that kills its process, but not the slower ones beside it', async () => {
    await using local = await startOrders(
      (backend) => {
        const handle: Handle = async ({ body }) => {
          await backend.clock.sleep(seconds(body.name === 'A1' ? 1 : 10));
          if (body.name === 'A1') await crashWorker();
        };
        return createQueueHandler({ schema, handle }, backend);
      },
      'A1',
      'B1',
      'C1',
    );

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    expect(local.orders.deadLetters()).toMatchObject([{ group: 'A', code: 'crashed' }]);
  });
});

describe('a job in a container', () => {
  const request = { key: 'a', input: { n: 1 } };

  it('is interrupted at each shutdown without using up an attempt, and starts again within 30 seconds', async () => {
    const job = countJob(completeWithInput, { retry: { maxAttempts: 1 } });
    await using local = await startLocal({ jobs: [job], runOn: 'container' });
    for (let i = 0; i < 3; i++) local.faults.slow('handle', minutes(10));
    local.faults.shutdown({ at: 'handle', when: 'before', times: 3 });
    await local.jobs.submit(job, request);
    await local.clock.advance(seconds(90));

    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'succeeded', generation: 4 });
    expect(local.telemetry('job-crashed')).toEqual([]);
  });

  it.each(['crash', 'freeze'] as const)('is retried after a %s, and ends once', async (fault) => {
    const job = countJob(completeWithInput);
    await using local = await startLocal({ jobs: [job], runOn: 'container' });
    const frozen = local.faults[fault]({ at: 'complete', when: 'before' });
    await local.jobs.submit(job, request);
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    frozen?.thaw();
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(local.telemetry('job-succeeded')).toMatchObject([{ generation: 2 }]);
  });

  it('is delayed, as on Lambda, if it completes with a write to a table that has other keys', async () => {
    const item = v.object({ id: v.string() });
    const otherKeys = defineTable({
      name: 'own',
      item,
      partitionKey: 'id',
    }) as unknown as typeof own;
    const write = { delete: otherKeys, key: { id: 'a' } as never };
    const job = countJob(async ({ complete }) => complete({ writes: [write] }));
    await using local = await startLocal({ jobs: [job], runOn: 'container' });
    await local.jobs.submit(job, request);
    await local.clock.advance(minutes(1));

    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'waiting', reason: 'retry' });
    expect(local.telemetry('attempt-failed')[0]?.failure.code).toBe('key-mismatched');
  });

  it('frees its slot when it begins to wait', async () => {
    const job = defineJob({
      name: 'count',
      input: v.object({ n: v.number() }),
      async run(attempt) {
        if (attempt.key === 'a') await attempt.sleep('pause', hours(5));
        return completeWithInput(attempt);
      },
    });
    await using local = await startLocal({
      jobs: [job],
      runOn: 'container',
      workers: 1,
      batchSize: 1,
    });
    await local.jobs.submit(job, request);
    await local.clock.advance(seconds(5));
    await local.jobs.submit(job, { ...request, key: 'b' });
    await local.clock.advance(seconds(5));

    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'waiting' });
    expect(await local.jobs.get(job, 'b')).toMatchObject({ status: 'succeeded' });
  });

  it('frees its group at once if it is cancelled during a delay', async () => {
    const job = defineJob({
      name: 'count',
      input: v.object({ n: v.number() }),
      group: () => 'g',
      run: async ({ key, retryLater }) =>
        key === 'a' ? retryLater({ after: hours(5) }) : undefined,
    });
    await using local = await startLocal({ jobs: [job], runOn: 'container' });
    await local.jobs.submit(job, request);
    await local.jobs.submit(job, { ...request, key: 'b' });
    await local.clock.advance(minutes(10));
    expect(await local.jobs.get(job, 'b')).toMatchObject({ status: 'waiting', reason: 'group' });
    await local.jobs.cancel(job, 'a');
    await local.clock.advance(seconds(5));

    expect(await local.jobs.get(job, 'b')).toMatchObject({ status: 'succeeded' });
  });
});
