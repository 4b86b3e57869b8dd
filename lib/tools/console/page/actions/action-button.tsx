import type { LucideIcon } from 'lucide-preact';
import { useOverlays } from '../shell/overlays.tsx';
import { useSource } from '../shell/source.ts';
import { useRequest } from '../use-request.ts';
import type { Action } from './action.ts';
import { ActionDialog } from './action-dialog.tsx';
import { useShowOutcome } from './use-show-outcome.tsx';

interface ActionButtonProps {
  readonly label: string;
  readonly Icon?: LucideIcon | undefined;
  readonly isPrimary?: boolean | undefined;
  /** Whether it opens a dialog even in memory. */
  readonly alwaysOpensDialog?: boolean | undefined;
  /** Called at the click, so the action keeps what the page showed then. */
  createAction(): Action | Promise<Action>;
}

/** On a deployment, it opens a dialog. In memory it acts at once, unless there is something to type or to explain. */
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
    const preview = opensDialog ? undefined : await action.preview({});
    if (preview?.isPossible && preview.confirmation === undefined)
      showOutcome(await action.apply({}, undefined));
    else showDialog(<ActionDialog action={action} />);
  }
  function onClick(event: MouseEvent) {
    // By the second click of a double click, the first may have put another button in this place.
    if (event.detail > 1) return;
    request.start(() =>
      start().catch(({ message }: Error) => showToast({ tone: 'red', content: message })),
    );
  }
  return (
    <button type="button" class={isPrimary ? 'primary' : undefined} onClick={onClick}>
      {Icon && <Icon />}
      {opensDialog ? `${label}…` : label}
    </button>
  );
}
