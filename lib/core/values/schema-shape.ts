/*
 * Looks inside a user's schema, for the checks that need to know its fields and defaults. Standard Schema can only
 * validate, so we read the structures of Zod, Valibot and ArkType here, and nowhere else. A schema of any other library
 * is `opaque`, as is a kind of schema that has no fields, such as a string.
 */

import { type Fields, toFields } from './fields.ts';
import { isSchema, runSchema, type Schema } from './schema.ts';

export type AnySchema = Schema<unknown, unknown>;

/** The outermost layer of a schema. */
export type SchemaShape =
  | ObjectShape
  | { readonly kind: 'list'; readonly item: AnySchema }
  | { readonly kind: 'union' | 'intersection'; readonly members: readonly AnySchema[] }
  | WrapperShape
  | DefaultShape
  /** Accepts an object whatever its fields, as `z.unknown()` does. */
  | { readonly kind: 'anything' }
  | { readonly kind: 'opaque' };

/** A schema that passes its value to `inner`, such as an optional or a transformed one. */
interface WrapperShape {
  readonly kind: 'wrapper';
  readonly inner: AnySchema;
  /** Set if the user's code may change the value before or after `inner` gets it. */
  readonly transforms?: 'before' | 'after' | undefined;
  /** Set if a missing value never reaches `inner`, whose default therefore doesn't apply. */
  readonly keepsMissing?: boolean;
}

export interface ObjectShape {
  readonly kind: 'object';
  readonly fields: Readonly<Record<string, AnySchema>>;
  /** The schema of all other fields, if the object allows any. */
  readonly rest?: AnySchema | undefined;
}

export interface DefaultShape {
  readonly kind: 'default';
  readonly inner: AnySchema;
  create(): unknown;
  /** Set for Zod 4's `default`, whose value is the result. Every other default still passes through `inner`. */
  readonly skipsInner?: boolean;
  /** Set if we know that the default is no function. Zod doesn't reveal that. */
  readonly isConstant?: boolean;
}

const opaque: SchemaShape = { kind: 'opaque' };

export function describeSchema(schema: AnySchema): SchemaShape {
  const parts = toFields(schema);
  if (ownShape in parts) return parts[ownShape] as SchemaShape;
  if ('_zod' in parts) return describeZod(toFields(parts['_zod']));
  const { vendor } = schema['~standard'];
  if (vendor === 'zod') return describeZod3(parts);
  if (vendor === 'valibot') return describeValibot(parts);
  return vendor === 'arktype' ? describeArkType(parts) : opaque;
}

export function getFieldSchema({ fields, rest }: ObjectShape, name: string): AnySchema | undefined {
  return Object.hasOwn(fields, name) ? fields[name] : rest;
}

function describeZod(internals: Fields): SchemaShape {
  const def = toFields(internals['def']);
  const inner = def['innerType'] as AnySchema;
  switch (def['type']) {
    case 'object':
      return describeZodObject(def['shape'], def['catchall']);
    case 'record':
      return describeObject({}, def['valueType']);
    case 'array':
      return { kind: 'list', item: def['element'] as AnySchema };
    case 'union':
      return describeMembers('union', def['options']);
    case 'intersection':
      return describeMembers('intersection', [def['left'], def['right']]);
    case 'default':
    case 'prefault': {
      // `defaultValue` is a getter, which calls the user's function if there is one.
      const skipsInner = def['type'] === 'default';
      return { kind: 'default', inner, create: () => def['defaultValue'], skipsInner };
    }
    case 'pipe':
      return describeZodPipe(def['in'], def['out']);
    case 'any':
    case 'unknown':
    case 'custom':
      return { kind: 'anything' };
    case 'lazy':
      return describeWrapper(internals['innerType']);
    default:
      return inner ? describeWrapper(inner, def['type'] === 'catch' ? 'after' : undefined) : opaque;
  }
}

function describeZodPipe(first: unknown, second: unknown): SchemaShape {
  // `z.preprocess` pipes a bare transform into its schema, and `z.unknown().pipe(…)` leaves the fields to its second
  // half.
  const isUnchecked = ['transform', 'unknown', 'any'].includes(String(getZodType(first)));
  return isUnchecked && getZodType(second) !== 'transform'
    ? describeWrapper(second, 'before')
    : describeWrapper(first, 'after');
}

const getZodType = (schema: unknown): unknown =>
  toFields(toFields(toFields(schema)['_zod'])['def'])['type'];

/** A strict object has the `catchall` of `z.never()`. */
function describeZodObject(fields: unknown, catchall: unknown): SchemaShape {
  return describeObject(fields, getZodType(catchall) === 'never' ? undefined : catchall);
}

