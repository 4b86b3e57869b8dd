// An operation's declaration as plain data. The console's page runs this file too, so it imports no operation.

import { type CommandStyle, formatCommand } from './action.ts';
import type { FieldInfo } from './fields.ts';

export interface OperationDescription {
  readonly kind: 'list' | 'view' | 'action';
  readonly name: string;
  readonly fields: readonly FieldDescription[];
  readonly command: CommandForm | undefined;
  /** Only a list or a view has this. */
  readonly refresh?: Refresh | undefined;
  /** Only an action has this. */
  readonly risk?: Risk | undefined;
}

/**
 * Says when an action can destroy or reorder work. If it does so only `sometimes`, each preview decides with `isRisky`.
 * An action that never does has no `Risk`, so the web console accepts a click before its preview has arrived.
 */
export type Risk = 'always' | 'sometimes';

/**
 * How often the web console may repeat a read by itself:
 * - `overview`, `list` and `detail` name the intervals in console/answer.ts.
 * - `costly` is repeated only for data in memory.
 * - `never` is for a read that has a side effect.
 */
export type Refresh = 'overview' | 'list' | 'detail' | 'costly' | 'never';

export interface FieldDescription extends FieldInfo {
  /** Its key in a request. */
  readonly name: string;
  readonly isRequired: boolean;
  /** The value that applies if a request has none. */
  readonly initial: string | undefined;
}

/** How the command line spells an operation. */
export interface CommandForm {
  /** Such as `queues pause`. It may end with a flag that selects the operation, as in `outbox list --postgres`. */
  readonly name: string;
  /** The fields that are positional arguments, in their order. Every other field is a flag. */
  readonly arguments?: readonly string[];
}

/** Returns the name of a field's flag, such as `include-handled` for `includeHandled`. */
export const toFlag = (field: string): string =>
  field.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

export function listFlagFields({
  fields,
  command,
}: OperationDescription): readonly FieldDescription[] {
  return fields.filter(({ name }) => !command?.arguments?.includes(name));
}

/**
 * Returns the command that makes this request. There is none if the operation has no command, or if the request leaves
 * out the first argument, as a list of the jobs of all names does.
 */
export function formatRequest(
  style: CommandStyle,
  operation: OperationDescription,
  request: Readonly<Record<string, unknown>>,
): string | undefined {
  const { command } = operation;
  const args = (command?.arguments ?? []).map((name) => request[name] as string | undefined);
  if (command === undefined || (args.length > 0 && args[0] === undefined)) return undefined;
  // The command would take such a text for the name of a file.
  const looksLikeFile = ({ kind, name }: FieldDescription) =>
    kind === 'body' && String(request[name]).startsWith('@');
  if (operation.fields.some(looksLikeFile)) return undefined;
  const flags = listFlagFields(operation)
    .filter(({ name, initial }) => request[name] !== initial)
    .map(({ name }) => [toFlag(name), request[name]]);
  const given = args.filter((arg) => arg !== undefined);
  return formatCommand(style, command.name, given, Object.fromEntries(flags));
}
