import { Play } from 'lucide-preact';
import type { listWaitingMessages } from '../../memory.ts';
import { api, readBody } from '../api.ts';
import { ErrorBanner } from '../components/banner.tsx';
import { Card } from '../components/card.tsx';
import { type Column, Table } from '../components/table.tsx';
import { useSource } from '../shell/source.ts';
import { usePoll } from '../use-poll.ts';

type Group = ReturnType<typeof listWaitingMessages>[number]['groups'][number];

/** Draws the messages of a queue in memory, one lane for each group. SQS can't list them, so a deployment has none of this. */
export function WaitingMessages({ name }: { name: string }) {
  const { isInMemory, catalog } = useSource();
  const { answer, error } = usePoll(isInMemory ? 'messages' : undefined, () =>
    readBody(api.messages.$get()),
  );
  const queue = catalog.queues.find((other) => other.name === name);
  if (!isInMemory || queue === undefined) return null;
  const waiting = answer?.data.find((other) => other.addresses.includes(queue.address));
  return (
    <Card title="Messages in the queue">
      <ErrorBanner error={error} />
      {waiting?.groupCount === 0 && <p class="note">The queue is empty.</p>}
      {waiting && waiting.groupCount > 0 && (
        <Table rows={waiting.groups} columns={columns} getKey={({ group }) => group} />
      )}
      {waiting && waiting.groupCount > waiting.groups.length && (
        <p class="note">These are the first of {waiting.groupCount} groups.</p>
      )}
    </Card>
  );
}

const columns: readonly Column<Group>[] = [
  { title: 'Group', isUntitled: true, render: ({ group }) => <b class="name">{group}</b> },
  {
    title: 'Messages',
    isUntitled: true,
    class: 'messages',
    render: (group) => <Lane {...group} />,
  },
];

function Lane({ messages, count }: Group) {
  return (
    <div class="lane">
      {messages.map(({ id, label, isInFlight }) => (
        <div key={id} class={isInFlight ? 'holder blue' : undefined}>
          {isInFlight && <Play role="img" aria-label="In flight" />}
          <span>{label}</span>
        </div>
      ))}
      {count > messages.length && <small>+{count - messages.length}</small>}
    </div>
  );
}
