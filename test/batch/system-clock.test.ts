import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { systemClock } from '../../lib/core/invocation/system-clock.ts';
import { addDuration, days, seconds } from '../../lib/core/time.ts';
import { clockContract } from '../support/contract/clock.contract.ts';

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

clockContract('the system clock', () => ({
  clock: systemClock,
  pass: async (length) => {
    await vi.advanceTimersByTimeAsync(length);
  },
}));

describe('the system clock', () => {
  it('does not fire a cancelled alarm', () => {
    const callback = vi.fn();
    const cancel = systemClock.alarm(addDuration(systemClock.now(), seconds(5)), callback);

    cancel();
    vi.advanceTimersByTime(60_000);

    expect(callback).not.toHaveBeenCalled();
  });

  it('does not fire at once if the alarm is beyond the limit of Node timers', () => {
    const callback = vi.fn();
    const cancel = systemClock.alarm(addDuration(systemClock.now(), days(60)), callback);

    vi.advanceTimersByTime(60_000);

    expect(callback).not.toHaveBeenCalled();
    cancel();
  });

  it('sleeps for the given duration, and leaves no timer', async () => {
    const start = systemClock.now();
    const sleep = systemClock.sleep(seconds(5)).then(() => systemClock.now() - start);

    await vi.advanceTimersByTimeAsync(60_000);

    expect(await sleep).toBe(5_000);
    expect(vi.getTimerCount()).toBe(0);
  });

  it.each([
    ['fires while it sleeps', false],
    ['has fired before', true],
  ])('wakes at once if its signal %s', async (_, before) => {
    const controller = new AbortController();
    if (before) controller.abort();

    const sleep = systemClock.sleep(days(1), controller.signal);
    controller.abort();

    await expect(sleep).resolves.toBeUndefined();
    expect(vi.getTimerCount()).toBe(0);
  });
});
