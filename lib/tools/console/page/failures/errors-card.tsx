import type { ErrorPartition } from '../../../../core/stored/index-keys.ts';
import { formatIsoTime, type Instant } from '../../../../core/time.ts';
import type { ErrorPage } from '../../../operations/failures.ts';
import { formatCount, formatNumber } from '../../../operations/format.ts';
import type { ErrorCount } from '../../../operations/indexes.ts';
import { toAddress } from '../address.ts';
import { Card } from '../components/card.tsx';
import { NameLink } from '../components/job-link.tsx';
import { Filters, Paged, useListAddress } from '../components/list.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { BulkButtons } from '../jobs/bulk-buttons.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';
import { ErrorCell } from './error-cell.tsx';

const wordings = {
  failed: {
    title: 'Failed jobs',
    note: 'They run again only if you retry them. If you cancel them, a consumer may undo their work.',
    empty: 'No matching job has failed unexpectedly.',
    times: ['First', 'Last'],
  },
  expected: {
    title: 'Expected failures',
    note: 'Your code has given these jobs up, as for a declined card.',
    empty: 'There are none.',
    times: ['First', 'Last'],
  },
  retrying: {
    title: 'Retrying jobs',
    note: 'They try again by themselves, unless their queue is paused or the timer has stopped.',
    empty: 'No matching job is retrying.',
    times: ['Oldest since', 'Newest since'],
  },
} as const;

interface ErrorsCardProps {
  readonly partition: ErrorPartition;
  readonly name: string | undefined;
  readonly hasMessages: boolean;
}

/** Counts the failed or retrying jobs by their error. */
export function ErrorsCard(fixed: ErrorsCardProps) {
  const { partition } = fixed;
  const { title, note, empty } = wordings[partition];
  const address = useListAddress('errors', { fixed, prefix: partition });
  // Expected failures need no repair, so only the recent ones are of interest, unless the user chooses a period.
  const hasOwnPeriod = (address.request.since ?? address.request.until) !== undefined;
  const isRecent = partition === 'expected' && !hasOwnPeriod;
  const list = isRecent ? { ...address, request: { ...address.request, since: '24h' } } : address;
  const poll = useRead('errors', list.request);
  const hasPeriod = hasOwnPeriod || isRecent;
  const isIncomplete = (poll.answer?.data.incomplete.length ?? 0) > 0;
  return (
    <Card title={title} note={note}>
      {(hasPeriod || isIncomplete) && <Filters list={list} omit={['name', 'hasMessages']} />}
      <Loaded poll={poll}>
        {(page) => (
          <Paged
            list={list}
            page={page}
            empty={hasPeriod ? 'There are none in this period.' : empty}
          >
            {(rows) => (
              <Table
                class="errors"
                rows={rows}
                columns={listColumns(partition, page)}
                getKey={({ name, errorId }) => `${name} ${errorId}`}
              />
            )}
          </Paged>
        )}
      </Loaded>
    </Card>
  );
}

function listColumns(partition: ErrorPartition, { since, until }: ErrorPage): Column<ErrorCount>[] {
  const [first, last] = wordings[partition].times;
  const status = partition === 'retrying' ? partition : 'failed';
  const toIsoTime = (time: number | undefined) =>
    time === undefined ? undefined : formatIsoTime(time as Instant);
  // A row's link and its buttons select the jobs that the row counts.
  const toFilters = ({ name, errorId: error }: ErrorCount) =>
    ({ status, name, error, since: toIsoTime(since), until: toIsoTime(until) }) as const;
  function renderButtons(row: ErrorCount) {
    const retry = status === 'failed' ? `Retry ${formatNumber(row.count)}` : 'Retry now';
    // A newer job has replaced these jobs, so a retry could only fail again.
    const retryLabel = row.error === 'job-superseded' ? undefined : retry;
    return (
      <div class="buttons">
        <BulkButtons filters={toFilters(row)} retryLabel={retryLabel} cancelLabel="Cancel" />
      </div>
    );
  }
  return [
    { title: 'Name', render: ({ name }) => <NameLink to={{ kind: 'jobs', name }} text={name} /> },
    {
      title: 'Error',
      render: ({ errorId, message, blockedGroups }) => (
        <ErrorCell
          error={errorId}
          message={message}
          isExpected={partition === 'expected'}
          blocks={blockedGroups > 0 && formatCount(blockedGroups, 'group')}
        />
      ),
    },
    {
      title: 'Jobs',
      class: 'number',
      render: (row) => (
        <a class="blue" href={toAddress({ kind: 'jobs', ...toFilters(row) })}>
          {formatNumber(row.count)}
        </a>
      ),
    },
    { title: first, render: (row) => <Time time={row.first} /> },
    { title: last, render: (row) => <Time time={row.last} as="distance" /> },
    { title: 'Actions', isUntitled: true, render: renderButtons },
  ];
}
