import type { UnpublishedEvent } from '../../../operations/events.ts';
import { formatCount } from '../../../operations/format.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { JobLink } from '../components/job-link.tsx';
import { Filters, Paged, useListAddress } from '../components/list.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useSource } from '../shell/source.ts';
import { useRead } from '../use-read.ts';
import { PostgresBacklog } from './postgres-backlog.tsx';

const columns: readonly Column<UnpublishedEvent>[] = [
  { title: 'Key', render: ({ job: id, key }) => <JobLink job={{ id, key }} /> },
  {
    title: 'Event',
    class: 'tight',
    render: ({ type, count }) => (
      <>
        <code>{type}</code>
        {count > 1 && <small> and {formatCount(count - 1, 'later event')}</small>}
      </>
    ),
  },
  { title: 'Last error', render: ({ error }) => error ?? '–' },
  {
    title: 'Next try',
    class: 'tight',
    render: ({ nextTry }) => nextTry !== undefined && <Time time={nextTry} as="distance" />,
  },
  { title: 'Age', class: 'number', render: ({ time }) => <Time time={time} as="age" /> },
  {
    title: 'Actions',
    class: 'number',
    isUntitled: true,
    render: ({ name, key, event }) => (
      <ActionButton operation="events/drop" label="Drop" request={{ name, key, event }} />
    ),
  },
];

export function EventsPage() {
  const { catalog, hasPostgres } = useSource();
  const names = catalog.jobs.map(({ name }) => name);
  const list = useListAddress('events');
  const { name, key, after } = list.request;
  const poll = useRead('events', list.request);
  const empty = (name ?? key) ? 'No late event matches.' : 'No event waits for a retry.';
  return (
    <>
      <Title text="Events">
        <div class="buttons">
          <ActionButton
            operation="events/resend"
            list="events"
            label="Resend now"
            request={list.filters}
          />
          <ActionButton
            operation="events/replay"
            label="Replay"
            request={{}}
            prepareFields={() => ({ name: { choices: names } })}
          />
        </div>
      </Title>
      <p class="intro">
        An event is listed here if publishing it has failed. New events wait for the relay.
      </p>
      <Filters list={list} choices={{ name: names }} />
      <Loaded poll={poll}>
        {(page) => (
          <section class="card">
            <Paged
              list={list}
              page={page}
              empty={empty}
              footer={(page.next ?? after) && 'Another page may have older events than this one.'}
            >
              {(events) => <Table rows={events} columns={columns} getKey={({ event }) => event} />}
            </Paged>
          </section>
        )}
      </Loaded>
      {hasPostgres && <PostgresBacklog />}
    </>
  );
}
