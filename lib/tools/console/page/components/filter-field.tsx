import { useEffect, useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';

interface FilterFieldProps {
  readonly label: string;
  /** What the current address says. */
  readonly value?: string | undefined;
  toAddress(text: string | undefined): string;
}

/** A field that goes to another address when the user presses Enter. */
export function FilterField({ label, value = '', toAddress }: FilterFieldProps) {
  const { route } = useLocation();
  const [text, setText] = useState(value);
  useEffect(() => setText(value), [value]);
  function submit(event: Event) {
    event.preventDefault();
    route(toAddress(text.trim() || undefined));
  }
  return (
    <form onSubmit={submit}>
      <input
        aria-label={label}
        placeholder={label}
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
      />
    </form>
  );
}

interface FilterSelectProps extends FilterFieldProps {
  /** The value `''` removes the filter. */
  readonly choices: readonly (readonly [value: string, label: string])[];
}

/** A list that goes to another address when the user chooses from it. */
export function FilterSelect({ label, value = '', choices, toAddress }: FilterSelectProps) {
  const { route } = useLocation();
  return (
    <select
      aria-label={label}
      value={value}
      onChange={(event) => route(toAddress(event.currentTarget.value || undefined))}
    >
      {choices.map(([choice, text]) => (
        <option key={choice} value={choice}>
          {text}
        </option>
      ))}
    </select>
  );
}
