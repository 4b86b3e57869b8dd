import { afterEach, beforeEach, vi } from 'vitest';
import { systemClock } from '../../lib/core/invocation/system-clock.ts';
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
