import { Inbox } from 'lucide-preact';
import { useState } from 'preact/hooks';
import { formatCount } from '../../../operations/format.ts';
import type { ParkedHint } from '../../../operations/jobs/views.ts';
import type { ParkedGroupView, QueueView } from '../../../operations/queues/views.ts';
import { listItems } from '../../../operations/section.ts';
import { code, say, time } from '../../../operations/text.ts';
import { api, readBody } from '../api.ts';
import { ErrorBanner } from '../components/banner.tsx';
import { FailureMessage } from '../components/failure-message.tsx';
import { Finding } from '../components/finding.tsx';
import { RevealButton } from '../components/reveal-button.tsx';
import { ListSection } from '../components/section.tsx';
import { useSource } from '../shell/source.ts';
import { usePoll } from '../use-poll.ts';
import { QueueButton } from './queue-button.tsx';

const look = { Icon: Inbox, tone: 'red' } as const;

export function ParkedGroups({ parked }: Pick<QueueView, 'parked'>) {
  return (
    <ListSection section={parked} subject="the parked groups" empty="No group is parked.">
      {(groups) => (
        <ul class="findings">
          {groups.map((group) => (
            <ParkedGroup key={group.group} parked={group} />
          ))}
        </ul>
      )}
    </ListSection>
  );
}

function ParkedGroup({ parked }: { parked: ParkedGroupView }) {
  const { queue, group, messages } = parked;
  return (
    <Finding
      look={look}
      title={say`${group} holds ${formatCount(messages, 'message')}`}
      detail={say`It was parked at ${time(parked.parkedAt)} with ${code(parked.code)}. Its later messages join them until you release it.`}
      buttons={<ParkedButtons parked={parked} />}
    >
      <ParkedMessages queue={queue} group={group} />
    </Finding>
  );
}

/** The last link of a group's chain: a queue has parked a message group of the same name. */
export function ParkedHintFinding({ hint }: { hint: ParkedHint }) {
  return (
    <Finding
      look={look}
      title={hint.title}
      detail={hint.detail}
      isHint
      buttons={<ParkedButtons parked={hint} />}
    >
      <ParkedMessages queue={hint.queue} group={hint.group} failureCode={hint.code} />
    </Finding>
  );
}

function ParkedButtons({ parked }: { parked: ParkedGroupView }) {
  const { queue, group, version, messages } = parked;
  const all = { queue, group, version, messages: 'all' } as const;
  return (
    <>
      <QueueButton
        label={`Release ${formatCount(messages, 'message')}`}
        request={{ ...all, kind: 'release' }}
        isPrimary
      />
      {messages > 1 && (
        <QueueButton label="Drop the first" request={{ ...all, kind: 'drop', messages: 'first' }} />
      )}
      <QueueButton label={messages > 1 ? 'Drop all' : 'Drop'} request={{ ...all, kind: 'drop' }} />
    </>
  );
}

function ParkedMessages({
  failureCode,
  ...query
}: {
  queue: string;
  group: string;
  failureCode?: string | undefined;
}) {
  const [isRevealed, setRevealed] = useState(!useSource().isDataHidden);
  const { answer, error } = usePoll(isRevealed ? JSON.stringify(query) : undefined, () =>
    readBody(api.queue['group-data'].$get({ query })),
  );
  if (!isRevealed)
    return (
      <RevealButton label="Show failure and bodies" onClick={() => setRevealed(true)}>
        {failureCode && <code class="red">{failureCode}</code>}
      </RevealButton>
    );
  if (answer === undefined) return <ErrorBanner error={error} />;
  const { parked, messages } = answer.data;
  // The group keeps its failure when the message that failed is dropped. Above the next message, it would blame that one.
  const items = listItems(messages);
  const wasDropped = items[0]?.attempts === 0 && items.some(({ state }) => state === 'dropped');
  return (
    <div class="failure">
      {parked && !wasDropped && (
        <FailureMessage failure={{ code: parked.code, message: parked.reason, facts: {} }} />
      )}
      <ListSection section={messages} subject="the messages" empty="It holds no message any more.">
        {(all) =>
          all.map(({ messageId, state, attempts, body, dropReason }) => (
            <pre key={`${state} ${messageId}`}>
              <small>
                {state === 'dropped' ? `Dropped (${dropReason})` : describeAttempts(attempts)}:{' '}
              </small>
              {body ?? <small>This body is stored in the bucket.</small>}
            </pre>
          ))
        }
      </ListSection>
    </div>
  );
}

function describeAttempts(attempts: number): string {
  return attempts === 0 ? 'Not tried yet' : `Failed ${formatCount(attempts, 'time')}`;
}
