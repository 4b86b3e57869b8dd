import { xoroshiro128plus } from 'pure-rand/generator/xoroshiro128plus';
import { incrementBase32, ulid } from 'ulid';
import type { Clock, Random } from '../core/ports/clock.ts';

/** Returns the same values for the same seed and the same sequence of calls. */
export class SeededRandom implements Random {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #generator: ReturnType<typeof xoroshiro128plus>;
  #lastUlid = '';

  constructor(seed: number, clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
    this.#generator = xoroshiro128plus(seed);
  }

  fraction(): number {
    return (this.#generator.next() >>> 0) / 2 ** 32;
  }

  ulid(): string {
    const next = ulid(this.#clock.now(), () => this.fraction());
    this.#lastUlid = next > this.#lastUlid ? next : incrementBase32(this.#lastUlid);
    return this.#lastUlid;
  }

  /** Picks one item. Like indexing, it gives `undefined` for an empty list. */
  oneOf<T>(items: readonly T[]): T {
    return items[Math.floor(this.fraction() * items.length)] as T;
  }
}
