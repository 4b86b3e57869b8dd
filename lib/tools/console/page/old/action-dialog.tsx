import { useEffect, useState } from 'preact/hooks';
import type { ActionOutcome, Preview } from '../../../operations/action.ts';
import { ErrorBanner } from '../components/banner.tsx';
import { Dialog } from '../components/dialog.tsx';
import { FactList } from '../components/fact-list.tsx';
import { useOverlays } from '../shell/overlays.tsx';
import { useSource } from '../shell/source.ts';
import { SourceName } from '../shell/source-name.tsx';
import type { Action, Values } from './action.ts';
import { Command } from './command.tsx';
import { Confirmation, FieldInput, TextInput } from './inputs.tsx';
import { useRequest } from './use-request.ts';
import { useShowOutcome } from './use-show-outcome.tsx';

/**
 * The web console's dialog for an action, such as retrying a job. It shows the action's input fields and a *preview* of
 * what the action would do, and applies the action when the user submits. A dangerous action's preview may include
 * a `confirmation`, which is a text that the user must type first.
 *
 * For a real deployment, the dialog also shows the equivalent terminal command, and it has a submit button only if the
 * console was started with `--write`.
 */
export function ActionDialog({ action }: { action: Action }) {
  const { fields = [] } = action;
  const { kind, canWrite } = useSource();
  const [values, setValues] = useState<Values>(
    Object.fromEntries(fields.map(({ name, initial }) => [name, initial])),
  );
  const [reason, setReason] = useState('');
  const [typed, setTyped] = useState('');
  const { preview, error, previewedValues, refusedValues } = usePreview(action, values);
  const applying = useApply(() => action.apply(values, reason.trim() || undefined));
  const isOffered = canWrite && preview?.isPossible !== false;
  // A choice, such as the step from which a retry starts, decides which work runs. So the user can't submit until the
  // preview for the current choices has arrived.
  const areChoicesPreviewed = fields.every(
    ({ name, kind }) => kind !== 'choice' || previewedValues?.[name] === values[name],
  );
  const isReady = canWrite && isConfirmed(preview, typed) && areChoicesPreviewed;

  // A new JSON field holds `{}`, which most schemas reject. That error only means that the user hasn't typed yet.
  const isUnfilled = fields.some(
    ({ name, kind }) => kind === 'json' && refusedValues?.[name] === '{}',
  );

  return (
    <Dialog title={preview?.title ?? action.label} onSubmit={() => isReady && applying.start()}>
      <p>
        <SourceName />
      </p>
      {fields.map((field) => (
        <FieldInput
          key={field.name}
          field={field}
          value={values[field.name] ?? ''}
          onInput={(value) => setValues({ ...values, [field.name]: value })}
        />
      ))}
      <FactList facts={preview?.effects} />
      {isOffered && action.takesReason && kind === 'deployment' && (
        <TextInput label="Reason" value={reason} onInput={setReason} />
      )}
      {isOffered && (
        <Confirmation expected={preview?.confirmation} value={typed} onInput={setTyped} />
      )}
      <Problem error={error ?? applying.error} isUnfilled={isUnfilled} />
      {!error && <Command action={action} preview={preview} />}
      <Buttons
        label={isOffered ? (preview?.button ?? action.label) : undefined}
        isEnabled={isReady && !applying.isBusy}
      />
    </Dialog>
  );
}

/**
 * Fetches the action's preview immediately, and again whenever the user has changed a field and paused for 300 ms. If
 * the new values cause an error, the last successful preview is kept.
 */
function usePreview(action: Action, values: Values) {
  const [state, setState] = useState<{
    preview?: Preview | undefined;
    /** The values for which `preview` was made. */
    previewedValues?: Values;
    error?: Error;
    /** The values that have caused the error. */
    refusedValues?: Values;
  }>({});
  const [initialValues] = useState(values);
  useEffect(() => {
    let isCurrent = true;
    async function ask() {
      try {
        const preview = await action.preview(values);
        if (isCurrent) setState({ preview, previewedValues: values });
      } catch (error) {
        if (isCurrent)
          setState((last) => ({ ...last, error: error as Error, refusedValues: values }));
      }
    }
    const timer = setTimeout(() => void ask(), values === initialValues ? 0 : 300);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [action, values, initialValues]);
  return state;
}

function isConfirmed(preview: Preview | undefined, typed: string): boolean {
  return preview?.isPossible === true && typed.trim() === (preview.confirmation ?? '');
}

function useApply(apply: () => Promise<ActionOutcome>) {
  const { showDialog } = useOverlays();
  const showOutcome = useShowOutcome();
  const request = useRequest<void>();
  async function applyAndClose() {
    showOutcome(await apply());
    showDialog(undefined);
  }
  return { ...request, start: () => request.start(applyAndClose) };
}

/** Shows an error. If the JSON is merely not filled in yet, it shows the error as a hint about what to type. */
function Problem({ error, isUnfilled }: { error: Error | undefined; isUnfilled: boolean }) {
  if (!isUnfilled) return <ErrorBanner error={error} />;
  return (
    <details>
      <summary>Fill in the JSON. What is missing?</summary>
      <p>{error?.message}</p>
    </details>
  );
}

/**
 * Shows Close, and a submit button if there is a `label`. Both ignore the second click of a double click (`detail`
 * counts the clicks), because the first click may have opened this dialog right under the pointer.
 */
function Buttons({ label, isEnabled }: { label: string | undefined; isEnabled: boolean }) {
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
          onClick={(event) => event.detail > 1 && event.preventDefault()}
        >
          {label}
        </button>
      )}
    </div>
  );
}
