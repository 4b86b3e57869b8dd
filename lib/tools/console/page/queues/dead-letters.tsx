import { useIsFetching, useQueryClient } from '@tanstack/preact-query';
import { useRef, useState } from 'preact/hooks';
import { formatCount } from '../../../operations/format.ts';
import type { DeadLetterPage } from '../../../operations/queues/dead-letter-list.ts';
import type { ListedDeadLetter, QueueView } from '../../../operations/queues/views.ts';
import { code, joinSentences, say, time } from '../../../operations/text.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { toApiUrl } from '../api.ts';
import { Card } from '../components/card.tsx';
import { Finding } from '../components/finding.tsx';
import { Filters, type ListAddress, Paged, useListAddress } from '../components/list.tsx';
import { looks } from '../components/looks.ts';
import { Unreadable } from '../components/read-result.tsx';
import { Sentence } from '../components/sentence.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';

interface ListProps {
  readonly list: ListAddress<'dead-letters'>;
  /** Closes the list, which a redrive or a purge makes out of date. */
  onRemove(): void;
}

/**
 * The card on a queue's page that shows its dead letters. An operator can *redrive* them (send them back to the queue)
 * or *purge* (delete) them.
 *
 * At first the card shows only their number. It lists them only after a click or a submitted filter, even if the address
 * has filters. To list them, the server has to call SQS's `ReceiveMessage`, which briefly hides the messages from anyone
 * else who reads the dead-letter queue.
 */
export function DeadLetters({ queue, count }: { queue: string; count: QueueView['deadLetters'] }) {
  const list = useListAddress('dead-letters', { fixed: { queue }, prefix: 'dead' });
  const { poll, isOpen, isReading, newestShown, read, close } = useListing(list);
  // `total` is undefined if the count couldn't be read, and null if the queue has no dead-letter queue.
  const total = count.kind === 'failed' ? undefined : count.value;
  if (total === null) return <EmptyCard text="This queue has no dead-letter queue." />;
  if (total === 0 && !isOpen) return <EmptyCard text="There are no dead letters." />;
  const buttons = (
    <>
      <button
        type="button"
        aria-disabled={isReading}
        aria-busy={isReading}
        onClick={() => read(list.request)}
      >
        {isOpen ? 'List them again' : 'Show failures and bodies'}
      </button>
      {/* While we read the dead letters, they are hidden from a redrive or a purge too. */}
      {!isReading && <BulkButtons list={list} newestShown={newestShown} onRemove={close} />}
    </>
  );
  return (
    <Card
      title="Dead letters"
      note={total ? `about ${formatCount(total, 'message')}` : undefined}
      end={buttons}
    >
      {count.kind === 'failed' && <Unreadable subject="the dead letters" reason={count.reason} />}
      <Filters list={list} omit={['queue']} onApply={(filters) => read({ ...filters, queue })} />
      {isOpen && (
        <Loaded poll={poll}>
          {(page) => <Letters list={list} page={page} onRemove={close} />}
        </Loaded>
      )}
    </Card>
  );
}

function EmptyCard({ text }: { text: string }) {
  return (
    <Card title="Dead letters">
      <p class="note">{text}</p>
    </Card>
  );
}

function useListing(list: ListAddress<'dead-letters'>) {
  const client = useQueryClient();
  const [isOpen, setOpen] = useState(false);
  const poll = useRead('dead-letters', isOpen ? list.request : undefined);
  const queryKey = ['read', toApiUrl('dead-letters', list.request)];
  const isReading = useIsFetching({ queryKey }) > 0;
  // The bulk buttons pass this on, so that they include everything that any page of the list has shown.
  const newestShown = useRef(0);
  for (const { failedAt } of poll.answer?.data.items ?? [])
    newestShown.current = Math.max(newestShown.current, failedAt);

  /** Another request is read anyway as soon as it is in the address, and two reads at a time would hide each other's letters. */
  function read(request: Readonly<Record<string, unknown>>): void {
    const current: Readonly<Record<string, unknown>> = list.request;
    const isCurrent = Object.keys({ ...current, ...request }).every(
      (name) => current[name] === request[name],
    );
    if (isOpen && isCurrent && !isReading) void client.invalidateQueries({ queryKey });
    setOpen(true);
  }
  return {
    poll,
    isOpen,
    isReading,
    newestShown: newestShown.current,
    read,
    close: () => setOpen(false),
  };
}

