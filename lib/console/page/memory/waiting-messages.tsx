import { Play } from 'lucide-preact';
import { useState } from 'preact/hooks';
import type { CatalogQueue } from '../../../operations/source.ts';
import type { listWaitingMessages } from '../../memory.ts';
import { FieldInput, TextInput } from '../actions/inputs.tsx';
import { api, readBody } from '../api.ts';
import { ErrorBanner } from '../components/banner.tsx';
import { Card } from '../components/card.tsx';
import { Dialog } from '../components/dialog.tsx';
import { type Column, Table } from '../components/table.tsx';
import { useOverlays } from '../shell/overlays.tsx';
import { useSource } from '../shell/source.ts';
import { usePoll } from '../use-poll.ts';
import { useRequest } from '../use-request.ts';

type Group = ReturnType<typeof listWaitingMessages>[number]['groups'][number];

/** Draws the messages of a queue in memory, one lane for each group. SQS can't list them, so a deployment has none of this. */
export function WaitingMessages({ name }: { name: string }) {
  const { kind, isInMemory, catalog } = useSource();
  const { showDialog } = useOverlays();
  const { answer, error } = usePoll(isInMemory ? 'messages' : undefined, () =>
    readBody(api.messages.$get()),
  );
  const queue = catalog.queues.find((other) => other.name === name);
  if (!isInMemory || queue === undefined) return null;
  const waiting = answer?.data.find((other) => other.addresses.includes(queue.address));
  const sendButton = kind === 'playground' && queue.kind === 'queue' && (
    <button type="button" onClick={() => showDialog(<SendDialog {...queue} />)}>
      Send a message…
    </button>
  );
  return (
    <Card title="Messages in the queue" end={sendButton}>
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

function SendDialog({ name, address: queue }: CatalogQueue) {
  const { showDialog } = useOverlays();
  const [group, setGroup] = useState('a');
  const [body, setBody] = useState('{}');
  const request = useRequest<void>();
  async function send() {
    await readBody(api.playground.$post({ json: { kind: 'send', queue, group, body } }));
    showDialog(undefined);
  }
  return (
    <Dialog title={`Send a message to ${name}`} onSubmit={() => request.start(send)}>
      <TextInput label="Message group" value={group} onInput={setGroup} />
      <FieldInput
        field={{ kind: 'json', name: 'body', label: 'Body', initial: '' }}
        value={body}
        onInput={setBody}
      />
      <ErrorBanner error={request.error} />
      <div class="buttons">
        <button type="button" onClick={() => showDialog(undefined)}>
          Close
        </button>
        <button type="submit" class="primary">
          Send
        </button>
      </div>
    </Dialog>
  );
}
