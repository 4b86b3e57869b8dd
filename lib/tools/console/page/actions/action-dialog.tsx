import { useMutation, useQuery, useQueryClient } from '@tanstack/preact-query';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ErrorBanner } from '../components/banner.tsx';
import { Dialog } from '../components/dialog.tsx';
import { FactList } from '../components/fact-list.tsx';
import { useOverlays } from '../shell/overlays.tsx';
import { useSource } from '../shell/source.ts';
import { SourceName } from '../shell/source-name.tsx';
import {
  type Action,
  type Field,
  fetchPreview,
  type ShownPreview,
  useApply,
  type Values,
} from './action.ts';
import { Command } from './command.tsx';
import { Confirmation, FieldInput } from './inputs.tsx';

/**
 * The web console's dialog for an action, such as retrying a job. It shows the action's fields and a *preview* of what
 * the action would do with their present values, and applies the action when the user submits.
 *
 * For a real deployment, the dialog also shows the equivalent terminal command, and it has a submit button only if the
 * console was started with `--write`.
 */
export function ActionDialog({ action }: { action: Action }) {
  const { fields } = action;
  const { canWrite } = useSource();
  const [values, setValues] = useState<Values>(
    Object.fromEntries(fields.map(({ name, initial }) => [name, initial])),
  );
  const [typed, setTyped] = useState('');
  const request = toRequest(action, fields, values);
  const previewing = usePreview(action, values);
  const { preview, error, lastPreview, options } = previewing;
  const submitting = useSubmit(action);
  const isOffered = canWrite && preview?.isPossible !== false;
  const canSubmit = canWrite && isReady(action, previewing, typed) && !submitting.isBusy;
  function change(name: string, value: unknown) {
    if (submitting.isBusy) return;
    setValues((last) => ({ ...last, [name]: value }));
    submitting.forgetError();
  }
  const shown = fields.filter(
    ({ name, isNote }) =>
      (values[name] || !lastPreview?.unusedFields?.includes(name)) &&
      (isOffered || !isNote || !canWrite),
  );
  const renderField = (field: Field) => (
    <FieldInput
      key={field.name}
      field={field}
      value={values[field.name]}
      onInput={(value) => change(field.name, value)}
    />
  );

  return (
    <Dialog
      title={preview?.title ?? action.label}
      onSubmit={() => canSubmit && submitting.start({ request, values, preview, options })}
    >
      <p>
        <SourceName />
      </p>
      {shown.filter(({ isNote }) => !isNote).map(renderField)}
      <Effects {...previewing} />
      {shown.filter(({ isNote }) => isNote).map(renderField)}
      {isOffered && (
        <Confirmation expected={preview?.confirmation} value={typed} onInput={setTyped} />
      )}
      <Problem error={error ?? submitting.error} isUnfilled={isUnfilled(fields, values)} />
      <Command action={action} request={request} preview={preview} />
      <Buttons
        label={isOffered ? ((preview ?? lastPreview)?.button ?? action.label) : undefined}
        isEnabled={canSubmit}
        isBusy={submitting.isBusy}
      />
    </Dialog>
  );
}

/** An empty field counts as absent. */
function toRequest({ request }: Action, fields: readonly Field[], values: Values): Values {
  return {
    ...request,
    ...Object.fromEntries(fields.map(({ name }) => [name, values[name] || undefined])),
  };
}

/** Fetches the preview immediately, and again whenever the user has changed a field and paused for 300 ms. */
function usePreview(action: Action, values: Values) {
  const fields = action.fields.filter(({ isNote }) => !isNote);
  const request = toRequest(action, fields, values);
  const [dialogId] = useState(() => crypto.randomUUID());
  const key = JSON.stringify(request);
  const [settledKey, settle] = useState(key);
  useEffect(() => {
    const timer = setTimeout(() => settle(key), 300);
    return () => clearTimeout(timer);
  }, [key]);

  const missing = fields.find(
    ({ name, isRequired, advice }) => (isRequired || advice) && !values[name],
  );
  const advice = missing && (missing.advice ?? `Fill in “${missing.label}”.`);
  const options = {
    queryKey: ['preview', dialogId, key],
    queryFn: () => fetchPreview(action, request),
  };
  const { data: preview, error } = useQuery({
    ...options,
    enabled: key === settledKey && !missing,
  });
  // It keeps the dialog's fields and its button in place while the next preview is on its way.
  const lastPreview = useRef(preview);
  if (preview) lastPreview.current = preview;
  return { preview, error: error ?? undefined, advice, lastPreview: lastPreview.current, options };
}

