import { readFile } from 'node:fs/promises';
import * as v from 'valibot';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { Clock } from '../../lib/core/ports/clock.ts';
import { defineJob, defineQueue, fifoHandler, hours, minutes } from '../../lib/index.ts';
import { simulate, startLocal } from '../../lib/local/index.ts';
import { hostTimers } from '../../lib/local/time/host-timers.ts';

const now = new Date('2031-05-06T10:17:23.456Z');

function defineReport(work: (key: string) => Promise<unknown> = async () => {}) {
  return defineJob({
    name: 'report',
    input: v.string(),
    timeout: minutes(15),
    async run({ input }) {
      await work(input);
    },
  });
}

async function readFromDisk(): Promise<void> {
  for (let i = 0; i < 20; i++) await readFile('package-lock.json');
}

describe('the start time of the manual clock', () => {
  it('is 1 January 2026 by default', async () => {
    await using local = await startLocal({});

    expect(new Date(local.clock.now()).toISOString()).toBe('2026-01-01T00:00:00.000Z');
  });

  it('can be set, so that a start time near it is reached', async () => {
    const report = defineReport();
    await using local = await startLocal({ jobs: [report], now });
    const startAt = new Date(+now + hours(1));
    await local.jobs.submit(report, { key: 'a', input: '', startAt });

    await local.clock.advance(hours(2));

    expect(local.events(report)).toMatchObject([{ type: 'report.succeeded' }]);
    expect(local.events(report)[0]?.time).toBeGreaterThanOrEqual(+startAt);
  });

  it.each([
    ['2d', "'2d'"],
    [undefined, 'undefined'],
    [-5, '-5'],
  ])('cannot be advanced by %j', async (duration, shown) => {
    await using local = await startLocal({});

    await expect(local.clock.advance(duration as never)).rejects.toThrow(
      `such as days(2), got ${shown}`,
    );
  });

  it('can be set for a simulation', async () => {
    const starts = new Set<number>();

    const result = await simulate({
      jobs: [defineReport()],
      seeds: 2,
      now,
      scenario: async (local) => void starts.add(local.clock.now()),
    });

    expect(result.kind).toBe('passed');
    expect([...starts]).toEqual([+now]);
  });

  it.each([
    [{ now: +now }, `got ${+now}`],
    [{ now: new Date('soon') }, 'got Invalid Date'],
    [{ now: new Date(-1) }, 'got 1969-12-31'],
    [{ now, clock: 'real' }, "clock: 'real'"],
  ])('refuses %o', async (settings, text) => {
    await expect(startLocal(settings as never)).rejects.toMatchObject({
      code: 'setting-invalid',
      message: expect.stringContaining(text),
    });
  });
});

describe.each(['lambda', 'container'] as const)('sleeping on the test’s clock on %s', (runOn) => {
  afterEach(() => void vi.restoreAllMocks());

  /** Adds up the milliseconds of the pauses that the clock asks for. It gives up waiting for a handler after 150. */
  function watchPauses(): () => number {
    const { calls } = vi.spyOn(hostTimers, 'sleepBriefly').mock;
    return () => calls.reduce((sum, [pause = 1]) => sum + pause, 0);
  }

  it.each(['local.clock', 'local.backend.clock'])('costs a job no real time: %s', async (name) => {
    const getClock = (): Clock => (name === 'local.clock' ? local.clock : local.backend.clock);
    const report = defineReport(() => getClock().sleep(minutes(2)));
    await using local = await startLocal({ jobs: [report], runOn, now });
    const sumPauses = watchPauses();
    await local.jobs.submit(report, { key: 'a', input: '' });

    await local.runUntilIdle();

    expect(local.events(report).map(({ time }) => time - +now)).toEqual([minutes(2)]);
    expect(sumPauses()).toBeLessThan(50);
  });

  it('costs a queue handler no real time', async () => {
    const ends: number[] = [];
    async function handle(): Promise<void> {
      await local.clock.sleep(minutes(20));
      ends.push(local.clock.now() - +now);
    }
    const handlers = { 'orders.fifo': fifoHandler({ parse: String, handle }) };
    await using local = await startLocal({
      handlers,
      runOn,
      now,
      timeout: minutes(25),
    });
    const sumPauses = watchPauses();
    await local.queue('orders.fifo').send('a', { group: 'a' });

    await local.runUntilIdle();

    expect(ends).toEqual([minutes(20)]);
    expect(sumPauses()).toBeLessThan(50);
  });

  it('is not needed for a job that hangs to cost little real time', async () => {
    const report = defineReport(() => new Promise(() => {}));
    await using local = await startLocal({ jobs: [report], runOn, now });
    const sumPauses = watchPauses();
    await local.jobs.submit(report, { key: 'a', input: '' });

    await local.clock.advance(minutes(14));

    expect(await local.jobs.get(report, 'a')).toMatchObject({ status: 'running' });
    expect(sumPauses()).toBeLessThan(1_500);
  });

  it('is not needed either for a message that hangs in each try of its first hour', async () => {
    const handle = () => new Promise<void>(() => {});
    const mails = defineQueue({ name: 'mails', schema: v.string(), handle });
    await using local = await startLocal({ queues: [mails], runOn, now });
    const sumPauses = watchPauses();
    await local.queue(mails).send('a', { group: 'A' });

    await local.runUntilIdle();

    expect(local.queue(mails).deadLetters()).toMatchObject([{ code: 'timed-out' }]);
    // Full waits would add up to over 20,000.
    expect(sumPauses()).toBeLessThan(10_000);
  });

  it('does not take the time of a neighbour that waits for the disk', async () => {
    const report = defineReport(
      (input): Promise<void> => (input === 'real' ? readFromDisk() : local.clock.sleep(minutes(2))),
    );
    await using local = await startLocal({ jobs: [report], runOn, now, workers: 1 });
    const inputs = ['sleeps', 'real'];
    await Promise.all(inputs.map((input) => local.jobs.submit(report, { key: input, input })));

    await local.runUntilIdle();

    expect(local.events(report).map(({ time }) => time - +now)).toEqual([0, minutes(2)]);
  });

  it('does not advance the clock of a simulation from inside a job', async () => {
    let clock: Clock;
    const spans: [number, number][] = [];
    const report = defineReport(async () => {
      const start = clock.now();
      const sleep = clock.sleep(minutes(2));
      await readFromDisk();
      spans.push([start, clock.now()]);
      await sleep;
    });

    const result = await simulate({
      jobs: [report],
      seeds: 1,
      faults: [],
      runOn,
      async scenario(local) {
        clock = local.clock;
        await local.jobs.submit(report, { key: 'a', input: '' });
      },
    });

    expect(result.kind).toBe('passed');
    expect(spans.map(([start, end]) => end - start)).toEqual([0]);
  });
});
