/*
 * An *operation* is something that an operator can look at or do. Each is declared once, in `declarations/`, and the
 * command line and the web console both derive their flags, routes, filters and dialogs from that declaration.
 *
 * A *request* is an operation's input as the operator has typed it. The operation's functions receive it parsed.
 */

import * as v from 'valibot';
import type { ActionOutcome, Preview } from './action.ts';
import type {
  CommandForm,
  FieldDescription,
  OperationDescription,
  Refresh,
  Risk,
} from './description.ts';
import type { FieldInfo } from './fields.ts';
import type { Page } from './page.ts';
import type { Source } from './source.ts';

type InputSchema<Fields extends v.ObjectEntries> = v.StrictObjectSchema<Fields, undefined>;

export interface Operation<Name extends string = string, Schema = v.GenericSchema> {
  readonly kind: OperationDescription['kind'];
  /** The name of its route, such as `jobs` or `queue/pause`. */
  readonly name: Name;
  /** An entry that isn't one of `fields.ts` has no flag and no input element, so only our own code sets it. */
  readonly input: Schema & { readonly entries: v.ObjectEntries };
  /** Absent if only the web console has the operation. */
  readonly command?: CommandForm | undefined;
  readonly refresh?: Refresh;
  readonly risk?: Risk | undefined;
}

export type RequestOf<Declared extends Operation> = v.InferInput<Declared['input']>;

/** Reads a list page by page, or a single view such as that of a job. Each call's reads must have a fixed bound. */
export interface Read<
  Name extends string = string,
  Schema extends v.GenericSchema = v.GenericSchema,
  Data = unknown,
> extends Operation<Name, Schema> {
  readonly kind: 'list' | 'view';
  readonly refresh: Refresh;
  read(source: Source, input: v.InferOutput<Schema>, call: Call): Promise<Data>;
}

/** Changes something. `preview` changes nothing, and `apply` receives the request together with the preview's pins. */
export interface Action<
  Name extends string = string,
  Schema extends v.GenericSchema = v.GenericSchema,
  Previewed extends ActionPreview<unknown> = ActionPreview<object>,
  Outcome extends ActionOutcome = ActionOutcome,
> extends Operation<Name, Schema> {
  readonly kind: 'action';
  preview(source: Source, input: v.InferOutput<Schema>, call: Call): Promise<Previewed>;
  /** If it fails after it has changed something, its outcome or its error must say what it has changed. */
  apply(source: Source, input: v.InferOutput<Schema>, call: Call): Promise<Outcome>;
}

export interface ActionPreview<Request> extends Preview {
  /** How the action would end. @default `done` if it is possible, and otherwise `refused` */
  readonly would?: ActionOutcome['kind'];
  /** Whether the action can destroy or reorder work. The command line and the console of `dev` then ask first. */
  readonly isRisky?: boolean;
  /** Parts of the request that tie the action to what this preview describes, such as the ids of the selected jobs. */
  readonly pins?: Partial<Request>;
  /** The fields that would make no difference here, which the dialog therefore leaves out. */
  readonly unusedFields?: readonly string[];
}

/** Who calls an operation, and how to tell them of its progress. */
export interface Call {
  /**
   * - `console` waits only for a limited time, so the work of one call needs a bound.
   * - `terminal` may ask the operator between the preview and the action.
   * - `script` has passed `--yes`, so nobody decides anything after the preview.
   */
  readonly caller: 'console' | 'terminal' | 'script';
  /** Receives a short text, such as `120 of 500 jobs`. */
  readonly onProgress?: (detail: string) => void;
  /** Receives each item that an action has finished, so that a command can print it before a later one fails. */
  readonly onItem?: (item: { readonly json: object; readonly line: string }) => void;
}

type Declaration<Declared, Fields> = Omit<Declared, 'kind' | 'input'> & { readonly fields: Fields };

export function defineView<const Name extends string, Fields extends v.ObjectEntries, Data>({
  fields,
  ...view
}: Declaration<Read<Name, InputSchema<Fields>, Data>, Fields>): Read<
  Name,
  InputSchema<Fields>,
  Data
> {
  return { ...view, kind: 'view', input: v.strictObject(fields) };
}

const pagingFields = { after: v.optional(v.string()) };

type ListSchema<Fields extends v.ObjectEntries> = InputSchema<Fields & typeof pagingFields>;

/** Besides its fields, which are its filters, a list's input has `after`. That is the `next` of the previous page. */
export function defineList<
  const Name extends string,
  Fields extends v.ObjectEntries,
  Data extends Page<unknown>,
>({
  fields,
  ...list
}: Declaration<Read<Name, ListSchema<Fields>, Data>, Fields>): Read<
  Name,
  ListSchema<Fields>,
  Data
> {
  return { ...list, kind: 'list', input: v.strictObject({ ...fields, ...pagingFields }) };
}

export function defineAction<
  const Name extends string,
  Fields extends v.ObjectEntries,
  Previewed extends ActionPreview<v.InferInput<InputSchema<Fields>>>,
  Outcome extends ActionOutcome,
>({
  fields,
  ...action
}: Declaration<Action<Name, InputSchema<Fields>, Previewed, Outcome>, Fields>): Action<
  Name,
  InputSchema<Fields>,
  Previewed,
  Outcome
> {
  return {
    ...action,
    kind: 'action',
    input: v.strictObject(fields),
    preview: async (...args) => ({
      isRisky: action.risk === 'always',
      ...(await action.preview(...args)),
    }),
  };
}

/**
 * Checks a request, and returns the input for the operation's functions.
 *
 * @param toError - creates the error for a wrong field. `problem` follows the field's name, as in `is required`
 */
export function parseRequest<Schema extends v.GenericSchema>(
  operation: Operation<string, Schema>,
  request: unknown,
  toError: (field: string, problem: string) => Error,
): v.InferOutput<Schema> {
  const result = v.safeParse(operation.input, request, { abortEarly: true });
  if (result.success) return result.output;
  const [issue] = result.issues;
  const field = v.getDotPath(issue) ?? 'the request';
  if (issue.expected === 'never') {
    const known = describeOperation(operation).fields.map(({ name }) => name);
    const choices = known.length > 0 ? `, or use one of ${known.join(', ')}` : '';
    throw toError(field, `is not known here. Leave it out${choices}`);
  }
  if (issue.input === undefined) throw toError(field, 'is required');
  const hasOwnMessage = issue.message.startsWith('must ');
  throw toError(
    field,
    hasOwnMessage ? issue.message : `is invalid. ${issue.message.slice(0, 200)}`,
  );
}

/** Returns the declaration as plain data, from which flags, input elements and commands are made. */
export function describeOperation(operation: Operation): OperationDescription {
  const { kind, name, input, command, refresh, risk } = operation;
  const fields = Object.entries(input.entries).flatMap(([name, schema]): FieldDescription[] => {
    const optional =
      schema.type === 'optional'
        ? (schema as v.OptionalSchema<v.GenericSchema, unknown>)
        : undefined;
    const info = v.getMetadata(optional?.wrapped ?? schema) as Partial<FieldInfo>;
    if (info.kind === undefined) return [];
    const initial = typeof optional?.default === 'string' ? optional.default : undefined;
    return [{ ...(info as FieldInfo), name, isRequired: optional === undefined, initial }];
  });
  return { kind, name, fields, command, refresh, risk };
}
