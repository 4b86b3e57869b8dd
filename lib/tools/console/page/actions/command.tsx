import { formatRequest } from '../../../operations/description.ts';
import { CopyButton } from '../components/copy-button.tsx';
import { useOperation, useSource } from '../shell/source.ts';
import type { Action, ShownPreview, Values } from './action.ts';

interface CommandProps {
  readonly action: Action;
  readonly request: Values;
  readonly preview: ShownPreview | undefined;
}

/** Shows the terminal command that performs the same action on a deployment. */
export function Command({ action, request, preview }: CommandProps) {
  const { kind, canWrite, canSubmit, commandStyle } = useSource();
  const operation = useOperation(action.operation);
  if (kind !== 'deployment') return null;
  // Without the project's config, the console can't validate JSON (`canSubmit` is false). The command can, so we show
  // it even though the action is impossible here.
  const needsTerminal = !canSubmit && action.fields.some((field) => field.kind === 'json');
  const isShown = preview !== undefined && (preview.isPossible || needsTerminal);
  const command =
    isShown && formatRequest(commandStyle, operation, { ...request, ...preview.pins });
  return (
    <>
      {!canWrite && (
        <p>
          This console is read-only. {command ? 'Run this command, or start' : 'To act here, start'}{' '}
          it with <code>--write</code>.
        </p>
      )}
      {isShown && !command && operation.command?.arguments?.[0] === 'name' && (
        <p>To get a command for the terminal, choose a job name first.</p>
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
