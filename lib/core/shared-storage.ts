import { AsyncLocalStorage } from 'node:async_hooks';

/**
 * Returns the process's only storage with this name. We keep it on `globalThis`, because in a monorepo a handler and
 * the code that it calls may import two copies of this library. Invocations still share no state, because a stored
 * value is visible only to the work that it was stored for.
 */
export function getSharedStorage<Value>(name: string): AsyncLocalStorage<Value> {
  const field = Symbol.for(`lanekeeper.${name}`);
  const globals: object & Record<symbol, AsyncLocalStorage<Value> | undefined> = Object(globalThis);
  globals[field] ??= new AsyncLocalStorage();
  return globals[field];
}