function BulkButtons({ list, newestShown, onRemove }: ListProps & { newestShown: number }) {
  // The list's limit is only the size of its pages, so the dialog asks for a limit of its own.
  const { limit: _, ...filters } = list.filters;
  const request = { ...filters, newestShown };
  const hasFilter = Object.entries(filters).some(
    ([name, value]) => name !== 'queue' && value !== undefined,
  );
  const subject = hasFilter ? 'all that match' : 'all';
  return (
    <>
      <ActionButton
        operation="dead-letters/redrive"
        list="dead-letters"
        label={`Redrive ${subject}`}
        request={request}
        onSubmit={onRemove}
        isPrimary
      />
      <ActionButton
        operation="dead-letters/purge"
        list="dead-letters"
        label={`Purge ${subject}`}
        request={{ ...request, all: !hasFilter }}
        onSubmit={onRemove}
      />
    </>
  );
}

function Letters({ list, page, onRemove }: ListProps & { page: DeadLetterPage }) {
  const footer = page.matched > 0 && (
    <small>
      Found {formatCount(page.matched, 'dead letter')}, oldest first. The buttons at the top act on
      all that match the filters, and not only on this page.
    </small>
  );
  return (
    <>
      {page.note && (
        <p class="note">
          <Sentence text={page.note} />
        </p>
      )}
      <Paged
        list={list}
        page={page}
        empty="SQS returned no such dead letter of this queue."
        footer={footer}
      >
        {(letters) => (
          <ul class="findings">
            {letters.map((letter) => (
              <DeadLetter key={letter.id} list={list} letter={letter} onRemove={onRemove} />
            ))}
          </ul>
        )}
      </Paged>
    </>
  );
}

function DeadLetter({ list, letter, onRemove }: ListProps & { letter: ListedDeadLetter }) {
  const { id, key, groupId, failedAt, requestId } = letter;
  const unused = {
    group: undefined,
    error: undefined,
    since: undefined,
    until: undefined,
    limit: undefined,
  };
  const request = { ...unused, queue: list.request.queue, id };
  const subject = key ? say` about the job ${code(key)}` : groupId && ` of ${groupId}`;
  const failure = letter.isMovedBySqs
    ? say`was sent at ${time(failedAt)}, and failed later`
    : say`failed at ${time(failedAt)}`;
  return (
    <Finding
      look={looks.failed}
      title={say`A message${subject} ${failure} with ${code(letter.error)}`}
      detail={joinSentences(letter.warning, [letter.reason])}
      buttons={
        <>
          <ActionButton
            operation="dead-letters/redrive"
            label="Redrive"
            request={{ ...request, rate: undefined }}
            onSubmit={onRemove}
          />
          <ActionButton
            operation="dead-letters/purge"
            label="Purge"
            request={{ ...request, all: false }}
            onSubmit={onRemove}
          />
        </>
      }
    >
      <p>
        Message id <code>{id}</code>
        {key && groupId && (
          <>
            , group <code>{groupId}</code>
          </>
        )}
      </p>
      {requestId && (
        <p>
          Request id <code>{requestId}</code>
        </p>
      )}
      <pre>
        {letter.body}
        {letter.isBodyCut && ' …'}
      </pre>
      {letter.isBodyCut && (
        <a class="link" href={list.toAddress({ id })}>
          Show the whole body
        </a>
      )}
    </Finding>
  );
}
