import 'vitest';

declare module 'vitest' {
  interface Assertion<T> {
    /** Vitest's own type takes any item. With a misspelled one, `not.toContain` could never fail. */
    toContain(item: [T] extends [readonly (infer Item)[]] ? Item : unknown): void;
  }
}
