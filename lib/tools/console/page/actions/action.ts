// What the console's buttons and dialogs know of an action, and the two requests that they make.

import { useMutation, useQueryClient } from '@tanstack/preact-query';
import type { ActionOutcome } from '../../../operations/action.ts';
import type { FieldDescription, Risk } from '../../../operations/description.ts';
import type { ActionPreview } from '../../../operations/operation.ts';
import { say } from '../../../operations/text.ts';
import { type ActionName, post, type RequestError, timeouts } from '../api.ts';
import { useOverlays } from '../shell/overlays.tsx';

/** A change that the user has asked for with a click. */
export interface Action {
  readonly operation: ActionName;
  /** Such as "Cancel". The dialog shows it until the preview is there. */
  readonly label: string;
  /** The part of the request that the button has decided, from the data that the page showed at the click. */
  readonly request: Values;
  readonly risk: Risk | undefined;
  /** The fields that the user fills in. */
  readonly fields: readonly Field[];
  /** Is called with what the user has filled in, when they confirm the action. */
  readonly onSubmit?: ((values: Values) => void) | undefined;
}

export interface Field extends FieldDescription {
  /** If set, the dialog shows this sentence in place of the preview until the field has a value. */
  readonly advice?: string;
}

export type Values = Readonly<Record<string, unknown>>;

export type ShownPreview = ActionPreview<Values>;

export function fetchPreview({ operation }: Action, request: Values): Promise<ShownPreview> {
  return post(`previews/${operation}`, request, timeouts.longRead);
}

const tones = { done: 'green', unchanged: 'amber', stale: 'amber', refused: 'red' } as const;

/**
 * Returns the mutation that applies an action to a request. However it ends, the page is read again, and a toast
 * reports it, even if the user has closed the dialog or left the page meanwhile.
 *
 * @param showsRefusal - returns whether the caller can still show a refusal itself, which then needs no toast
 */
export function useApply(showsRefusal = () => false) {
  const { showToast } = useOverlays();
  const client = useQueryClient();
  return useMutation<
    ActionOutcome,
    RequestError,
    { action: Action; request: Values; preview: ShownPreview }
  >({
    mutationKey: ['action'],
    mutationFn: ({ action, request, preview }) =>
      post(`actions/${action.operation}`, { ...request, ...preview.pins }, timeouts.action),
    onSuccess: ({ kind, message, isKept = false }) =>
      showToast({ tone: tones[kind], text: message, isKept }),
    onError({ isCertain, message }, { preview }) {
      const name = preview.title.replace(/\?$/, '');
      if (!isCertain) {
        const text = say`The outcome of “${name}” is unknown. It may be done, partly done or still running, so check that before you try again. ${message}`;
        showToast({ tone: 'amber', text, isKept: true });
      } else if (!showsRefusal()) showToast({ tone: 'red', text: say`${name}: ${message}` });
    },
    onSettled() {
      // Listing dead letters hides them for a moment, so only the user starts that read.
      void client.invalidateQueries({
        queryKey: ['read'],
        predicate: ({ meta }) => meta?.['refresh'] !== 'never',
      });
    },
  });
}
