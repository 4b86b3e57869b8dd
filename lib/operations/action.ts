import { quoteForShell } from './format.ts';
import type { Source } from './source.ts';
import type { Text } from './text.ts';

/** What a dialog says before an action. */
export interface Preview {
  /** A question, such as "Cancel po-20931?". */
  readonly title: string;
  /** The label of the button that acts. */
  readonly button: string;
  /** What would happen, one sentence each. If the action is not possible, they say why. */
  readonly effects: readonly Text[];
  readonly isPossible: boolean;
  /** What the operator must type first: the name of the source, or a number of jobs. @default nothing */
  readonly confirmation?: string | undefined;
  /** The same action for the terminal. The playground has none. */
  readonly command?: string | undefined;
}

/** How an action ended. After `stale` and `refused`, nothing has changed. A mistake in the request is thrown instead. */
export interface Outcome {
  /** `unchanged` means that there was nothing left to do. `stale` means that the page showed an older state. */
  readonly kind: 'done' | 'unchanged' | 'stale' | 'refused';
  readonly message: Text;
}

/** Formats a command that does the same in the terminal. `args` are those that follow `lanekeeper`. */
export function formatCommand(
  { commandOptions }: Pick<Source, 'commandOptions'>,
  args: readonly string[],
): string | undefined {
  return commandOptions && ['lanekeeper', ...args, ...commandOptions].map(quoteForShell).join(' ');
}
