// What `lanekeeper doctor` says about the database.

import { thresholds } from '../../core/telemetry/metric-names.ts';
import { type Duration, minutes } from '../../core/time.ts';
import { formatAge, formatNumber } from '../operations/format.ts';

/** The result of `lanekeeper.inspect`. Ages are in milliseconds. */
export interface DatabaseFacts {
  readonly database: string;
  readonly hasTrigger: boolean;
  readonly rowsWithoutPosition: number;
  readonly isSequenceBehind: boolean;
  readonly synchronousCommit: string;
  readonly deadRows: number;
  readonly backlog: { readonly oldest: Duration; readonly blocks: number };
  /** The oldest transaction that keeps dead rows from vacuum. */
  readonly transaction: {
    readonly pid: number;
    readonly user: string;
    readonly age: Duration;
  } | null;
  readonly slots: readonly { readonly name: string; readonly bytes: number }[];
}

const limits = { deadRows: 100_000, transactionAge: minutes(10), slotBytes: 1024 ** 3 } as const;

/** Maps each code to its message, or to `false` if all is well. */
type Problems = Readonly<Record<string, string | false | null>>;

export function listDatabaseFindings(facts: DatabaseFacts) {
  const toFindings = (level: 'error' | 'warning', problems: Problems) =>
    Object.entries(problems).flatMap(([code, problem]) =>
      problem ? { level, code, message: `the database "${facts.database}" ${problem}` } : [],
    );
  const largeSlots = facts.slots.filter(({ bytes }) => bytes > limits.slotBytes);
  return [
    ...toFindings('error', findErrors(facts)),
    ...toFindings('warning', findWarnings(facts)),
    ...largeSlots.flatMap(({ name, bytes }) =>
      toFindings('warning', {
        'postgres-slot-behind': `has the replication slot "${name}", which retains ${(bytes / 1024 ** 3).toFixed(1)} GB of the write-ahead log and can fill the disk. lanekeeper uses no slot. Start its reader, or drop it`,
      }),
    ),
  ];
}

function findErrors({
  hasTrigger,
  rowsWithoutPosition,
  isSequenceBehind,
}: DatabaseFacts): Problems {
  return {
    'postgres-trigger-off':
      !hasTrigger &&
      'has no enabled trigger on lanekeeper.outbox, so new messages get no position and are never sent. Apply the output of "lanekeeper postgres sql" again',
    'postgres-sequence-behind':
      isSequenceBehind &&
      "has an outdated outbox sequence, so new messages are sent before older ones that still wait. That happens when rows are copied without their sequence. Run: select setval('lanekeeper.positions', max(position)) from lanekeeper.outbox",
    'postgres-rows-unnumbered':
      rowsWithoutPosition > 0 &&
      `has outbox messages (${rowsWithoutPosition}) that are never sent, because they got no sequence number when they were committed. Their original order is lost. To send them anyway, run: update lanekeeper.outbox set position = nextval('lanekeeper.positions'), committed_at = now() where position is null`,
  };
}

function findWarnings(facts: DatabaseFacts): Problems {
  const { backlog, synchronousCommit, deadRows, transaction } = facts;
  const { oldest, blocks } = backlog;
  const showBacklog = 'Run "lanekeeper outbox list --postgres"';
  return {
    'postgres-outbox-late':
      oldest >= thresholds.outboxAge &&
      `has a message that has waited for ${formatAge(oldest)}. ${showBacklog}`,
    'postgres-outbox-blocked':
      blocks > 0 &&
      `has messages that are stuck behind a failed send (blocked groups, queues or topics: ${blocks}). ${showBacklog}`,
    'postgres-commit-asynchronous':
      synchronousCommit === 'off' &&
      'has synchronous_commit = off, so a crash can undo a transaction whose message was already sent. Set synchronous_commit = on',
    'postgres-dead-rows':
      deadRows >= limits.deadRows &&
      `has about ${formatNumber(deadRows)} dead rows in its outbox, which slow down the relay. End long transactions, then run: vacuum lanekeeper.outbox`,
    'postgres-transaction-old':
      transaction !== null &&
      transaction.age >= limits.transactionAge &&
      `has a transaction of "${transaction.user}" that began ${formatAge(transaction.age)} ago, and keeps vacuum from removing sent rows. End it, or run: select pg_terminate_backend(${transaction.pid})`,
  };
}
