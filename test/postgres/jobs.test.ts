import { days, defineJob, hours, minutes, permanent } from 'lanekeeper';
import { crashWorker, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { createShop, type Shop, usePglite, writeEffect } from './support/shop.ts';

const { adapter } = usePglite();
const idle = { kind: 'idle' };

const Input = z.object({ customer: z.string(), text: z.string() });

describe('submit', () => {
  const defineGrouped = (name: string, { postgres }: Shop) =>
    defineJob({
      name,
      input: Input,
      group: { name: 'customer', key: ({ customer }) => customer },
      limit: { concurrency: 1 },
      uses: [postgres],
      async run(job) {
        if (job.input.text === 'slow') await job.sleep('wait', hours(1));
        await postgres.step(job, 'write', (tx) => writeEffect(tx, job.input.text.slice(0, 10)));
      },
    });

  it('runs the jobs of a group in commit order, across kinds, waits and a large input', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const [open, close] = [defineGrouped('open', shop), defineGrouped('close', shop)];
    await using local = await startLocal({ postgres, jobs: [open, close] });

    const requests = [
      [open, 'slow'],
      [close, 'x'.repeat(300_000)],
      [open, 'last'],
    ] as const;
    for (const [index, [job, text]] of requests.entries())
      await postgres.transaction((tx) =>
        postgres.submit(tx, job, { key: `${index}`, input: { customer: 'Zoë', text } }),
      );
    await local.clock.advance(hours(2));

    expect(await shop.readEffects()).toEqual(['slow', 'xxxxxxxxxx', 'last']);
  });

  it('creates a job once if the relay crashes after submitting it', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const open = defineGrouped('open', shop);
    await using local = await startLocal({ postgres, jobs: [open] });
    local.faults.crash({ at: 'submit', when: 'after', functionName: 'postgres' });

    const input = { customer: 'ada', text: 'once' };
    await postgres.transaction((tx) => postgres.submit(tx, open, { key: 'a', input }));

    expect(await local.runUntilIdle()).toEqual(idle);
    expect(local.triggeredFaults()).toHaveLength(1);
    expect(await shop.readEffects()).toEqual(['once']);
  });

  it('blocks only the group of a job whose key exists with another input', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const open = defineGrouped('open', shop);
    await using local = await startLocal({ postgres, jobs: [open] });

    await postgres.transaction(async (tx) => {
      const submit = (key: string, customer: string, text: string) =>
        postgres.submit(tx, open, { key, input: { customer, text } });
      await submit('a', 'ada', 'first');
      await submit('a', 'ada', 'conflict');
      for (let index = 0; index < 600; index++) await submit(`${index}`, 'ada', 'behind');
      await submit('b', 'bob', 'other');
    });
    const result = await local.runUntilIdle({ timeout: minutes(2) });

    expect(Object(result).waiting).toContainEqual(expect.stringContaining('job-key-conflict'));
    expect((await shop.readEffects()).toSorted()).toEqual(['first', 'other']);
    expect(local.telemetry('outbox-measured').at(-1)?.blocks).toBe(1);
  });

  it('lets days pass with few runs of the relay although a job is refused, and still sends other rows in time', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const input = { customer: 'ada', text: 'refused' };
    const forgetful = defineJob({
      name: 'forgetful',
      input: z.null(),
      async run(job): Promise<number> {
        await job.sleep('first', hours(20));
        const message = { group: 'bob', body: { text: 'a' } };
        await job.step('send', async () => {
          await adapter.transaction((tx) => postgres.send(tx, 'audit', message));
        });
        await job.sleep('second', minutes(2));
        return local.sentTo('audit').length;
      },
    });
    await using local = await startLocal({ postgres, jobs: [forgetful] });
    const unlisted = defineGrouped('unlisted', shop);
    await postgres.transaction((tx) => postgres.submit(tx, unlisted, { key: 'a', input }));
    await local.jobs.submit(forgetful, { key: 'a', input: null });

    await local.clock.advance(days(1));

    expect(await local.runUntilIdle()).toMatchObject({ kind: 'stuck' });
    expect(await local.jobs.get(forgetful, 'a')).toMatchObject({ output: 1 });
    expect(local.telemetry('outbox-measured').length).toBeLessThan(50);
  });

  it('blocks the group of a job that is not deployed yet, and says so', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const open = defineGrouped('open', shop);
    const input = { customer: 'ada', text: 'late' };
    {
      await using before = await startLocal({ postgres });
      await postgres.transaction((tx) => postgres.submit(tx, open, { key: 'a', input }));
      const result = await before.runUntilIdle({ timeout: minutes(1) });
      expect(Object(result).waiting).toContainEqual(
        expect.stringContaining('"open" is not deployed'),
      );
    }

    await using after = await startLocal({ postgres, jobs: [open] });

    expect(await after.runUntilIdle()).toEqual(idle);
    expect(await shop.readEffects()).toEqual(['late']);
  });
});

