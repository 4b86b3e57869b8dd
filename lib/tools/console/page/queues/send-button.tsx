import { Send } from 'lucide-preact';
import type { Action, Field, Values } from '../old/action.ts';
import { ActionButton } from '../old/action-button.tsx';
import { postOld } from '../old/api.ts';
import { useOverlays } from '../shell/overlays.tsx';
import { useSource } from '../shell/source.ts';

const label = 'Send a message';

/** Only `dev` has this button, and only for the queues to which the user's own code sends. */
export function SendButton({ name }: { name: string }) {
  const { kind, catalog } = useSource();
  const { lastMessages } = useOverlays();
  const queue = catalog.queues.find((other) => other.name === name && other.kind === 'queue');
  if (kind !== 'dev' || queue === undefined) return null;
  const createAction = () =>
    createSending(name, queue.address.endsWith('.fifo'), lastMessages as never);
  return <ActionButton label={label} Icon={Send} alwaysOpensDialog createAction={createAction} />;
}

function createSending(queue: string, isFifo: boolean, lastMessages: Map<string, Values>): Action {
  const last = { group: 'console', body: '{}', ...lastMessages.get(queue) };
  const groupField: Field = { kind: 'text', name: 'group', label: 'Group', initial: last.group };
  const bodyField: Field = { kind: 'json', name: 'body', label: 'Body', initial: last.body };
  const effects = [['The body is sent as it is. Only the handler checks it.']];
  return {
    label,
    fields: isFifo ? [groupField, bodyField] : [bodyField],
    preview: async () => ({
      title: `${label} to ${queue}?`,
      button: 'Send',
      effects,
      isPossible: true,
    }),
    apply(values) {
      lastMessages.set(queue, values);
      const { group, body = '' } = values;
      return postOld('dev/message', { queue, group, body });
    },
  };
}
