/*
 * A button of the web console that performs an action, such as retrying a job.
 *
 * If the console shows a real deployment, the button always opens a dialog that previews the action first. If it shows
 * `lanekeeper dev`, the button acts immediately, unless the action has fields to fill in, is risky, or is impossible.
 */

import { useMutation } from '@tanstack/preact-query';
import type { LucideIcon } from 'lucide-preact';
import type { ActionName, ReadName, Request } from '../api.ts';
import { useOverlays } from '../shell/overlays.tsx';
import { useOperation, useSource } from '../shell/source.ts';
import { type Action, type Field, fetchPreview, useApply } from './action.ts';
import { ActionDialog } from './action-dialog.tsx';

/** Changes to the declared fields, such as their `choices` or `initial` values, by the field's name. */
type FieldChanges<Name extends ActionName> = Partial<Record<keyof Request<Name>, Partial<Field>>>;

interface ActionButtonProps<Name extends ActionName> extends Pick<Action, 'label' | 'onSubmit'> {
  readonly operation: Name;
  /** The dialog asks for each field of the operation that is no key of this object, even a key without a value. */
  readonly request: { readonly [Key in keyof Request<Name>]?: Request<Name>[Key] | undefined };
  /** The list on whose filters the button acts, if it acts on many items. */
  readonly list?: ReadName | undefined;
  /** Is called at the click. */
  readonly prepareFields?: () => FieldChanges<Name> | Promise<FieldChanges<Name>>;
  readonly Icon?: LucideIcon | undefined;
  readonly isPrimary?: boolean | undefined;
}

export function ActionButton<Name extends ActionName>(props: ActionButtonProps<Name>) {
  const { operation, request, label, Icon, isPrimary, prepareFields, onSubmit } = props;
  const { showDialog, showToast } = useOverlays();
  const { fields: declared, risk } = useOperation(operation);
  const openFields = declared.filter(({ name }) => !(name in request));
  const opensDialog =
    useSource().kind === 'deployment' ||
    risk === 'always' ||
    openFields.some(({ isNote }) => !isNote);
  const applying = useApply();

  async function start(): Promise<void> {
    if (props.list) requireAppliedFilters(props.list);
    const changes: Partial<Record<string, Partial<Field>>> = (await prepareFields?.()) ?? {};
    const fields = openFields.map((field) => ({ ...field, ...changes[field.name] }));
    const action: Action = { operation, label, request, risk, fields, onSubmit };
    const preview = opensDialog ? undefined : await fetchPreview(action, request);
    if (preview?.isPossible && !preview.isRisky) applying.mutate({ action, request, preview });
    else showDialog(<ActionDialog action={action} />);
  }
  const starting = useMutation({
    // The library takes up a new function only after the next frame, so a click passes the one of its own render.
    mutationFn: (run: typeof start) => run(),
    onError: ({ message }) => showToast({ tone: 'red', text: [`Nothing was done. ${message}`] }),
  });
  const isBusy = starting.isPending || applying.isPending;
  return (
    <button
      type="button"
      class={isPrimary ? 'primary' : undefined}
      aria-busy={isBusy}
      aria-disabled={isBusy}
      // Ignore the second click of a double click (`detail` counts the clicks). The first click may already have
      // changed the page, and put a different button under the pointer.
      onClick={(event) => event.detail < 2 && !isBusy && starting.mutate(start)}
    >
      {Icon && <Icon />}
      {opensDialog ? `${label}…` : label}
    </button>
  );
}

/** A button acts on the filters in the address. If the user has only typed one, it would do more than the page suggests. */
function requireAppliedFilters(list: ReadName): void {
  const inputs = [
    ...document.querySelectorAll<HTMLInputElement>(`.filters[data-operation="${list}"] input`),
  ];
  const typed = inputs.find(({ value, defaultValue }) => value !== defaultValue);
  if (typed === undefined) return;
  typed.focus();
  throw new Error('You have changed a filter without applying it, so click “Filter” first.');
}
