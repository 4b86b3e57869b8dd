import { formatCount, formatNumber } from '../../../operations/format.ts';
import type { QueueView } from '../../../operations/queues/views.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { useQuery } from '../address.ts';
import { Banner } from '../components/banner.tsx';
import { Unreadable } from '../components/read-result.tsx';
import { Title } from '../components/title.tsx';
import { WaitingMessages } from '../memory/waiting-messages.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';
import { DeadLetters } from './dead-letters.tsx';
import { FailingMessagesIfAny, useFailingMessages } from './failing-messages.tsx';
import { ResourcesCard } from './resources-card.tsx';
import { SendButton } from './send-button.tsx';

export function QueuePage() {
  const { name = '' } = useQuery<'name'>();
  const poll = useRead('queue', { name });
  const failing = useFailingMessages(name);
  const reading = poll.answer?.data.reading;
  const state = reading?.kind === 'failed' ? undefined : reading?.value;
  return (
    <>
      <Title text={name} trail={[['Queues', 'queues']]}>
        {state === 'paused' && <span class="pill amber">Paused</span>}
        <div class="buttons">
          {poll.answer && <SendButton queue={poll.answer.data} />}
          {state === 'active' && (
            <ActionButton operation="queue/pause" label="Pause" request={{ queue: name }} />
          )}
          {state === 'paused' && (
            <ActionButton
              operation="queue/resume"
              label="Resume"
              request={{ queue: name }}
              isPrimary
            />
          )}
        </div>
      </Title>
      <Loaded poll={poll}>
        {(queue) => (
          <>
            <Messages messages={queue.messages} />
            {state === 'paused' && (
              <Banner tone="amber">
                The queue is paused, so its messages and their retries wait until you resume it. A
                batch that was already running will finish.
              </Banner>
            )}
            {queue.reading.kind === 'failed' && (
              <Unreadable subject="whether it is paused" reason={queue.reading.reason} />
            )}
            <FailingMessagesIfAny poll={failing} />
            <WaitingMessages queue={queue} failing={failing.answer?.data} />
            <DeadLetters queue={name} count={queue.deadLetters} />
            <ResourcesCard resources={queue.resources} />
          </>
        )}
      </Loaded>
    </>
  );
}

function Messages({ messages }: Pick<QueueView, 'messages'>) {
  if (messages.kind === 'failed')
    return <Unreadable subject="the number of messages" reason={messages.reason} />;
  const { waiting, inFlight } = messages.value;
  return (
    <p class="intro">
      It has about {formatCount(waiting, 'waiting message')}, and {formatNumber(inFlight)} in
      flight: being processed, or waiting for a retry.
    </p>
  );
}
