import { formatCount } from '../../../operations/format.ts';
import type {
  DeadLetterList,
  ListedDeadLetter,
  QueueView,
} from '../../../operations/queues/views.ts';
import { code, joinSentences, say, time } from '../../../operations/text.ts';
import { readOnce } from '../api.ts';
import { ErrorBanner } from '../components/banner.tsx';
import { Card } from '../components/card.tsx';
import { Finding } from '../components/finding.tsx';
import { looks } from '../components/looks.ts';
import { ResultList, Unreadable } from '../components/read-result.tsx';
import { useNow } from '../components/time.tsx';
import { useRequest } from '../old/use-request.ts';
import { QueueButton } from './queue-button.tsx';

/**
 * The card on a queue's page that shows its dead letters. An operator can *redrive* them (send them back to the queue)
 * or *purge* (delete) them.
 *
 * At first the card shows only their number, and it lists them only after a click. To list them, the server has to call
 * SQS's `ReceiveMessage`, which briefly hides the messages from anyone else who reads the dead-letter queue.
 */
export function DeadLetters({ queue, count }: { queue: string; count: QueueView['deadLetters'] }) {
  const listing = useRequest<DeadLetterList | undefined>();
  // `useNow` is the time at which the page's data was read. A redrive or a purge leaves out messages that failed after
  // `until`, so that it only affects the dead letters that the operator knew about.
  const until = useNow();
  const list = () =>
    listing.start(() => readOnce('dead-letters', { queue }).then(({ data }) => data));
  // A redrive or a purge makes the list out of date, so we then replace it with an empty result.
  const clearList = () => listing.start(async () => undefined);
  // `total` is undefined if the count couldn't be read, and null if the queue has no dead-letter queue.
  const total = count.kind === 'failed' ? undefined : count.value;
  const buttons = Boolean(total) && (
    <>
      <button type="button" aria-disabled={listing.isBusy} onClick={list}>
        {listing.result ? 'List them again' : 'Show failures and bodies'}
      </button>
      <QueueButton
        label="Redrive all"
        request={{ kind: 'redrive', queue, until }}
        onDone={clearList}
        isPrimary
      />
      <QueueButton label="Purge all" request={{ kind: 'purge', queue, until }} onDone={clearList} />
    </>
  );
  return (
    <Card
      title="Dead letters"
      note={total ? `about ${formatCount(total, 'message')}` : undefined}
      end={buttons}
    >
      {count.kind === 'failed' && <Unreadable subject="the dead letters" reason={count.reason} />}
      {total === null && <p class="note">This queue has no dead-letter queue.</p>}
      {total === 0 && !listing.result && <p class="note">There are no dead letters.</p>}
      <ErrorBanner error={listing.error} />
      {listing.result && (
        <ResultList
          result={listing.result}
          subject="the dead letters"
          empty="SQS returned no dead letter of this queue."
        >
          {(letters) => (
            <ul class="findings">
              {letters.map((letter) => (
                <DeadLetter key={letter.id} queue={queue} letter={letter} onDone={clearList} />
              ))}
            </ul>
          )}
        </ResultList>
      )}
      {listing.result?.note && <p class="note">{listing.result.note}</p>}
    </Card>
  );
}

function DeadLetter({
  queue,
  letter,
  onDone,
}: {
  queue: string;
  letter: ListedDeadLetter;
  onDone(): void;
}) {
  const request = { queue, id: letter.id, until: useNow() };
  const subject = letter.key
    ? say` about the job ${code(letter.key)}`
    : letter.groupId && ` of ${letter.groupId}`;
  const failure = letter.isMovedBySqs
    ? say`was sent at ${time(letter.failedAt)}, and failed later`
    : say`failed at ${time(letter.failedAt)}`;
  return (
    <Finding
      look={looks.failed}
      title={say`A message${subject} ${failure} with ${code(letter.error)}`}
      detail={joinSentences(letter.warning, [letter.reason])}
      buttons={
        <>
          <QueueButton label="Redrive" request={{ kind: 'redrive', ...request }} onDone={onDone} />
          <QueueButton label="Purge" request={{ kind: 'purge', ...request }} onDone={onDone} />
        </>
      }
    >
      <p>
        Message id <code>{letter.id}</code>
      </p>
      {letter.requestId && (
        <p>
          Request id <code>{letter.requestId}</code>
        </p>
      )}
      <pre>{letter.body}</pre>
    </Finding>
  );
}
