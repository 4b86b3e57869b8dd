import type { Duration } from '../core/time.ts';
import { systemClock } from '../invocation/system-clock.ts';
import type { JobEvent } from '../jobs/define/job-event.ts';
import type { Clock } from '../ports/clock.ts';
import type { Write } from '../ports/store.ts';
import type { TableReference } from '../ports/table.ts';
import { buildInboxWrite, inboxIdOfEvent } from '../queue/inbox.ts';
import { checkConsumerName, checkInboxTable } from '../queue/options.ts';

/**
 * Returns the write that records an event in a consumer's inbox, under the same key as its own handler.
 *
 * Add it to your own transaction, so that the transaction commits only once per event. If DynamoDB refuses this write,
 * the event is a duplicate: treat that as a success.
 *
 * @throws Failure `setting-invalid` if the consumer's name is invalid, or the table can't hold an inbox
 * @example
 * const commit = await backend.store.commit([
 *   inboxWrite('mail', event, { table: 'mail' }),
 *   { kind: 'delete', table: 'mail', key: { pk: 'draft', sk: 'row' }, when: [] },
 * ]);
 */
export function inboxWrite(
  consumer: string,
  event: Pick<JobEvent, 'id' | 'replayAs'>,
  settings: {
    /** The table needs a time to live, and a partition key that is not a number. */
    readonly table: TableReference;
    /** How long the event stays recorded. @default 36 days, because a duplicate can arrive that late */
    readonly retention?: Duration;
    /** @default the system's clock */
    readonly clock?: Pick<Clock, 'now'>;
  },
): Write {
  const { table, retention, clock = systemClock } = settings;
  checkConsumerName(consumer, 'consumer');
  checkInboxTable(table);
  const location = { consumer, table, id: inboxIdOfEvent(event, consumer) };
  return buildInboxWrite(location, clock.now(), retention);
}
