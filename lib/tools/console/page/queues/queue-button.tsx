import type { QueueAction } from '../../../operations/queues/views.ts';
import type { Action } from '../old/action.ts';
import { ActionButton } from '../old/action-button.tsx';
import { postOld } from '../old/api.ts';

interface QueueButtonProps {
  readonly label: string;
  readonly request: QueueAction;
  readonly isPrimary?: boolean;
  onDone?(): void;
}

/** A button for an action on a queue, its messages, its dead letters or the events. */
export function QueueButton({ label, request, isPrimary, onDone }: QueueButtonProps) {
  const createAction = (): Action => ({
    label,
    takesReason: false,
    preview: () => postOld('previews/queue', request),
    async apply() {
      const outcome = await postOld('actions/queue', request);
      onDone?.();
      return outcome;
    },
  });
  return (
    <ActionButton
      label={label}
      isPrimary={isPrimary}
      alwaysOpensDialog={request.kind === 'purge'}
      createAction={createAction}
    />
  );
}
