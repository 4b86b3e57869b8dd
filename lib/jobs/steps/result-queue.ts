import type { JobRow } from '../row/job-row.ts';
import { listRecords } from '../row/records.ts';
import type { Settle } from './call.ts';

/** Runs work in the background, and deals with its end and its error. */
type StartTask = (work: () => Promise<void>) => void;

interface Result {
  readonly rank: number;
  /** `undefined` while the result is being saved or loaded. */
  settle?: Settle;
}

/**
 * Hands the results of steps and waits to the job's code in the order in which they ended.
 *
 * Each gets a *rank* when it ends, which is saved with it. So `Promise.race` has the same winner in every run.
 */
export class ResultQueue {
  /** Sorted by rank. */
  readonly #results: Result[] = [];
  readonly #startTask: StartTask;
  #lastRank: number;

  constructor(job: JobRow, startTask: StartTask) {
    this.#startTask = startTask;
    const records = [...listRecords(job, 'step'), ...listRecords(job, 'wait')];
    this.#lastRank = Math.max(0, ...records.map(([, { rank = 0 }]) => rank));
  }

  get isEmpty(): boolean {
    return this.#results.length === 0;
  }

  /** Returns the rank for a step or wait that ends now. */
  takeRank(): number {
    return ++this.#lastRank;
  }

  /**
   * Queues a result before it is saved or loaded, so that a large value in S3 isn't overtaken by a small one in the
   * row.
   */
  add(rank: number, prepare: () => Promise<Settle>): void {
    const result: Result = { rank };
    this.#results.splice(this.#results.findLastIndex((other) => other.rank <= rank) + 1, 0, result);
    this.#startTask(async () => {
      result.settle = await prepare();
    });
  }

  /** Hands over the next result, if it is ready and its rank is at most `limit`. Returns whether it did. */
  returnNext(limit = Number.POSITIVE_INFINITY): boolean {
    const [next] = this.#results;
    if (next?.settle === undefined || next.rank > limit) return false;
    this.#results.shift();
    next.settle();
    return true;
  }
}
