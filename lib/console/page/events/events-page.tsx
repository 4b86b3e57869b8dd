import type { TargetBacklog, UnpublishedEvent } from '../../../operations/events.ts';
import { formatCount } from '../../../operations/format.ts';
import { api, readBody } from '../api.ts';
import { Card } from '../components/card.tsx';
import { JobLink } from '../components/job-link.tsx';
import { Unreadable } from '../components/section.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Title } from '../components/title.tsx';
import { QueueButton } from '../queues/queue-button.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { usePoll } from '../use-poll.ts';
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
  const poll = usePoll('events', () => readBody(api.events.$get()));
  return (
    <>
      <Title text="Events">
        <div class="buttons">
          <QueueButton label="Resend now" request={{ kind: 'resend' }} />
        </div>
      </Title>
      <p class="intro">
        These events are not published yet. They are kept, and the timer keeps trying.
      </p>
      <Loaded poll={poll}>
        {(section) => {
          if (section.kind === 'failed')
            return <Unreadable subject="the events" reason={section.reason} />;
          return (
            <>
              {section.value.map((backlog) => (
                <Backlog key={backlog.target} backlog={backlog} />
              ))}
              {section.kind === 'cut-off' && (
                <p class="card note">
                  Only a part of the jobs was read, so more events may be waiting.
                </p>
              )}
              {section.kind === 'read' && section.value.length === 0 && (
                <p class="card note">Without jobs, there are no events.</p>
              )}
            </>
          );
        }}
      </Loaded>
      <PostgresBacklog />
    </>
  );
}

function Backlog({ backlog: { target, events } }: { backlog: TargetBacklog }) {
  return (
    <Card
      title={target === 'events' ? 'The topic for events' : `The queue or topic ${target}`}
      note={
        events.length === 0
          ? undefined
          : `events of ${formatCount(events.length, 'job')}, oldest first`
      }
    >
      {events.length === 0 ? (
        <p class="note">No late event was found.</p>
      ) : (
        <Table rows={events} columns={columns} getKey={({ event }) => event} />
      )}
    </Card>
  );
}
