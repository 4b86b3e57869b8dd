/** Gives equal values the same id, so that states can be compared and stored as numbers. The id 0 means `undefined`. */
export class Interned<T> {
  readonly #ids = new Map<string, number>();
  readonly #values: T[] = [];

  /** Values are compared as JSON, so equal values must have their fields in the same order. */
  intern(value: T | undefined): number {
    if (value === undefined) return 0;
    const json = JSON.stringify(value);
    const id = this.#ids.get(json) ?? this.#values.push(value);
    this.#ids.set(json, id);
    return id;
  }

  get(id: number): T | undefined {
    return this.#values[id - 1];
  }
}

/** Caches the results of a function of one or two ids. */
export function memoize<T>(compute: (a: number, b: number) => T): (a: number, b?: number) => T {
  const cache: (Map<number, T> | undefined)[] = [];
  return (a, b = 0) => {
    const results = cache[a] ?? new Map<number, T>();
    cache[a] = results;
    const cached = results.get(b);
    if (cached !== undefined) return cached;
    const result = compute(a, b);
    results.set(b, result);
    return result;
  };
}

export function required<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('the model refers to a value that does not exist');
  return value;
}
