// Makes a command from the declarations of its operations: their fields become its flags and arguments.

import type * as v from 'valibot';
import { listFlagFields, toFlag } from '../operations/description.ts';
import {
  type Call,
  describeOperation,
  type Operation,
  parseRequest,
  type Read,
  type RequestOf,
} from '../operations/operation.ts';
import { type Page, readPages } from '../operations/page.ts';
import { formatText } from '../operations/text.ts';
import {
  type Command,
  type CommandResult,
  defineCommand,
  type Option,
  type OptionTable,
  type OptionValues,
  readTextOrFile,
  type Shell,
} from './command.ts';
import { type Deployment, withReadProgress } from './deployment.ts';
import { usageError } from './errors.ts';
import { wrapText } from './format.ts';

interface OperationCommand<Options extends OptionTable> extends Omit<Command<Options>, 'run'> {
  /** A command has several if its arguments choose between them, as between one job and many. */
  readonly operations: readonly Operation[];
  run(shell: Shell, typed: Typed<Options>): Promise<CommandResult>;
}

/** What the operator has typed. */
interface Typed<Options extends OptionTable> {
  /** The options that are no fields, such as `--stack`. */
  readonly options: OptionValues<Options>;
  readonly args: readonly string[];
  /** Throws if a value is wrong, or if a flag belongs only to another operation. Call it before you connect. */
  toRequest<Declared extends Operation>(operation: Declared): RequestOf<Declared>;
}

export function defineOperationCommand<const Options extends OptionTable>(
  command: OperationCommand<Options>,
): Command {
  const flags = Object.fromEntries(command.operations.flatMap(listFlags));
  return defineCommand<OptionTable>({
    ...command,
    options: { ...flags, ...command.options },
    run(shell, options, args) {
      const passed = Object.entries(options).filter(
        ([flag, value]) => flag in flags && value !== false,
      );
      return command.run(shell, {
        options: options as OptionValues<Options>,
        args,
        toRequest: (operation) => toRequest(shell, operation, new Map(passed), args),
      });
    },
  });
}

function listFlags(operation: Operation): readonly (readonly [flag: string, Option])[] {
  return listFlagFields(describeOperation(operation)).map((field) => {
    const { kind, placeholder: value = 'TEXT', isRequired, initial } = field;
    const help = `${isRequired ? 'required; ' : ''}${field.help}${initial ? ` (default: ${initial})` : ''}`;
    const option: Option =
      kind === 'flag' ? { type: 'boolean', default: false, help } : { type: 'string', value, help };
    return [toFlag(field.name), option];
  });
}

function toRequest(
  shell: Shell,
  operation: Operation,
  flags: ReadonlyMap<string, unknown>,
  args: readonly string[],
): Record<string, unknown> {
  const { fields, command } = describeOperation(operation);
  const ownFlags = new Map(listFlags(operation));
  const foreign = [...flags.keys()].find((flag) => !ownFlags.has(flag));
  if (foreign !== undefined) throw usageError(`--${foreign} doesn't work with these arguments`);
  const entries = fields.map(({ name, kind }) => {
    const position = command?.arguments?.indexOf(name) ?? -1;
    const value = position === -1 ? flags.get(toFlag(name)) : args[position];
    const mayNameFile = typeof value === 'string' && (kind === 'json' || kind === 'body');
    return [name, mayNameFile ? readTextOrFile(shell, value) : value] as const;
  });
  const request = Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  parseCommandRequest(operation, request);
  return request;
}

/** @throws Failure `usage-wrong`, which names the flag or the argument */
export function parseCommandRequest<Schema extends v.GenericSchema>(
  operation: Operation<string, Schema>,
  request: unknown,
): v.InferOutput<Schema> {
  return parseRequest(operation, request, (field, problem) => {
    const isArgument = operation.command?.arguments?.includes(field);
    const name = isArgument ? `the ${field}` : `--${toFlag(field)}`;
    const { kind } = describeOperation(operation).fields.find((each) => each.name === field) ?? {};
    const advice =
      kind === 'json'
        ? '. In a shell, JSON needs quotes, unless it is in a file that you pass as @FILE'
        : '';
    return usageError(`${name} ${problem}${advice}`);
  });
}

export function createCall({ progress }: Shell, yes = false): Call {
  return {
    caller: yes ? 'script' : 'terminal',
    onProgress: (detail) => progress.setDetail(() => detail),
  };
}

/** Reads a list's pages until it has `limit` items. It tells the operator if the list may leave out items. */
export async function readList<Schema extends v.GenericSchema, Item>(
  deployment: Deployment,
  list: Read<string, Schema, Page<Item>>,
  request: v.InferInput<Schema> & object,
  limit: number,
): Promise<readonly Item[]> {
  const source = withReadProgress(deployment, deployment.source);
  const readPage = (after: string | undefined) =>
    list.read(source, parseCommandRequest(list, { ...request, after }), createCall(deployment));
  const items: Item[] = [];
  const notes = new Set<string>();
  for await (const page of readPages(readPage)) {
    items.push(...page.items);
    for (const note of page.incomplete) notes.add(formatText(note));
    // Only an item beyond the limit proves that there are more.
    if (items.length > limit) break;
  }
  if (items.length > limit)
    notes.add(`stopped at ${limit}. Add a filter, or raise --limit to include the others`);
  for (const note of notes)
    for (const line of wrapText(note, deployment.columns)) deployment.log(line);
  return items.slice(0, limit);
}
