// The public types of the settings that only `deltaProjection` has. The shared settings are in projection.ts.

import type { WrittenFields } from '../../core/ports/store.ts';
import type { TableReference } from '../../core/ports/table.ts';
import type { Gap } from '../../core/telemetry/event-fields.ts';
import type { KeyOf, Table } from '../../jobs/tables/define-table.ts';
import type { Write as UserWrite } from '../../jobs/tables/writes.ts';

/**
 * The change that an event makes in a `deltaProjection`. It adds to the numbers in a row, which many jobs may share.
 */
export interface DeltaChange<Key = KeyOf<string>> {
  readonly kind: 'add';
  readonly key: Key;
  /** The amount to add to each field. A missing field counts as 0. */
  readonly add: WrittenFields<number>;
}

/** The settings that `deltaProjection` has in addition to those that all projections share. */
export interface DeltaSettings {
  /**
   * What to do when an event arrives while an earlier event of the same job is missing. `'fill'` reads the missing
   * events from the job's row, and `'block'` makes the event's group wait so that you can investigate.
   *
   * You can also pass a function that returns the writes for the missing events, or pass it as
   * `{ fillOrResync: yourFunction }` to use it only when `'fill'` fails. See {@link OnGap} for the details.
   *
   * @default 'fill'
   */
  readonly onGap?: OnGap;
  /**
   * The table that stores the projection's cursors. It must be one of your own tables, and its partition key must not
   * be a number. If you change this setting later, copy the cursors to the new table, or events can be counted twice.
   *
   * A cursor is a row that records the last event of one job that the projection has counted.
   *
   * @default the projection's `table`
   */
  readonly cursorTable?: TableReference;
}

/**
 * What a `deltaProjection` does about a gap, which means that an event has arrived while earlier events of the same job
 * are missing. Waiting alone can't close a gap, because on a FIFO queue the missing events can only arrive behind the
 * event that is waiting.
 *
 * - `'fill'` reads the missing events from the job's row in DynamoDB, and applies them first.
 * - `'block'` blocks the event's group, so that a person can investigate. To continue, deploy the projection with
 *   `'fill'`.
 * - A function resyncs the projection. It receives the gap, and returns writes that have the same effect as the missing
 *   events.
 * - `{ fillOrResync }` tries `'fill'` first, and calls your function only if the missing events can no longer be read
 *   from the job's row.
 */
export type OnGap =
  | 'fill'
  | 'block'
  | ((gap: Gap) => Promise<ResyncResult>)
  | {
      /**
       * Returns writes that have the same effect as the missing events. It is called only if those events can no longer
       * be read from the job's row.
       */
      readonly fillOrResync: (gap: Gap) => Promise<ResyncResult>;
    };

/**
 * What your `onGap` function returns. Its `writes` must have the same effect as the job's events from the first missing
 * event up to and including the event with the number `lastSequence`.
 */
export interface ResyncResult {
  /**
   * Up to 99 writes to the projection's table. They are committed in one transaction with the cursor, the row that
   * records which of the job's events have been applied.
   */
  readonly writes: readonly UserWrite<Table>[];
  readonly lastSequence: number;
}
