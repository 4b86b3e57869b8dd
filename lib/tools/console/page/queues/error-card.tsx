import { useState } from 'preact/hooks';
import type { FailingMessageView } from '../../../operations/queues/views.ts';
import { code, say } from '../../../operations/text.ts';
import { toAddress } from '../address.ts';
import { api, readBody } from '../api.ts';
import { Card } from '../components/card.tsx';
import { FailureMessage } from '../components/failure-message.tsx';
import { Sentence } from '../components/sentence.tsx';
import { Revealed } from '../job/data-access.tsx';
import { StackTrace } from '../job/stack-trace.tsx';
import { useSource } from '../shell/source.ts';
import { usePoll } from '../use-poll.ts';

/** Shows why a message fails. On a deployment, the error is read only after a click. */
export function ErrorCard({ message }: { message: FailingMessageView }) {
  const { queue, id, requestId } = message;
  const [isRevealed, setRevealed] = useState(!useSource().isDataHidden);
  const poll = usePoll(isRevealed ? id : undefined, () =>
    readBody(api['message-error'].$get({ query: { queue, id } })),
  );
  const access = { ...poll, reveal: isRevealed ? undefined : () => setRevealed(true) };
  const note = requestId && <Sentence text={say`Request id ${code(requestId)}`} />;
  const toQueue = <a href={toAddress({ kind: 'queue', name: queue })}>Open queue</a>;
  return (
    <Card title="Last error" note={note} end={toQueue}>
      <Revealed access={access} label="Show failure and stack trace">
        {(error) => (
          <>
            {error && <FailureMessage failure={error.failure} />}
            {error?.stack && <StackTrace stack={error.stack} />}
          </>
        )}
      </Revealed>
    </Card>
  );
}
