import type { Preview } from '../../../operations/action.ts';
import { CopyButton } from '../components/copy-button.tsx';
import { useSource } from '../shell/source.ts';
import type { Action } from './action.ts';

/** Shows how to do the same to a deployment in the terminal. */
export function Command({ action, preview }: { action: Action; preview: Preview | undefined }) {
  const { kind, canWrite, canSubmit } = useSource();
  if (kind !== 'deployment') return null;
  // A console without the config can't check JSON, but the command can.
  const needsTerminal = !canSubmit && action.fields?.some((field) => field.kind === 'json');
  const command = preview?.isPossible || needsTerminal ? preview?.command : undefined;
  return (
    <>
      {!canWrite && (
        <p>
          This console is read-only. {command ? 'Run this command, or start' : 'To act here, start'}{' '}
          it with <code>--write</code>.
        </p>
      )}
      {command && (
        <div class="command">
          <CommandText command={command} />
          <CopyButton text={command} />
        </div>
      )}
    </>
  );
}

/** Each word is an element, so that no line breaks at the dash of an option. */
function CommandText({ command }: { command: string }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a long command scrolls, which the keyboard can do only with the focus
    <pre tabIndex={0}>
      {command.split(/( )/).map((word) => (word === ' ' ? word : <span>{word}</span>))}
    </pre>
  );
}
