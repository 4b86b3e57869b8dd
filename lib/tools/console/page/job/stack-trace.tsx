import { formatCount, splitStack } from '../../../operations/format.ts';

/** Shows the frames of the user's own code, and the whole trace after a click. */
export function StackTrace({ stack }: { stack: string }) {
  const { lines, own } = splitStack(stack);
  return (
    <div class="stack-trace">
      <pre>{own.join('\n')}</pre>
      {own.length < lines.length && (
        <details>
          <summary>
            With {formatCount(lines.length - own.length, 'frame')} of libraries and Node.js
          </summary>
          <pre>{lines.join('\n')}</pre>
        </details>
      )}
    </div>
  );
}
