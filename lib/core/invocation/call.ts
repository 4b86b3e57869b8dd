/** One call by the user's code, for example of `job.step`. If a job's attempt ends first, its promise stays pending. */
export interface Call {
  readonly promise: Watched<unknown>;
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

/** A promise that knows whether the user's code has asked for its result. */
export type Watched<T> = Promise<T> & { readonly isAwaited: boolean; onFirstAwait?: () => void };

export function createCall(): Call {
  const { promise: created, resolve, reject } = WatchedPromise.withResolvers();
  const promise = created as WatchedPromise;
  // The code may await the promise later. An unhandled rejection would kill the process, with all its other jobs.
  promise.catch(() => {});
  promise.isAwaited = false;
  return { promise, resolve, reject };
}

/** Notices that it is awaited by overriding `then`, which `await`, `catch` and `Promise.all` all call. */
class WatchedPromise extends Promise<unknown> {
  isAwaited = false;
  onFirstAwait?: () => void;

  /** `then` returns a plain promise. Only the call itself is watched. */
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  // biome-ignore lint/suspicious/noThenProperty: this is a promise.
  override then<A, B>(
    onValue?: ((value: unknown) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (!this.isAwaited) this.onFirstAwait?.();
    this.isAwaited = true;
    return super.then(onValue, onError);
  }
}
