import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Backend } from '../../lib/core/ports/backend.ts';
import { addDuration, milliseconds, minutes, seconds } from '../../lib/core/time.ts';
import { TimeDriver } from '../../lib/local/time/time-driver.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { testTime } from '../support/job-rows.ts';
import { createFunction, responseOrError } from './functions.ts';

async function readFromDisk(): Promise<void> {
  for (let i = 0; i < 20; i++) await readFile('package-lock.json');
}

/**
 * Runs `work` in an invocation while the clock advances by a minute. Returns the virtual milliseconds that it took,
 * or the error message.
 */
async function measureVirtualTime(
  work: (backend: Backend) => Promise<void>,
): Promise<number | string> {
  const { lambda, driver, clock } = createFunction((backend) => async () => {
    await work(backend);
    return String(backend.clock.now());
  });
  const start = clock.now();
  const invocation = responseOrError(lambda.invoke('a'));
  await driver.advance(minutes(1));
  const result = await invocation;
  return Number.isNaN(Number(result)) ? result : Number(result) - start;
}

describe('advancing the manual clock', () => {
  afterEach(() => void vi.useRealTimers());

  it('waits for a handler that reads the disk', async () => {
    expect(await measureVirtualTime(readFromDisk)).toBe(0);
  });

  it('waits for a handler that uses a real timer', async () => {
    expect(
      await measureVirtualTime(
        () => new Promise((resolve) => void globalThis.setTimeout(resolve, 200)),
      ),
    ).toBe(0);
  });

  it('waits for the real timer of a handler even if an older timer ends meanwhile', async () => {
    globalThis.setTimeout(() => {}, 50);

    expect(
      await measureVirtualTime(
        () => new Promise((resolve) => void globalThis.setTimeout(resolve, 600)),
      ),
    ).toBe(0);
  });

  it('waits for a handler that waits for the network', async () => {
    const server = createServer((_, response) => void response.end('hello'));
    await new Promise<void>((listening) => void server.listen(0, '127.0.0.1', listening));
    const { port } = server.address() as AddressInfo;

    const duration = await measureVirtualTime(async () => {
      for (let i = 0; i < 5; i++) await (await fetch(`http://127.0.0.1:${port}`)).text();
    });
    server.closeAllConnections();
    server.close();

    expect(duration).toBe(0);
  });

  it('does not wait for a handler that sleeps on the clock', async () => {
    expect(await measureVirtualTime(({ clock }) => clock.sleep(seconds(20)))).toBe(20_000);
  });

  it('lets a handler that never settles run into its timeout', async () => {
    expect(await measureVirtualTime(() => new Promise(() => {}))).toBe('work timed out');
  });

  it("does not take the timer of Jest's test timeout for one of a handler that never settles", async () => {
    vi.stubEnv('JEST_WORKER_ID', '1');
    const onTimeout = vi.fn();
    const testTimeout = globalThis.setTimeout(onTimeout, seconds(25));
    onTestFinished(() => {
      globalThis.clearTimeout(testTimeout);
      vi.unstubAllEnvs();
    });

    expect(await measureVirtualTime(() => new Promise(() => {}))).toBe('work timed out');
    expect(onTimeout).not.toHaveBeenCalled();
  });

  it('works in a test that uses fake timers', async () => {
    vi.useFakeTimers();

    expect(await measureVirtualTime(({ clock }) => clock.sleep(seconds(20)))).toBe(20_000);
    expect(await measureVirtualTime(() => new Promise(() => {}))).toBe('work timed out');
  });

  it('waits for the disk between two sleeps', async () => {
    const duration = await measureVirtualTime(async ({ clock }) => {
      await clock.sleep(seconds(10));
      await readFromDisk();
      await clock.sleep(seconds(10));
    });

    expect(duration).toBe(20_000);
  });

  it('fires alarms in order, each at its own time', async () => {
    const clock = new VirtualClock(testTime(0));
    const driver = new TimeDriver(clock, { count: 0 }, () => false);
    const fired: [string, number][] = [];
    const record = (name: string) => () => fired.push([name, clock.now() - testTime(0)]);
    clock.alarm(testTime(2_000), record('second'));
    clock.alarm(testTime(1_000), () => {
      record('first')();
      clock.alarm(testTime(1_500), record('set on the way'));
      clock.alarm(testTime(500), record('overdue'));
    });
    clock.alarm(testTime(2_000), record('third'));
    clock.alarm(testTime(2_001), record('beyond'));

    await driver.advance(seconds(2));

    expect(fired).toEqual([
      ['first', 1_000],
      ['overdue', 1_000],
      ['set on the way', 1_500],
      ['second', 2_000],
      ['third', 2_000],
    ]);
    expect(clock.now()).toBe(testTime(2_000));
  });

  it('finishes the work of one alarm before it fires the next', async () => {
    const activity = { count: 0 };
    const clock = new VirtualClock(testTime(0));
    const driver = new TimeDriver(clock, activity, () => false);
    const log: string[] = [];
    clock.alarm(testTime(1_000), () => {
      void (async () => {
        for (let i = 0; i < 5; i++) {
          activity.count += 1;
          await new Promise((resolve) => setImmediate(resolve));
        }
        log.push('work finished');
      })();
    });
    clock.alarm(testTime(1_001), () => log.push('next alarm'));

    await driver.advance(seconds(2));

    expect(log).toEqual(['work finished', 'next alarm']);
  });

  it('can stop at the next alarm, or at the limit if no alarm is due', async () => {
    const clock = new VirtualClock(testTime(0));
    const driver = new TimeDriver(clock, { count: 0 }, () => false);
    const fired: number[] = [];
    for (const time of [1_000, 5_000]) clock.alarm(testTime(time), () => fired.push(time));
    const limit = addDuration(clock.now(), milliseconds(4_999));

    expect(await driver.advanceToNextAlarm(limit)).toBe(true);
    expect(clock.now()).toBe(testTime(1_000));
    expect(await driver.advanceToNextAlarm(limit)).toBe(false);
    expect(clock.now()).toBe(limit);
    expect(fired).toEqual([1_000]);
    expect(await driver.advanceToNextAlarm(testTime(5_000))).toBe(true);
    expect(await driver.advanceToNextAlarm(testTime(9_000))).toBe(false);
    expect(clock.now()).toBe(testTime(9_000));
  });
});
