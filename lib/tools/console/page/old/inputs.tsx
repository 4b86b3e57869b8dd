import type { ComponentChildren } from 'preact';
import type { Field } from './action.ts';

interface InputProps {
  readonly value: string;
  onInput(value: string): void;
}

export function FieldInput({ field, value, onInput }: InputProps & { field: Field }) {
  if (field.kind === 'choice')
    return (
      <label>
        {field.label}
        <select value={value} onChange={(event) => onInput(event.currentTarget.value)}>
          {field.choices.map((choice) => (
            <option key={choice} value={choice}>
              {choice}
            </option>
          ))}
        </select>
      </label>
    );
  if (field.kind === 'text')
    return <TextInput label={field.label} value={value} onInput={onInput} />;
  return (
    <label>
      {field.label}
      <textarea
        rows={7}
        spellcheck={false}
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </label>
  );
}

export function TextInput({ label, value, onInput }: InputProps & { label: ComponentChildren }) {
  return (
    <label>
      <span>{label}</span>
      <input
        autocomplete="off"
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </label>
  );
}

export function Confirmation({
  expected,
  ...input
}: InputProps & { expected: string | undefined }) {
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
