import { describe, expect, it } from 'vitest';
import { seconds } from '../../lib/core/time.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { clockContract } from '../support/contract/clock.contract.ts';
import { testTime } from '../support/job-rows.ts';
import { advanceClock } from './clocks.ts';

clockContract('the virtual clock', () => {
  const clock = new VirtualClock(testTime(0));
  return { clock, pass: (length) => advanceClock(clock, length) };
});

describe('a virtual clock', () => {
  it('never goes backwards', () => {
    const clock = new VirtualClock(testTime(5));

    expect(clock.step(testTime(3))).toBe(false);
    expect(clock.now()).toBe(testTime(5));
  });

  it('fires one alarm per step, at the time of that alarm', () => {
    const clock = new VirtualClock(testTime(0));
    const fired: number[] = [];
    for (const time of [testTime(10), testTime(20)])
      clock.alarm(time, () => fired.push(clock.now()));

    expect(clock.step(testTime(15))).toBe(true);
    expect(clock.step(testTime(15))).toBe(false);

    expect(fired).toEqual([testTime(10)]);
    expect(clock.now()).toBe(testTime(15));
  });

  it('fires simultaneous alarms in the order in which they were set', () => {
    const clock = new VirtualClock(testTime(0));
    const fired: string[] = [];
    for (const name of ['a', 'b', 'c']) clock.alarm(testTime(10), () => fired.push(name));

    while (clock.step(testTime(10)));

    expect(fired).toEqual(['a', 'b', 'c']);
  });

  it('ignores cancelled alarms when it reports the next one', () => {
    const clock = new VirtualClock(testTime(0));
    const cancel = clock.alarm(testTime(10), () => {});
    clock.alarm(testTime(20), () => {});

    cancel();

    expect(clock.next()).toBe(testTime(20));
    expect(new VirtualClock(testTime(0)).next()).toBeUndefined();
  });

  it('cancels the alarm of an aborted sleep', async () => {
    const clock = new VirtualClock(testTime(0));
    const controller = new AbortController();
    const asleep = clock.sleep(seconds(60), controller.signal);

    controller.abort();
    await asleep;

    expect(clock.next()).toBeUndefined();
  });
});