type Previewing = ReturnType<typeof usePreview>;

/** The user must have seen the preview of an action that may be risky. For any other action, they needn't wait for it. */
function isReady(action: Action, { preview, error, advice }: Previewing, typed: string): boolean {
  if (preview === undefined) return action.risk === undefined && !error && !advice;
  return preview.isPossible && typed.trim() === (preview.confirmation ?? '');
}

function Effects({ preview, error, advice }: Previewing) {
  if (advice) return <FactList facts={[[advice]]} />;
  if (preview) return <FactList facts={preview.effects} />;
  return error ? null : <p class="loading">Checking what would happen…</p>;
}

interface Submission {
  readonly request: Values;
  readonly values: Values;
  /** Absent if the user has clicked before the preview for these values arrived. */
  readonly preview: ShownPreview | undefined;
  /** How to fetch that preview. */
  readonly options: Previewing['options'];
}

function useSubmit(action: Action) {
  const client = useQueryClient();
  const { showDialog } = useOverlays();
  // When the answer arrives, the user may have closed this dialog and opened another one.
  const isOpen = useRef(true);
  useLayoutEffect(() => {
    return () => {
      isOpen.current = false;
    };
  }, []);
  const applying = useApply(() => isOpen.current);
  const submitting = useMutation({
    async mutationFn({ request, values, preview: seen, options }: Submission): Promise<void> {
      const preview = seen ?? (await client.fetchQuery<ShownPreview>(options));
      if (
        !seen &&
        (preview.isRisky || preview.confirmation || !preview.isPossible || !isOpen.current)
      )
        return;
      action.onSubmit?.(values);
      // After a refusal, the user can correct the fields. But an unknown outcome must not invite a second click.
      const staysOpen = await applying.mutateAsync({ action, request, preview }).then(
        () => false,
        ({ isCertain }) => isCertain,
      );
      if (isOpen.current && !staysOpen) showDialog(undefined);
    },
  });
  return {
    start: submitting.mutate,
    isBusy: submitting.isPending,
    error: applying.error ?? undefined,
    forgetError: applying.reset,
  };
}

/** A new JSON field holds `{}`, which most schemas reject. That error only means that the user hasn't typed yet. */
function isUnfilled(fields: readonly Field[], values: Values): boolean {
  return fields.some(({ name, kind }) => kind === 'json' && values[name] === '{}');
}

/** Shows an error. If the JSON is merely not filled in yet, it shows the refusal as a hint about what to type. */
function Problem({
  error,
  isUnfilled,
}: {
  error: (Error & { isCertain?: boolean }) | undefined;
  isUnfilled: boolean;
}) {
  if (!isUnfilled || !error?.isCertain) return <ErrorBanner error={error} />;
  return (
    <details>
      <summary>Fill in the JSON. What is missing?</summary>
      <p>{error.message}</p>
    </details>
  );
}

interface ButtonsProps {
  readonly label: string | undefined;
  readonly isEnabled: boolean;
  readonly isBusy: boolean;
}

/**
 * Shows Close, and a submit button if there is a `label`. Both ignore the second click of a double click (`detail`
 * counts the clicks), because the first click may have opened this dialog right under the pointer.
 */
function Buttons({ label, isEnabled, isBusy }: ButtonsProps) {
  const { showDialog } = useOverlays();
  return (
    <div class="buttons">
      <button type="button" onClick={(event) => event.detail < 2 && showDialog(undefined)}>
        Close
      </button>
      {label && (
        <button
          type="submit"
          class="primary"
          aria-disabled={!isEnabled}
          aria-busy={isBusy}
          onClick={(event) => event.detail > 1 && event.preventDefault()}
        >
          {label}
        </button>
      )}
    </div>
  );
}
