import { useState } from 'preact/hooks';
import { isQueueOrConsumer } from '../../../operations/catalog.ts';
import type { ErrorCount } from '../../../operations/failures.ts';
import { formatCount, formatNumber } from '../../../operations/format.ts';
import type { Section } from '../../../operations/section.ts';
import { toAddress, useQuery } from '../address.ts';
import { api, readBody } from '../api.ts';
import { Card } from '../components/card.tsx';
import { FilterSelect } from '../components/filter-field.tsx';
import { NameLink } from '../components/job-link.tsx';
import { ListSection } from '../components/section.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Title } from '../components/title.tsx';
import { BulkButtons } from '../jobs/bulk-buttons.tsx';
import { FailingMessages } from '../queues/failing-messages.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useSource } from '../shell/source.ts';
import { usePoll } from '../use-poll.ts';
import { ErrorCell } from './error-cell.tsx';

const periods = [
  ['1', 'Last hour'],
  ['', 'Last 24 hours'],
  ['168', 'Last 7 days'],
  ['1000000', 'All time'],
] as const;

export function FailuresPage() {
  const filters = useQuery<'name' | 'hours'>();
  const { catalog, isDataHidden } = useSource();
  const [hasMessages, setHasMessages] = useState(!isDataHidden);
  const query = hasMessages ? ({ ...filters, hasMessages: 'true' } as const) : filters;
  const poll = usePoll(JSON.stringify(query), () => readBody(api.failures.$get({ query })));
  const queues = catalog.queues.filter(isQueueOrConsumer);
  const names = [...catalog.jobs, ...queues].map(({ name }) => [name, name] as const);
  return (
    <>
      <Title text="Failures">
        <div class="buttons">
          <button type="button" class="link" onClick={() => setHasMessages(!hasMessages)}>
            {hasMessages ? 'Hide' : 'Show'} the errors’ messages
          </button>
          <FilterSelect
            label="Name"
            value={filters.name}
            choices={[['', 'All names'], ...names]}
            toAddress={(name) => toAddress({ kind: 'failures', ...filters, name })}
          />
          <FilterSelect
            label="Period"
            value={filters.hours}
            choices={periods}
            toAddress={(hours) => toAddress({ kind: 'failures', ...filters, hours })}
          />
        </div>
      </Title>
      <Loaded poll={poll}>
        {({ failed, retrying, messages, since }) => (
          <>
            <Errors status="failed" errors={failed} since={since} />
            <Errors status="retrying" errors={retrying} />
            <FailingMessages messages={messages} />
          </>
        )}
      </Loaded>
    </>
  );
}

const wordings = {
  failed: {
    title: 'Failed jobs',
    note: 'They run again only if you retry them. Cancel them to dismiss them.',
    empty: 'No job has failed in this period.',
    times: ['First', 'Last'],
  },
  retrying: {
    title: 'Retrying jobs',
    note: 'They try again by themselves, unless their queue is paused or the timer has stopped.',
    empty: 'No job is retrying.',
    times: ['Oldest since', 'Newest since'],
  },
} as const;

interface ErrorsProps {
  readonly status: keyof typeof wordings;
  readonly errors: Section<readonly ErrorCount[]>;
  readonly since?: number;
}

function Errors({ status, errors, since }: ErrorsProps) {
  const { title, note, empty } = wordings[status];
  return (
    <Card title={title} note={note}>
      <ListSection
        section={errors}
        subject={`the ${title.toLowerCase()}`}
        empty={empty}
        more="There are more errors, or more jobs than these numbers say."
      >
        {(rows) => (
          <Table
            class="errors"
            rows={rows}
            columns={listColumns(status, since)}
            getKey={({ name, errorId }) => `${name} ${errorId}`}
          />
        )}
      </ListSection>
    </Card>
  );
}

function listColumns(status: ErrorsProps['status'], since?: number): Column<ErrorCount>[] {
  const [first, last] = wordings[status].times;
  function renderButtons({ name, errorId: error, count }: ErrorCount) {
    const filters = { status, name, error, since };
    const retry = status === 'failed' ? `Retry ${formatNumber(count)}` : 'Retry now';
    return (
      <div class="buttons">
        <BulkButtons filters={filters} retryLabel={retry} cancelLabel="Cancel" />
      </div>
    );
  }
  return [
    { title: 'Name', render: ({ name }) => <NameLink to={{ kind: 'jobs', name }} text={name} /> },
    {
      title: 'Error',
      render: ({ blockedGroups, ...row }) => (
        <ErrorCell {...row} blocks={blockedGroups > 0 && formatCount(blockedGroups, 'group')} />
      ),
    },
    {
      title: 'Jobs',
      class: 'number',
      render: ({ name, errorId: error, count }) => (
        <a class="blue" href={toAddress({ kind: 'jobs', tab: status, name, error })}>
          {formatNumber(count)}
        </a>
      ),
    },
    { title: first, class: 'wide', render: (row) => <Time time={row.first} /> },
    { title: last, class: 'wide', render: (row) => <Time time={row.last} as="distance" /> },
    { title: 'Actions', isUntitled: true, render: renderButtons },
  ];
}
