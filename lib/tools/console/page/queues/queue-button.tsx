import type { InferRequestType } from 'hono/client';
import type { Action } from '../actions/action.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { api, readBody } from '../api.ts';

type QueueAction = InferRequestType<typeof api.actions.queue.$post>['json'];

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
    takesReason: request.kind === 'skip-message',
    preview: () => readBody(api.previews.queue.$post({ json: request })),
    async apply(_, reason) {
      const json = request.kind === 'skip-message' ? { ...request, reason } : request;
      const outcome = await readBody(api.actions.queue.$post({ json }));
      onDone?.();
      return outcome;
    },
  });
  return (
    <ActionButton
      label={label}
      isPrimary={isPrimary}
      alwaysOpensDialog={request.kind === 'purge' || request.kind === 'skip-message'}
      createAction={createAction}
    />
  );
}
