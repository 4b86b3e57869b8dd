import type { UnpublishedEvent } from '../../../operations/events.ts';
import { JobLink } from '../components/job-link.tsx';
import { Filters, Paged, useListAddress } from '../components/list.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Title } from '../components/title.tsx';
import { QueueButton } from '../queues/queue-button.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useSource } from '../shell/source.ts';
import { useRead } from '../use-read.ts';
import { PostgresBacklog } from './postgres-backlog.tsx';

const columns: readonly Column<UnpublishedEvent>[] = [
  { title: 'Key', render: ({ job: id, key }) => <JobLink job={{ id, key }} /> },
  { title: 'Event', class: 'wide tight', render: ({ type }) => <code>{type}</code> },
  { title: 'Last error', render: ({ error }) => error ?? '–' },
  {
    title: 'Next try',
    class: 'wide',
    render: ({ nextTry }) => nextTry !== undefined && <Time time={nextTry} as="distance" />,
  },
  { title: 'Age', class: 'number', render: ({ time }) => <Time time={time} as="age" /> },
];

export function EventsPage() {
  const names = useSource().catalog.jobs.map(({ name }) => name);
  const list = useListAddress('events');
  const poll = useRead('events', list.request);
  return (
    <>
      <Title text="Events">
        <div class="buttons">
          <QueueButton label="Resend now" request={{ kind: 'resend' }} />
        </div>
      </Title>
      <p class="intro">
        An event is listed here if publishing it has failed. New events wait for the relay.
      </p>
      <Filters list={list} choices={{ name: names }} />
      <Loaded poll={poll}>
        {(page) => (
          <section class="card">
            <Paged list={list} page={page} empty="No event waits for a retry.">
              {(events) => <Table rows={events} columns={columns} getKey={({ event }) => event} />}
            </Paged>
          </section>
        )}
      </Loaded>
      <PostgresBacklog />
    </>
  );
}
