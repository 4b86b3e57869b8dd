import { describe, expect, it } from 'vitest';
import type { Clock } from '../../../lib/core/ports/clock.ts';
import type { Duration, Instant } from '../../../lib/core/time.ts';
import { addDuration, milliseconds, seconds } from '../../../lib/core/time.ts';

export interface ClockFixture {
  readonly clock: Clock;
  /** Advances the clock, and runs the callbacks that become due. */
  pass(duration: Duration): Promise<void>;
}

/** The tests that every {@link Clock} must pass. */
export function clockContract(name: string, open: () => ClockFixture): void {
  const fromNow = (clock: Clock, duration: Duration): Instant => addDuration(clock.now(), duration);

  describe(`the clock contract for ${name}`, () => {
    it('reports the time that has passed', async () => {
      const { clock, pass } = open();
      const before = clock.now();

      await pass(seconds(3));

      expect(clock.now()).toBe(addDuration(before, seconds(3)));
    });

    it('fires an alarm once, at its time and not before', async () => {
      const { clock, pass } = open();
      const fired: number[] = [];
      const time = fromNow(clock, seconds(5));
      clock.alarm(time, () => fired.push(clock.now()));

      await pass(milliseconds(4_999));
      expect(fired).toEqual([]);

      await pass(seconds(60));
      expect(fired).toEqual([time]);
    });

    it('fires alarms in the order of their times', async () => {
      const { clock, pass } = open();
      const fired: string[] = [];
      clock.alarm(fromNow(clock, seconds(3)), () => fired.push('late'));
      clock.alarm(fromNow(clock, seconds(1)), () => fired.push('soon'));
      clock.alarm(fromNow(clock, seconds(2)), () => fired.push('then'));

      await pass(seconds(3));

      expect(fired).toEqual(['soon', 'then', 'late']);
    });

    it('fires an overdue alarm at once, but never synchronously', async () => {
      const { clock, pass } = open();
      const fired: number[] = [];
      const start = clock.now();

      clock.alarm((start - 1_000) as Instant, () => fired.push(clock.now() - start));
      expect(fired).toEqual([]);

      await pass(milliseconds(1));
      expect(fired).toHaveLength(1);
      expect(fired[0]).toBeLessThanOrEqual(1);
    });

    it('does not fire an alarm that another alarm cancels at the same time', async () => {
      const { clock, pass } = open();
      const fired: string[] = [];
      const time = fromNow(clock, seconds(1));
      let cancel = (): void => {};
      clock.alarm(time, () => cancel());
      cancel = clock.alarm(time, () => fired.push('cancelled'));
      clock.alarm(time, () => fired.push('kept'));

      await pass(seconds(2));

      expect(fired).toEqual(['kept']);
    });

    it('fires an alarm that the callback of another alarm has set', async () => {
      const { clock, pass } = open();
      const start = clock.now();
      const fired: number[] = [];
      clock.alarm(fromNow(clock, seconds(1)), () => {
        clock.alarm(fromNow(clock, seconds(1)), () => fired.push(clock.now() - start));
      });

      await pass(seconds(3));

      expect(fired).toEqual([seconds(2)]);
    });

    it('sleeps for the given duration', async () => {
      const { clock, pass } = open();
      const start = clock.now();
      let woke: number | undefined;
      const asleep = clock.sleep(seconds(2)).then(() => {
        woke = clock.now() - start;
      });

      await pass(milliseconds(1_999));
      expect(woke).toBeUndefined();

      await pass(milliseconds(1));
      await asleep;
      expect(woke).toBe(seconds(2));
    });

    it.each(['before', 'during'] as const)(
      'wakes early, without an error, for a signal that fires %s the sleep',
      async (when) => {
        const { clock } = open();
        const start = clock.now();
        const control = new AbortController();
        if (when === 'before') control.abort(new Error('enough'));

        const asleep = clock.sleep(seconds(60), control.signal);
        control.abort(new Error('enough'));
        await asleep;

        expect(clock.now() - start).toBeLessThan(seconds(60));
      },
    );
  });
}
