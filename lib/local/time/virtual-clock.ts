import type { Clock } from '../../core/ports/clock.ts';
import { addDuration, type Duration, type Instant } from '../../core/time.ts';
import { SortedList } from '../sorted-list.ts';

interface Alarm {
  readonly time: Instant;
  readonly sequence: number;
  readonly callback: () => void;
}

/** A clock that advances only in {@link step}, one alarm at a time. */
export class VirtualClock implements Clock {
  #now: Instant;
  /** Sorted by time. Simultaneous alarms stay in the order in which they were set. */
  readonly #alarms = new SortedList<Alarm>((a, b) => a.time - b.time || a.sequence - b.sequence);
  #lastSequence = 0;

  constructor(start: Instant) {
    this.#now = start;
  }

  now(): Instant {
    return this.#now;
  }

  alarm(time: Instant, callback: () => void): () => void {
    const alarm = { time, sequence: ++this.#lastSequence, callback };
    this.#alarms.add(alarm);
    return () => this.#alarms.delete(alarm);
  }

  async sleep(duration: Duration, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return;
    await new Promise<void>((resolve) => {
      const wake = () => {
        cancel();
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      const cancel = this.alarm(addDuration(this.#now, duration), wake);
      signal?.addEventListener('abort', wake);
    });
  }

  /** Returns the time of the next alarm. */
  next(): Instant | undefined {
    return this.#alarms.first()?.time;
  }

  /** Advances to the next alarm and fires it. If none is due by `limit`, it advances to `limit` and returns false. */
  step(limit: Instant): boolean {
    const alarm = this.#alarms.first();
    if (alarm === undefined || alarm.time > limit) {
      this.#now = Math.max(this.#now, limit) as Instant;
      return false;
    }
    this.#alarms.delete(alarm);
    this.#now = Math.max(this.#now, alarm.time) as Instant;
    alarm.callback();
    return true;
  }
}

/** Alarms on any clock that are cancelled together. */
export class AlarmSet {
  readonly #clock: Clock;
  readonly #cancelFunctions = new Set<() => void>();
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a function that cancels this alarm. */
  add(time: Instant, callback: () => void): () => void {
    if (this.#isClosed) return () => {};
    const cancel = this.#clock.alarm(time, () => {
      this.#cancelFunctions.delete(cancel);
      callback();
    });
    this.#cancelFunctions.add(cancel);
    return () => {
      this.#cancelFunctions.delete(cancel);
      cancel();
    };
  }

  repeat(interval: Duration, callback: () => void): void {
    this.add(addDuration(this.#clock.now(), interval), () => {
      this.repeat(interval, callback);
      callback();
    });
  }

  /** Cancels all alarms, and ignores new ones. */
  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#cancelFunctions) cancel();
    this.#cancelFunctions.clear();
  }
}
