import middy from '@middy/core';
import {
  defineConsumer,
  defineJob,
  fifoHandler,
  minutes,
  type SqsHandler,
  seconds,
} from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { replayEvents } from '../../lib/jobs/outbox/replay.ts';
import { createShop, Note, textsOf, usePglite, writeEffect } from './support/shop.ts';

const { adapter } = usePglite();
const idle = { kind: 'idle' };

/** Its first attempt stays in its transaction for a minute, and ignores its abort signal. */
function defineSlowStep({ postgres }: ReturnType<typeof createShop>, sleep: () => Promise<void>) {
  return defineJob({
    name: 'book',
    input: z.null(),
    timeout: minutes(5),
    uses: [postgres],
    run: (job) =>
      postgres.step(job, 'book', async (tx) => {
        await writeEffect(tx, `generation ${job.generation}`);
        if (job.generation === 1) await sleep();
      }),
  });
}

it('rolls back the open step of a job that is cancelled', async () => {
  const shop = createShop(adapter);
  const book = defineSlowStep(shop, () => local.clock.sleep(minutes(1)));
  await using local = await startLocal({ postgres: shop.postgres, jobs: [book] });
  await local.jobs.submit(book, { key: 'a', input: null });
  await local.clock.advance(seconds(5));

  await local.jobs.cancel(book, 'a');

  expect(await local.runUntilIdle()).toEqual(idle);
  expect(await local.jobs.get(book, 'a')).toMatchObject({ status: 'cancelled' });
  expect(await shop.readEffects()).toEqual([]);
});

it('leaves the open step of a container that shuts down to the next one', async () => {
  const shop = createShop(adapter);
  const book = defineSlowStep(shop, () => local.clock.sleep(minutes(1)));
  await using local = await startLocal({
    postgres: shop.postgres,
    jobs: [book],
    runOn: 'container',
  });
  local.faults.shutdown({ at: 'handle', when: 'before' });

  await local.jobs.submit(book, { key: 'a', input: null });

  expect(await local.runUntilIdle()).toEqual(idle);
  expect(await shop.readEffects()).toEqual(['generation 2']);
});

it('runs handleOnce again for a replay that names its consumer, and for no other', async () => {
  const { postgres, readEffects } = createShop(adapter);
  const pay = defineJob({ name: 'pay', input: z.null(), run: async () => {} });
  const consumers = ['books', 'mails'].map((name) =>
    defineConsumer({
      name,
      events: pay,
      uses: [postgres],
      handle: postgres.handleOnce(`${name}-v1`, async (_, { tx }) => {
        await writeEffect(tx, name);
      }),
    }),
  );
  await using local = await startLocal({ postgres, jobs: [pay], consumers });
  const { id } = await local.jobs.submit(pay, { key: 'a', input: null });
  await local.clock.advance(minutes(10));

  const replay = replayEvents(local.backend, { job: id }, { for: ['books'], as: 'fix-1' });
  await local.clock.advance(minutes(1));

  expect(await replay).toMatchObject({ sent: 1 });
  expect((await readEffects()).toSorted()).toEqual(['books', 'books', 'mails']);
});

it('recognizes a duplicate behind middy', async () => {
  const shop = createShop(adapter);
  const { postgres } = shop;
  const handle = fifoHandler({
    schema: Note,
    handle: postgres.handleOnce('notes', async ({ body }, { tx }) => {
      await writeEffect(tx, body.text);
    }),
  });
  const handler = middy<Parameters<SqsHandler>[0]>().handler(handle) as unknown as SqsHandler;
  await using local = await startLocal({ postgres, handlers: { 'notes.fifo': handler } });
  local.faults.deliverTwice('notes.fifo');

  await shop.send('notes', 'ada', 'a');

  expect(await local.runUntilIdle()).toEqual(idle);
  expect(local.triggeredFaults()).toHaveLength(1);
  expect(await shop.readEffects()).toEqual(['a']);
});

it('goes on with a backlog that one invocation of the relay has no time for, without the schedule', async () => {
  const shop = createShop(adapter, { interval: minutes(60) });
  await using local = await startLocal({ postgres: shop.postgres });
  const texts = Array.from({ length: 60 }, (_, index) => `${index}`);
  for (const _ of texts) local.faults.slow('publish', seconds(1));
  await shop.send('audit', 'ada', ...texts);

  await local.clock.advance(minutes(2));

  expect(textsOf(local.sentTo('audit'))).toEqual(texts);
  expect(local.telemetry('outbox-measured').length).toBeGreaterThanOrEqual(3);
});

it('tries again at once after a database has not responded for a whole invocation', async () => {
  let isPaused = false;
  const call: typeof adapter.call = async (...args) => {
    if (isPaused) await local.clock.sleep(minutes(30));
    return adapter.call(...args);
  };
  const shop = createShop({ ...adapter, call }, { interval: minutes(60) });
  await using local = await startLocal({ postgres: shop.postgres });
  await shop.send('audit', 'ada', 'a');
  isPaused = true;
  local.clock.alarm((local.clock.now() + seconds(20)) as never, () => {
    isPaused = false;
  });

  await local.clock.advance(seconds(35));

  expect(local.telemetry('outbox-relay-failed')).toMatchObject([
    { failure: { code: 'timed-out' } },
  ]);
  expect(textsOf(local.sentTo('audit'))).toEqual(['a']);
});
