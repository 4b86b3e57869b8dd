/**
 * Limits how many requests run at a time. Further requests wait without a timeout.
 *
 * Requests with the same key wait in one line, and the lines take turns. Suppose that a job submits 10,000 other jobs,
 * and meanwhile has to renew its lease. The renewal has another key, so it waits for only one of those 10,000 requests.
 */
export class RequestPool {
  #freeSlots: number;
  /** The lines that have waiting requests, in the order of their turns. */
  readonly #lines = new Map<unknown, (() => void)[]>();

  constructor(size: number) {
    this.#freeSlots = size;
  }

  async run<T>(lineKey: unknown, send: () => Promise<T>): Promise<T> {
    if (this.#freeSlots > 0) this.#freeSlots -= 1;
    else await this.#waitInLine(lineKey);
    try {
      return await send();
    } finally {
      this.#passSlotOn();
    }
  }

  #waitInLine(key: unknown): Promise<void> {
    const line = this.#lines.get(key) ?? [];
    this.#lines.set(key, line);
    return new Promise((resolve) => void line.push(resolve));
  }

  #passSlotOn(): void {
    const [next] = this.#lines;
    if (next === undefined) {
      this.#freeSlots += 1;
      return;
    }
    const [key, line] = next;
    line.shift()?.();
    this.#lines.delete(key);
    if (line.length > 0) this.#lines.set(key, line);
  }
}
