// The guarantee "Of a burst of debounced jobs, the newest runs". All times are those of the simulated clock.

import { PGlite } from '@electric-sql/pglite';
import {
  type Attempt,
  days,
  defineConsumer,
  defineJob,
  defineQueue,
  hours,
  type Job,
  minutes,
  permanent,
  type Queue,
  seconds,
} from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import type { LocalEnvironment } from 'lanekeeper/local';
import { createPostgres, fromPglite, postgresSchema } from 'lanekeeper/postgres';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import {
  countTo,
  debounce,
  type Product,
  product,
  startIndex,
  update,
} from '../support/debounced-job.ts';

/** The versions 1 to 40 in a fixed disorder, followed by three duplicates. */
const burst = [...countTo(40).map((index) => (index * 17) % 41), 40, 3, 22];

const oneMinute = { ...debounce, quiet: minutes(1) };

/** Makes every product but `p` take ten minutes. */
async function holdUpOthers({ input }: Attempt<Product>, { clock }: LocalEnvironment) {
  if (input.id !== 'p') await clock.sleep(minutes(10));
}

describe('a burst', () => {
  it.each([undefined, 'container'] as const)(
    'runs once, at its highest version, when the last new job has been quiet (%s)',
    async (runOn) => {
      await using test = await startIndex({ configure: () => (runOn ? { runOn } : {}) });

      await test.send(burst);
      await test.runUntilIdle();

      // The last new job comes at second 39, and isn't the newest. The duplicates after it change nothing.
      expect(test.runs.map(({ key, second }) => [key, Math.floor(second)])).toEqual([['p:40', 69]]);
      expect(test.telemetry('late-update-skipped')).toEqual([]);
    },
  );

  it('runs once for each of 100 products under a rate of one start a second', async () => {
    const limit = { rate: { count: 1, per: seconds(1) } };
    await using test = await startIndex({ settings: { debounce: oneMinute, limit } });

    for (const version of burst) {
      const requests = countTo(100).map((number) => update(version, `p${number}`));
      await test.jobs.submitMany(test.index, requests);
      await test.clock.advance(seconds(1.4));
    }
    await test.runUntilIdle();

    expect(test.listRunKeys().sort()).toEqual(
      countTo(100)
        .map((number) => `p${number}:40`)
        .sort(),
    );
  });

  it.each([
    ['a limit', { limit: { concurrency: 1 } }],
    ['a shared group', { group: () => 'shop' }],
  ])('keeps collapsing while it waits behind %s', async (_, settings) => {
    await using test = await startIndex({
      settings: { ...settings, timeout: minutes(15) },
      work: holdUpOthers,
    });
    await test.send([1], seconds(1), 'slow-1');
    await test.send([1], seconds(40), 'slow-2');

    await test.send(countTo(20), seconds(45));
    await test.runUntilIdle();

    expect(test.listRunKeys()).toEqual(['slow-1:1', 'slow-2:1', 'p:20']);
  });

  it('keeps collapsing while it waits for a start under a slow rate', async () => {
    const limit = { rate: { count: 1, per: hours(1) } };
    await using test = await startIndex({ settings: { limit } });
    await test.send([1], minutes(1), 'other');

    await test.send(countTo(10), minutes(4));
    await test.runUntilIdle();

    expect(test.listRunKeys()).toEqual(['other:1', 'p:10']);
  });

  it.each([undefined, () => 7])('runs its last job if the version is %s', async (version) => {
    await using test = await startIndex({ settings: { debounce: { ...debounce, version } } });

    await test.jobs.submitMany(
      test.index,
      [9, 3, 5].map((each) => update(each)),
    );
    await test.runUntilIdle();
    await test.send([2, 1], seconds(0));
    await test.runUntilIdle();

    expect(test.listRunKeys()).toEqual(['p:5', 'p:1']);
  });

  it("runs a job whose submission was still being written when the key's last run began", async () => {
    let queue!: Queue<number>;
    await using test = await startIndex({
      settings: { debounce: { ...debounce, version: undefined, quiet: seconds(2) } },
      configure(index) {
        queue = defineQueue({
          name: 'edits',
          schema: v.number(),
          uses: [index],
          handle: async ({ body }, { done }) =>
            done({ writes: [{ submit: index, ...update(body) }] }),
        });
        return { queues: [queue] };
      },
    });
    // The handler has reserved its job's place in the group when it freezes.
    const handler = test.faults.freeze({ at: 'submit', when: 'before' });
    await test.queue(queue).send(1, { group: 'p' });
    await test.clock.advance(seconds(1));

    await test.send([2], seconds(5));
    handler.thaw();
    await test.runUntilIdle();

    expect(test.listRunKeys()).toEqual(['p:2', 'p:1']);
  });

  it('counts its key separately in each group', async () => {
    const settings = { debounce: { ...debounce, key: () => 'all' }, group: debounce.key };
    await using test = await startIndex({ settings });

    await test.send([9], seconds(1), 'a');
    await test.send([1, 2], seconds(1), 'b');
    await test.runUntilIdle();

    expect(test.listRunKeys()).toEqual(['a:9', 'b:2']);
  });
});

