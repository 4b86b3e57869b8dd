import type { ActionOutcome } from '../../../operations/action.ts';
import { useOverlays } from '../shell/overlays.tsx';
import { useUpdates } from '../updates.ts';

const tones = { done: 'green', unchanged: 'amber', stale: 'amber', refused: 'red' } as const;

/** Returns a function that says how an action ended, and reads the page again. */
export function useShowOutcome(): (outcome: ActionOutcome) => void {
  const { showToast } = useOverlays();
  const { refresh } = useUpdates();
  return ({ kind, message }) => {
    showToast({ tone: tones[kind], text: message });
    refresh();
  };
}
