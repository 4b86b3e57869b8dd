import { transient } from '../core/failures/failure.ts';
import { groupBy } from '../core/lists.ts';
import type { Backend } from '../core/ports/backend.ts';
import { formatIsoTime, type Instant, maxTime } from '../core/time.ts';
import { type Claim, type Database, requireOwnDatabase } from './database.ts';
import { deliverGroups, type SendRow } from './deliver.ts';
import type { OutboxRow } from './outbox-rows.ts';

/** What one read returns at most. It may exceed `bytes` by its last row. */
const limits = { rows: 500, rowsPerGroup: 10, bytes: 4 * 1024 * 1024 } as const;

/** A read has to step over the rows of skipped groups, so it gets slower with each. */
const maxSkippedGroups = 100;

/** It has no other field if it has an `owner`. */
interface Read extends Claim {
  readonly rows: readonly OutboxRow[];
  /** Whether one of the limits has left rows out. */
  readonly hasMore: boolean;
  /** When the first block ends. */
  readonly nextRetry: Instant | null;
}

/** `empty`: the outbox has no row that can be sent before `nextRetry`. */
export type PassResult =
  | { readonly kind: 'busy' }
  | { readonly kind: 'empty'; readonly nextRetry: Instant | undefined };

/**
 * Moves rows from the outbox to their targets: it reads the oldest ones, sends them, and deletes those that arrived.
 *
 * It has no cursor, lease or lock. Every pass starts each group at its oldest row, and sends a row only after the one
 * before it was confirmed. So any number of relays can run at once, or stop anywhere. They only send duplicates.
 */
export class Drain {
  readonly #database: Database;
  readonly #backend: Pick<Backend, 'clock' | 'observe'>;
  readonly #sendRow: SendRow;
  /** Busy groups sit out the next reads, so that the groups behind their rows get a turn. */
  #skipped: readonly string[] = [];

  constructor(database: Database, backend: Pick<Backend, 'clock' | 'observe'>, sendRow: SendRow) {
    this.#database = database;
    this.#backend = backend;
    this.#sendRow = sendRow;
  }

  /**
   * @param deadline - no send begins after it, so that a slow target leaves time to delete the rows that it took
   * @param queue - the ARN that stands for this deployment. A relay in a test or on a developer's machine has none
   * @throws Failure `postgres-owned`, or the errors of the database
   */
  async runPass(deadline: Instant = maxTime, queue?: string): Promise<PassResult> {
    const skip = this.#skipped;
    const request = { now: this.#formatNow(), skip, limits, queue };
    const read = await this.#database.call<Read>('read', request);
    requireOwnDatabase(read);
    // The keys are those that the SQL function `read` compares with `skip`.
    const groups = groupBy(read.rows, ({ target, group }) => `${target} ${group}`);
    const busy = [...groups].filter(([, rows]) => rows.length === limits.rowsPerGroup);
    // The list grows while other rows wait behind busy groups. After that, all groups get their turn again.
    const skipsMore = read.hasMore && busy.length > 0 && skip.length < maxSkippedGroups;
    this.#skipped = skipsMore ? [...skip, ...busy.map(([key]) => key)] : [];

    if (groups.size > 0) await this.#deliver(groups.values(), deadline);
    // A read that has skipped groups doesn't show that the outbox is empty.
    if (groups.size > 0 || skip.length > 0) return { kind: 'busy' };
    return { kind: 'empty', nextRetry: read.nextRetry ?? undefined };
  }

  async #deliver(groups: Iterable<readonly OutboxRow[]>, deadline: Instant): Promise<void> {
    const { clock, observe } = this.#backend;
    const { sent, blocks } = await deliverGroups(
      groups,
      this.#sendRow,
      () => clock.now() < deadline,
    );
    const report = { now: this.#formatNow(), sent: sent.map(({ id }) => id), failed: blocks };
    await this.#database.call('finish', report);
    for (const { id, target, group, kind, reason } of blocks) {
      const failure = transient(kind, reason);
      observe({
        kind: 'outbox-blocked',
        at: clock.now(),
        target,
        groupId: group,
        row: id,
        failure,
      });
    }
  }

  #formatNow(): string {
    return formatIsoTime(this.#backend.clock.now());
  }
}
