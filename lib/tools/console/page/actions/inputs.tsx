import type { ComponentChildren } from 'preact';
import type { Field } from './action.ts';

interface FieldInputProps {
  readonly field: Field;
  readonly value: unknown;
  onInput(value: string | boolean): void;
}

export function FieldInput({ field, value = '', onInput }: FieldInputProps) {
  const { kind, name, label, choices } = field;
  if (kind === 'flag')
    return (
      <label class="flag">
        <input
          type="checkbox"
          name={name}
          checked={value === true}
          onChange={(event) => onInput(event.currentTarget.checked)}
        />
        {label}
      </label>
    );
  if (choices !== undefined)
    return (
      <label>
        {label}
        <select
          name={name}
          value={String(value)}
          onChange={(event) => onInput(event.currentTarget.value)}
        >
          {[...(field.initial ? [] : ['']), ...choices].map((choice) => (
            <option key={choice} value={choice}>
              {choice}
            </option>
          ))}
        </select>
      </label>
    );
  if (kind !== 'json' && kind !== 'body') {
    const placeholder = kind === 'time' ? timeExample : undefined;
    return (
      <TextInput
        name={name}
        label={label}
        placeholder={placeholder}
        value={String(value)}
        onInput={onInput}
      />
    );
  }
  return (
    <label>
      {label}
      <textarea
        name={name}
        rows={7}
        spellcheck={false}
        value={String(value)}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </label>
  );
}

export const timeExample = '2h or 2026-12-01T13:00Z';

interface TextInputProps {
  readonly name?: string;
  readonly label: ComponentChildren;
  readonly placeholder?: string | undefined;
  readonly value: string;
  onInput(value: string): void;
}

function TextInput({ label, onInput, ...input }: TextInputProps) {
  return (
    <label>
      <span>{label}</span>
      <input
        autocomplete="off"
        {...input}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </label>
  );
}

export function Confirmation({
  expected,
  ...input
}: Omit<TextInputProps, 'label'> & { expected: string | undefined }) {
  if (expected === undefined) return null;
  return (
    <TextInput
      label={
        <>
          Type <b>{expected}</b> to confirm
        </>
      }
      {...input}
    />
  );
}
