import type { Preview } from '../../../operations/action.ts';
import { CopyButton } from '../components/copy-button.tsx';
import { useSource } from '../shell/source.ts';
import type { Action } from './action.ts';

/** Shows the terminal command that performs the same action on a deployment. */
export function Command({ action, preview }: { action: Action; preview: Preview | undefined }) {
  const { kind, canWrite, canSubmit } = useSource();
  if (kind !== 'deployment') return null;
  // Without the project's config, the console can't validate JSON (`canSubmit` is false). The command can, so we show
  // it even though the action is impossible here.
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
      {command && <CommandLine command={command} />}
    </>
  );
}

/** Shows a command. Each word gets its own element, so that the browser doesn't break a line at an option's dash. */
export function CommandLine({ command }: { command: string }) {
  return (
    <div class="command">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard needs the focus to scroll a long command */}
      <pre tabIndex={0}>
        {command.split(/( )/).map((word) => (word === ' ' ? word : <span>{word}</span>))}
      </pre>
      <CopyButton text={command} />
    </div>
  );
}
