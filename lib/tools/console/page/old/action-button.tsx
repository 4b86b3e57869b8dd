/*
 * A button of the web console that performs an action, such as retrying a job.
 *
 * If the console shows a real deployment, the button always opens a dialog that previews the action first. If it shows
 * the local server of `lanekeeper dev`, the button acts immediately, unless `alwaysOpensDialog` is set. It also opens
 * the dialog there if the action needs a typed confirmation, or is impossible and the dialog must explain why.
 */

import type { LucideIcon } from 'lucide-preact';
import { useOverlays } from '../shell/overlays.tsx';
import { useSource } from '../shell/source.ts';
import type { Action } from './action.ts';
import { ActionDialog } from './action-dialog.tsx';
import { useRequest } from './use-request.ts';
import { useShowOutcome } from './use-show-outcome.tsx';

interface ActionButtonProps {
  readonly label: string;
  readonly Icon?: LucideIcon | undefined;
  readonly isPrimary?: boolean | undefined;
  /** Opens the dialog for `lanekeeper dev` too, for example because the action has fields to fill in. */
  readonly alwaysOpensDialog?: boolean | undefined;
  /** Called when the user clicks, so that the action refers to the data that the page showed at that moment. */
  createAction(): Action | Promise<Action>;
}

export function ActionButton({
  label,
  Icon,
  isPrimary,
  alwaysOpensDialog,
  createAction,
}: ActionButtonProps) {
  const { showDialog, showToast } = useOverlays();
  const showOutcome = useShowOutcome();
  const request = useRequest<void>();
  const opensDialog = useSource().kind === 'deployment' || alwaysOpensDialog;

  async function start() {
    const action = await createAction();
    // Without a dialog, the action gets no field values (`{}`) and no reason (`undefined`).
    const preview = opensDialog ? undefined : await action.preview({});
    if (preview?.isPossible && preview.confirmation === undefined)
      showOutcome(await action.apply({}, undefined));
    else showDialog(<ActionDialog action={action} />);
  }
  function onClick(event: MouseEvent) {
    // Ignore the second click of a double click (`detail` counts the clicks). The first click may already have changed
    // the page, and put a different button under the pointer.
    if (event.detail > 1) return;
    // `request.start` does nothing while an earlier click is still being handled.
    request.start(() =>
      start().catch(({ message }: Error) => showToast({ tone: 'red', text: [message] })),
    );
  }
  return (
    <button type="button" class={isPrimary ? 'primary' : undefined} onClick={onClick}>
      {Icon && <Icon />}
      {opensDialog ? `${label}…` : label}
    </button>
  );
}
