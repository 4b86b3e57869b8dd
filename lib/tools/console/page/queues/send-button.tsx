import { Send } from 'lucide-preact';
import type { QueueView } from '../../../operations/queues/views.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { useOverlays } from '../shell/overlays.tsx';
import { useSource } from '../shell/source.ts';

/** A job's queue has no such button, because a message would start nothing. */
export function SendButton({ queue: { name, kind, address } }: { queue: QueueView }) {
  const isDev = useSource().kind === 'dev';
  const { lastMessages } = useOverlays();
  if (kind === 'job') return null;
  function prepareFields() {
    // A deployment gets no example, so that a stray key press can't send it.
    const { group, body } =
      lastMessages.get(name) ?? (isDev ? { group: 'console', body: '{}' } : {});
    return {
      group: { initial: group as string | undefined },
      body: { initial: body as string | undefined },
    };
  }
  return (
    <ActionButton
      operation="queue/send"
      label="Send a message"
      Icon={Send}
      request={
        address.endsWith('.fifo')
          ? { queue: name }
          : { queue: name, group: undefined, id: undefined }
      }
      prepareFields={prepareFields}
      onSubmit={(values) => lastMessages.set(name, values)}
    />
  );
}
