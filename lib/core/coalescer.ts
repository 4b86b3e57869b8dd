/**
 * Lets callers that need the same work at the same time share one call of it. The calls for one key run one after the
 * other, and all callers that arrive during a call share the next call. If a call fails, all its callers get
 * its error, and the next call still runs.
 *
 * A caller never shares a call that is already under way, because that call may have read its data before the caller
 * changed that data.
 */
export class Coalescer<Result> {
  /** By key: the newest call, and the call that has not begun yet. */
  readonly #newest = new Map<string, Promise<Result>>();
  readonly #upcoming = new Map<string, Promise<Result>>();

  /** All callers with the same `key` must pass equivalent `work`, because a shared call runs only one caller's. */
  run(key: string, work: () => Promise<Result>): Promise<Result> {
    return this.#upcoming.get(key) ?? this.#planCall(key, work);
  }

  #planCall(key: string, work: () => Promise<Result>): Promise<Result> {
    const begin = () => {
      this.#upcoming.delete(key);
      return work();
    };
    const call = Promise.resolve(this.#newest.get(key)).then(begin, begin);
    this.#newest.set(key, call);
    this.#upcoming.set(key, call);
    return call;
  }
}