describe('a steady stream', () => {
  it('runs in every maxWait for three hours, with an update every 45 seconds', async () => {
    await using test = await startIndex({ settings: { debounce: oneMinute } });

    await test.send(countTo(240), seconds(45));
    await test.runUntilIdle();

    const delays = countTo(240).map((version) => {
      const run = test.runs.find((each) => each.version >= version);
      return Math.floor(Number(run?.second)) - (version - 1) * 45;
    });
    expect(Math.max(...delays)).toBe(300);
    expect(test.runs).toHaveLength(35);
  });

  it('gets its turns in a shared group that is never empty', async () => {
    await using test = await startIndex({
      settings: { group: () => 'shop', timeout: minutes(15) },
      work: holdUpOthers,
    });
    await test.send([1], seconds(1), 'slow');

    for (const version of countTo(120)) {
      if (version % 20 === 1) await test.send([1], seconds(0), `slow-${version}`);
      await test.send([version], seconds(29));
    }

    expect(test.runs.map(({ id }) => id)).toContain('p');
    await test.runUntilIdle();
    expect(test.listRunKeys().at(-1)).toBe('p:120');
  });
});

describe('the runs of one key', () => {
  it("don't overlap, and a job that has started finishes its steps", async () => {
    await using test = await startIndex({ work: (job) => job.sleep('rest', minutes(10)) });
    await test.send([1], seconds(35));

    await test.send([3, 5, 2, 4], minutes(2));
    await test.clock.advance(hours(1));

    expect(test.listRunKeys()).toEqual(['p:1', 'p:1', 'p:5', 'p:5']);
  });

  it("don't go backwards a month later, even if the newer job was erased", async () => {
    await using test = await startIndex();
    await test.send([9], minutes(1));
    await test.jobs.erase(test.index, 'p:9');
    await test.clock.advance(days(30));

    await test.send([8, 10], minutes(10));

    expect(test.listRunKeys()).toEqual(['p:9', 'p:10']);
    expect(await test.get('p:8')).toMatchObject({ status: 'superseded', by: 'p:9' });
    expect(test.telemetry('late-update-skipped').map(({ failure }) => failure.message)).toEqual([
      expect.stringContaining('it has version 8, and the earlier job "p:9" had version 9'),
    ]);
  });

  it("don't go backwards while the stream is down", async () => {
    await using test = await startIndex();
    test.faults.outage('stream', hours(1));

    await test.send([5, 9, 7, 8, 2], seconds(50));
    await test.clock.advance(minutes(20));

    expect(test.listRunKeys().filter((key) => key !== 'p:5')).toEqual(['p:9']);
    expect(test.listRunKeys().at(-1)).toBe('p:9');
  });

  it("don't overtake another job of their group", async () => {
    const order: string[] = [];
    const remove = defineJob({
      name: 'remove',
      input: product,
      group: { name: 'index', key: ({ id }) => id },
      run: async ({ key }) => void order.push(`remove ${key}`),
    });
    await using test = await startIndex({
      work: async ({ key }) => order.push(`index ${key}`),
      configure: () => ({ jobs: [remove] }),
    });

    await test.send([1]);
    await test.jobs.submit(remove, update(2));
    await test.send([3]);
    await test.jobs.submit(remove, update(4));
    await test.runUntilIdle();

    expect(order).toEqual(['remove p:2', 'index p:3', 'remove p:4']);
  });
});