describe('step', () => {
  it('returns the stored value after a crash between the commit and the save of the step', async () => {
    const { postgres, readEffects } = createShop(adapter);
    const book = defineJob({
      name: 'book',
      input: z.null(),
      uses: [postgres],
      run: (job) =>
        postgres.step(job, 'a \0 name', async (tx) => ({
          number: await writeEffect(tx, 'booked'),
          text: '\0',
        })),
    });
    await using local = await startLocal({ postgres, jobs: [book] });
    local.faults.crash({ at: 'save', when: 'before' });

    await local.jobs.submit(book, { key: 'a', input: null });
    await local.runUntilIdle();

    const output = { number: 1, text: '\0' };
    expect(await local.jobs.get(book, 'a')).toMatchObject({ generation: 2, output });
    expect(await readEffects()).toEqual(['booked']);
  });

  it('rolls back the SQL of a worker that crashes inside it', async () => {
    const { postgres, readEffects } = createShop(adapter);
    const book = defineJob({
      name: 'book',
      input: z.null(),
      uses: [postgres],
      run: (job) =>
        postgres.step(job, 'book', async (tx) => {
          await writeEffect(tx, `generation ${job.generation}`);
          if (job.generation === 1) await crashWorker();
        }),
    });
    await using local = await startLocal({ postgres, jobs: [book] });

    await local.jobs.submit(book, { key: 'a', input: null });

    expect(await local.runUntilIdle()).toEqual(idle);
    expect(await readEffects()).toEqual(['generation 2']);
  });

  it('rolls back if its value can not be saved', async () => {
    const { postgres, readEffects } = createShop(adapter);
    const book = defineJob({
      name: 'book',
      input: z.null(),
      uses: [postgres],
      run: (job) =>
        postgres.step(job, 'book', async (tx) => BigInt(await writeEffect(tx, 'a')) as never),
    });
    await using local = await startLocal({ postgres, jobs: [book] });

    await local.jobs.submit(book, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(await local.jobs.get(book, 'a')).toMatchObject({ failure: { code: 'step-not-json' } });
    expect(await readEffects()).toEqual([]);
  });

  it('runs once beside parallel steps, children, a wait and a retry by an operator', async () => {
    const { postgres, readEffects } = createShop(adapter);
    const line = defineJob({
      name: 'line',
      input: z.string(),
      uses: [postgres],
      run: (job) => postgres.step(job, 'write', (tx) => writeEffect(tx, job.input)),
    });
    let isFixed = false;
    const invoice = defineJob({
      name: 'invoice',
      input: z.null(),
      uses: [postgres, line],
      async run(job) {
        const write = (text: string) => postgres.step(job, text, (tx) => writeEffect(tx, text));
        await Promise.all([write('a'), write('b')]);
        await job.sleep('wait', hours(1));
        await postgres.step(job, 'submit', (tx) =>
          postgres.submit(tx, line, { key: 'd', input: 'd' }),
        );
        await job.call('child', line, { key: 'c', input: 'c' });
        if (!isFixed) throw permanent('broken', 'not yet');
        await write('e');
      },
    });
    await using local = await startLocal({ postgres, jobs: [invoice, line] });

    await local.jobs.submit(invoice, { key: 'a', input: null });
    await local.clock.advance(hours(2));
    isFixed = true;
    await local.jobs.retry(invoice, 'a');
    await local.runUntilIdle();

    expect((await readEffects()).toSorted()).toEqual(['a', 'b', 'c', 'd', 'e']);
  });

  it('runs again for a new job with the key of one that has expired', async () => {
    const { postgres, readEffects } = createShop(adapter);
    const book = defineJob({
      name: 'book',
      input: z.null(),
      retention: days(1),
      uses: [postgres],
      run: (job) => postgres.step(job, 'book', (tx) => writeEffect(tx, 'booked')),
    });
    await using local = await startLocal({ postgres, jobs: [book] });

    for (const _ of [1, 2]) {
      await local.jobs.submit(book, { key: 'a', input: null });
      await local.clock.advance(days(5));
    }

    expect(await readEffects()).toEqual(['booked', 'booked']);
  });
});

describe('a retry from a step', () => {
  it('runs the SQL of that step again', async () => {
    const shop = createShop(adapter);
    const { postgres } = shop;
    const order = defineJob({
      name: 'order',
      input: z.null(),
      uses: [postgres],
      async run(job) {
        await postgres.step(job, 'book', (tx) => writeEffect(tx, 'book'));
        if (job.generation > 1) return;
        await postgres.step(job, 'undo', (tx) => writeEffect(tx, 'undo'));
        throw permanent('bug', 'there is a bug');
      },
    });
    await using local = await startLocal({ postgres, jobs: [order] });
    await local.jobs.submit(order, { key: 'a', input: null });
    await local.runUntilIdle();

    await local.jobs.retry(order, 'a', { from: 'book' });
    await local.runUntilIdle();

    expect(await shop.readEffects()).toEqual(['book', 'undo', 'book']);
  });
});
