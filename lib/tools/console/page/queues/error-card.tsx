import { useState } from 'preact/hooks';
import { escapeControlCharacters } from '../../../../core/values/control-characters.ts';
import type { SavedBody } from '../../../../queues/failure-rows.ts';
import type { FailingMessageView } from '../../../operations/queues/views.ts';
import { code, say } from '../../../operations/text.ts';
import { toAddress } from '../address.ts';
import { Card, Heading } from '../components/card.tsx';
import { FailureMessage } from '../components/failure-message.tsx';
import { Sentence } from '../components/sentence.tsx';
import { Revealed } from '../job/data-access.tsx';
import { StackTrace } from '../job/stack-trace.tsx';
import { useSource } from '../shell/source.ts';
import { useRead } from '../use-read.ts';

/** Shows a message's error, and its body if it blocks its group. On a deployment, they are read only after a click. */
export function ErrorCard({ message }: { message: FailingMessageView }) {
  const { queue, id, requestId, isBlocking } = message;
  const [isRevealed, setRevealed] = useState(!useSource().isDataHidden);
  const poll = useRead('message-error', isRevealed ? { queue, id } : undefined);
  const access = { ...poll, reveal: isRevealed ? undefined : () => setRevealed(true) };
  const note = requestId && <Sentence text={say`Request id ${code(requestId)}`} />;
  const toQueue = <a href={toAddress({ kind: 'queue', name: queue })}>Open queue</a>;
  const label = isBlocking ? 'Show failure, stack trace and body' : 'Show failure and stack trace';
  return (
    <Card title="Last error" note={note} end={toQueue}>
      <Revealed access={access} label={label}>
        {(error) => (
          <>
            {error && <FailureMessage failure={error.failure} />}
            {error?.stack && <StackTrace stack={error.stack} />}
            {error?.body && <Body {...error.body} />}
          </>
        )}
      </Revealed>
    </Card>
  );
}

function Body({ text, isCut }: SavedBody) {
  return (
    <>
      <Heading title="Message body" note={isCut && 'Cut after the first 4 KB'} />
      <pre>{text.split('\n').map(escapeControlCharacters).join('\n')}</pre>
    </>
  );
}