describe('a superseded job', () => {
  it('names a newer job, and reaches no consumer', async () => {
    const seen: string[] = [];
    const watch = (events: Job) =>
      defineConsumer({ name: 'watch', events, handle: async ({ job }) => void seen.push(job.key) });
    await using test = await startIndex({ configure: (index) => ({ consumers: [watch(index)] }) });
    const list = async (status: 'superseded' | 'cancelled') =>
      (await Array.fromAsync(test.jobs.list(test.index, { status }))).map(({ key }) => key);

    await test.send([1, 2], seconds(0));
    const view = await test.jobs.wait(test.index, 'p:1', { timeout: seconds(10) });
    await test.runUntilIdle();

    expect(view).toMatchObject({ ended: true, status: 'superseded', by: 'p:2' });
    expect([await list('superseded'), await list('cancelled')]).toEqual([['p:1'], []]);
    expect(seen).toEqual(['p:2']);
    expect(test.telemetry('job-superseded')).toMatchObject([{ key: 'p:1', by: 'p:2' }]);
  });

  it('has no input, but still recognizes a repeated submission and a reused job key', async () => {
    await using test = await startIndex();
    await test.send([1, 2]);

    const again = await test.jobs.submit(test.index, update(1));
    const reuse = test.jobs.submit(test.index, { ...update(3), key: 'p:1' });

    await expect(reuse).rejects.toMatchObject({ code: 'job-key-conflict' });
    expect(again).toMatchObject({ status: 'superseded', created: false });
    await expect(test.jobs.readInput(test.index, 'p:1')).rejects.toMatchObject({
      code: 'job-erased',
    });
  });

  it("can't be cancelled or retried, but can be erased", async () => {
    await using test = await startIndex();
    await test.send([1, 2]);

    await expect(test.jobs.cancel(test.index, 'p:1')).rejects.toMatchObject({ code: 'job-ended' });
    await expect(test.jobs.retry(test.index, 'p:1', { force: true })).rejects.toMatchObject({
      code: 'job-ended',
      message: expect.stringContaining('because it was superseded by "p:2"'),
    });
    await test.jobs.erase(test.index, 'p:1');

    expect(await test.get('p:1')).toMatchObject({ status: 'erased', finalStatus: 'superseded' });
  });
});