function describeZod3(schema: Fields): SchemaShape {
  const def = toFields(schema['_def']);
  const inner = def['innerType'] as AnySchema;
  switch (def['typeName']) {
    case 'ZodObject':
      return describeObject(schema['shape'], findZod3Rest(def));
    case 'ZodArray':
      return { kind: 'list', item: def['type'] as AnySchema };
    case 'ZodUnion':
    case 'ZodDiscriminatedUnion':
      return describeMembers('union', def['options']);
    case 'ZodIntersection':
      return describeMembers('intersection', [def['left'], def['right']]);
    case 'ZodRecord':
      return describeObject({}, def['valueType']);
    case 'ZodAny':
    case 'ZodUnknown':
      return { kind: 'anything' };
    case 'ZodBranded':
      return describeWrapper(def['type']);
    case 'ZodOptional':
      return { kind: 'wrapper', inner, keepsMissing: true };
    case 'ZodDefault':
      return { kind: 'default', inner, create: def['defaultValue'] as () => unknown };
    case 'ZodEffects': {
      const effect = toFields(def['effect'])['type'];
      if (effect === 'preprocess') return describeWrapper(def['schema'], 'before');
      return describeWrapper(def['schema'], effect === 'transform' ? 'after' : undefined);
    }
    case 'ZodCatch':
      return describeWrapper(inner, 'after');
    default:
      return inner ? describeWrapper(inner) : opaque;
  }
}

function findZod3Rest({ catchall, unknownKeys }: Fields): unknown {
  if (toFields(toFields(catchall)['_def'])['typeName'] !== 'ZodNever') return catchall;
  return unknownKeys === 'passthrough' ? anything : undefined;
}

function describeValibot(schema: Fields): SchemaShape {
  const { type, pipe, entries, wrapped, default: given } = schema;
  if (Array.isArray(pipe)) return describeValibotPipe(pipe);
  if (type === 'loose_object') return describeObject(entries, anything);
  if (entries) return describeObject(entries, schema['rest']);
  switch (type) {
    case 'any':
    case 'unknown':
    case 'custom':
      return { kind: 'anything' };
    case 'record':
      return describeObject({}, schema['value']);
    case 'array':
      return { kind: 'list', item: schema['item'] as AnySchema };
    case 'union':
    case 'variant':
      return describeMembers('union', schema['options']);
    case 'intersect':
      return describeMembers('intersection', schema['options']);
    case 'optional':
    case 'exact_optional':
    case 'nullish':
      if (given !== undefined) return describeDefault(wrapped, given);
      return { ...describeWrapper(wrapped), keepsMissing: true };
    default:
      return wrapped ? describeWrapper(wrapped) : opaque;
  }
}

function describeValibotPipe([first, ...actions]: readonly Fields[]): SchemaShape {
  const hasSecondSchema = actions.some(({ kind }) => kind === 'schema');
  if (hasSecondSchema && ['any', 'unknown'].includes(String(first?.['type']))) return opaque;
  // Valibot counts `brand` and `readonly` as transformations, although they change only the type.
  const transforms = actions.some(
    ({ kind, type }) => kind === 'transformation' && type !== 'brand' && type !== 'readonly',
  );
  return describeWrapper(first, transforms || hasSecondSchema ? 'after' : undefined);
}

function describeArkType(node: Fields): SchemaShape {
  if (node['kind'] === 'union') return describeMembers('union', node['branches']);
  if (node['kind'] === 'alias') return describeWrapper(node['resolution']);
  if (node['kind'] !== 'morph') return describeArkStructure(toFields(node['structure']));
  // ArkType 2 keeps a transform's input in `in`, whereas ArkType 3 makes it the first of the `morphs`.
  const { in: ownInput, morphs } = toFields(node['inner']);
  const input = ownInput ?? toFields(morphs)[0];
  return isSchema(input) ? describeWrapper(input, 'after') : opaque;
}

function describeArkStructure({ sequence, props, index }: Fields): SchemaShape {
  if (sequence) {
    const { isVariadicOnly, element } = toFields(sequence);
    return isVariadicOnly ? { kind: 'list', item: element as AnySchema } : opaque;
  }
  const [signature, secondSignature] = Array.isArray(index) ? index : [];
  const rest = secondSignature ? anything : signature?.value;
  // `type({})` stands for any object.
  if (!Array.isArray(props) || (props.length === 0 && rest === undefined)) return opaque;
  const fields = props.map(({ key, value, inner }) => [
    key,
    'default' in inner ? addDefault(value, inner.default) : value,
  ]);
  return describeObject(Object.fromEntries(fields), rest);
}

const ownShape = '~shape';

/** ArkType keeps a default in the object, so we build the schema that the other libraries have for such a field. */
function addDefault(inner: AnySchema, given: unknown): AnySchema {
  const shape = describeDefault(inner, given);
  const validate = (value: unknown) =>
    runSchema(inner, value === undefined ? shape.create() : value);
  const schema = { '~standard': { ...anything['~standard'], validate }, [ownShape]: shape };
  return schema;
}

export const anything: AnySchema = /* @__PURE__ */ Object.assign<AnySchema, object>(
  { '~standard': { version: 1, vendor: 'lanekeeper', validate: (value) => ({ value }) } },
  { [ownShape]: { kind: 'anything' } },
);

function describeDefault(inner: unknown, given: unknown): DefaultShape {
  const create = () => (typeof given === 'function' ? given() : given);
  return {
    kind: 'default',
    inner: inner as AnySchema,
    create,
    isConstant: typeof given !== 'function',
  };
}

function describeObject(fields: unknown, rest: unknown): ObjectShape {
  return { kind: 'object', fields, rest } as ObjectShape;
}

function describeMembers(kind: 'union' | 'intersection', members: unknown): SchemaShape {
  return { kind, members: members as AnySchema[] };
}

function describeWrapper(inner: unknown, transforms?: WrapperShape['transforms']): WrapperShape {
  return { kind: 'wrapper', inner: inner as AnySchema, transforms };
}
