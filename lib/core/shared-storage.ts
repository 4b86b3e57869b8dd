import { AsyncLocalStorage } from 'node:async_hooks';

/**
 * Returns the process's only storage with this name. Invocations still share no state, because a stored value is
 * visible only to the work that it was stored for.
 */
export const getSharedStorage = <Value>(name: string): AsyncLocalStorage<Value> =>
  getSharedValue(name, () => new AsyncLocalStorage<Value>());

/**
 * Returns the process's only value with this name, and creates it on the first call. We keep it on `globalThis`,
 * because a process may have two copies of this library. In a monorepo, two packages may each install one, and a test
 * may load the ES modules while its app loads the CommonJS build.
 */
export function getSharedValue<Value>(name: string, create: () => Value): Value {
  const field = Symbol.for(`lanekeeper.${name}`);
  const globals: Record<symbol, Value | undefined> = Object(globalThis);
  globals[field] ??= create();
  return globals[field];
}