describe('every way to submit', () => {
  it("is debounced: a handler's writes, a step, PostgreSQL and a schedule", async () => {
    await using database = await PGlite.create();
    await database.exec(postgresSchema);
    const postgres = createPostgres({ connect: () => fromPglite(database) }, onAws());
    const input = (time: Date) => ({ id: 'cron', version: time.getUTCMinutes() });
    const schedules = { often: { cron: '1-3 * * * *', overlap: 'queue', input } };
    const defineSubmitters = (index: Job<'index', Product>) => ({
      queue: defineQueue({
        name: 'hooks',
        schema: v.array(v.number()),
        uses: [index],
        handle: async ({ body }, { done }) =>
          done({ writes: body.map((each) => ({ submit: index, ...update(each, 'writes') })) }),
      }),
      parent: defineJob({
        name: 'parent',
        input: v.null(),
        uses: [index],
        run: (job) =>
          job.submit(
            'index',
            index,
            [2, 3, 1].map((each) => update(each, 'step')),
          ),
      }),
    });
    let submitters!: ReturnType<typeof defineSubmitters>;
    await using test = await startIndex({
      settings: { schedules, debounce: { ...debounce, quiet: seconds(90) } },
      configure(index) {
        submitters = defineSubmitters(index);
        return { postgres, queues: [submitters.queue], jobs: [submitters.parent] };
      },
    });

    await test.queue(submitters.queue).send([2, 4, 1], { group: 'p' });
    await test.queue(submitters.queue).send([4, 3], { group: 'p' });
    await test.jobs.submit(submitters.parent, { key: 'parent', input: null });
    for (const version of [1, 5, 2])
      await postgres.transaction((tx) => postgres.submit(tx, test.index, update(version, 'sql')));
    await test.runUntilIdle();
    await test.clock.advance(minutes(10));

    expect(test.runs.map(({ id, version }) => `${id}:${version}`).sort()).toEqual([
      'cron:3',
      'sql:5',
      'step:3',
      'writes:4',
    ]);
  });

  it('is refused if a parent would wait for the job, even without type checks', async () => {
    let parent!: Job<'parent', null>;
    await using test = await startIndex({
      configure(index: Job<'index', Product>) {
        parent = defineJob({
          name: 'parent',
          input: v.null(),
          uses: [index],
          run: async (job) => void (await job.all('index', index, [update(1)])),
        });
        return { jobs: [parent] };
      },
    });

    await test.jobs.submit(parent, { key: 'parent', input: null });
    await test.runUntilIdle();

    expect(await test.jobs.get(parent, 'parent')).toMatchObject({
      failure: { code: 'child-debounced' },
    });
    expect(await test.get('p:1')).toBeUndefined();
  });
});

describe('a cancellation or a failure', () => {
  async function failFirstRun({ key, generation }: Attempt<Product>) {
    if (key === 'p:1' && generation === 1) throw permanent('refused', 'the index has refused it');
  }

  it('ends the burst, and later updates still run', async () => {
    await using test = await startIndex();
    await test.send([1, 2], seconds(5));

    await test.jobs.cancel(test.index, 'p:2');
    await test.clock.advance(minutes(10));
    await test.send([3]);
    await test.runUntilIdle();

    expect(test.listRunKeys()).toEqual(['p:3']);
  });

  it('can be retried until a newer job has started', async () => {
    await using test = await startIndex({ work: failFirstRun });
    await test.send([1], minutes(1));

    await test.jobs.retry(test.index, 'p:1');
    await test.send([2]);
    await test.runUntilIdle();

    expect(test.listRunKeys()).toEqual(['p:1', 'p:1', 'p:2']);
  });

  it('fails again if it is retried after a newer job has started', async () => {
    await using test = await startIndex({ work: failFirstRun });
    await test.send([1, 2], minutes(1));

    await test.jobs.retry(test.index, 'p:1');
    await test.send([3], minutes(1));

    expect(test.listRunKeys()).toEqual(['p:1', 'p:2', 'p:3']);
    expect(await test.get('p:1')).toMatchObject({ failure: { code: 'job-superseded' } });
  });

  it("holds up later updates with onFailure: 'block', and they keep collapsing", async () => {
    const settings = { group: { key: debounce.key, onFailure: 'block' } };
    await using test = await startIndex({ settings, work: failFirstRun });
    await test.send(countTo(10), minutes(2));

    await test.jobs.retry(test.index, 'p:1');
    await test.runUntilIdle();

    expect(test.listRunKeys()).toEqual(['p:1', 'p:1', 'p:10']);
  });
});

describe('a retry of a waiting job', () => {
  it.each([0, 5])('ends its quiet time, %d seconds after its submission', async (delay) => {
    await using test = await startIndex();
    await test.send([1]);
    await test.jobs.submit(test.index, update(2));
    if (delay > 0) await test.clock.advance(seconds(delay));

    await test.jobs.retry(test.index, 'p:2');
    await test.clock.advance(seconds(3));

    expect(test.listRunKeys()).toEqual(['p:2']);
  });
});
