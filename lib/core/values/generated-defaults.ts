/*
 * Fills in a schema's *generated defaults*, such as `z.string().default(randomUUID)`, before the schema runs. Such a
 * default would differ in each parse, so the caller stores the values that we have chosen, and passes them in again.
 *
 * We leave a constant default to the schema. It needs no storage, and a deployment can still change it.
 */

import { formatSample, isGenerator } from './is-generator.ts';
import type { Json } from './json.ts';
import { runSchema } from './schema.ts';
import {
  type AnySchema,
  type DefaultShape,
  describeSchema,
  getFieldSchema,
  type SchemaShape,
} from './schema-shape.ts';
import type { FieldPath } from './unread-fields.ts';
import { isContainer } from './values.ts';

/** A value that was chosen for a missing field. */
export interface GeneratedValue {
  readonly path: FieldPath;
  readonly value: Json;
}

/**
 * Returns `value` with the missing generated values, and lists those that are new. It may change `value` in place.
 *
 * @param earlier - the values that were chosen before. They are used again wherever their field is still missing
 */
export async function fillGeneratedDefaults(
  schema: AnySchema,
  value: unknown,
  earlier: readonly GeneratedValue[] = [],
): Promise<{ readonly filled: unknown; readonly added: readonly GeneratedValue[] }> {
  const known = new Map(
    earlier.map((each) => [JSON.stringify(each.path), JSON.stringify(each.value)]),
  );
  const walk: Walk = {
    shapes: findPathsToDefaults(schema),
    generators: new Map(),
    known,
    added: [],
  };
  return { filled: await fill(walk, schema, value, []), added: walk.added };
}

interface Walk {
  /** The parts of the schema that contain a default. We skip all others. */
  readonly shapes: ReadonlyMap<AnySchema, SchemaShape>;
  /** For each default that we have needed so far, whether it is generated. */
  readonly generators: Map<DefaultShape, boolean>;
  /** The earlier values by their path, both as JSON. */
  readonly known: ReadonlyMap<string, string>;
  readonly added: GeneratedValue[];
}

function findPathsToDefaults(root: AnySchema): ReadonlyMap<AnySchema, SchemaShape> {
  // The inner schemas come first, so that one pass finds everything unless a schema is shared or recursive.
  const all = [...describeAll(root)].reverse();
  const found = new Map<AnySchema, SchemaShape>();
  for (let size = -1; size < found.size;) {
    size = found.size;
    for (const [schema, shape] of all)
      if (shape.kind === 'default' || listParts(shape).some((part) => found.has(part)))
        found.set(schema, shape);
  }
  return found;
}

/** A recursive schema may build new schemas without end, so we describe only this many. */
const maxSchemas = 2_000;

function describeAll(root: AnySchema): ReadonlyMap<AnySchema, SchemaShape> {
  const shapes = new Map([[root, describeSchema(root)]]);
  // This loop also visits the shapes that it adds.
  for (const shape of shapes.values())
    for (const part of listParts(shape))
      if (!shapes.has(part) && shapes.size < maxSchemas) shapes.set(part, describeSchema(part));
  return shapes;
}

function listParts(shape: SchemaShape): readonly AnySchema[] {
  if ('inner' in shape) return [shape.inner];
  if ('members' in shape) return shape.members;
  if (shape.kind === 'object') return Object.values(shape.fields).concat(shape.rest ?? []);
  return shape.kind === 'list' ? [shape.item] : [];
}

/** Returns `value` with its generated defaults, or the default itself if `value` is missing. */
async function fill(
  walk: Walk,
  schema: AnySchema,
  value: unknown,
  path: FieldPath,
): Promise<unknown> {
  const shape = walk.shapes.get(schema);
  if (shape === undefined || (value !== undefined && !isContainer(value))) return value;
  if (shape.kind === 'default' && value === undefined) return fillMissing(walk, shape, path);
  if (shape.kind === 'object' || shape.kind === 'list') await fillFields(walk, shape, value, path);
  if (shape.kind === 'union') return fillUnion(walk, shape.members, value, path);
  let filled: unknown = value;
  for (const part of listPartsFor(shape, value)) filled = await fill(walk, part, filled, path);
  return filled;
}

/** Lists the schemas to which this layer passes the value as it is. */
function listPartsFor(shape: SchemaShape, value: unknown): readonly AnySchema[] {
  if (shape.kind === 'object' || shape.kind === 'list') return [];
  if (shape.kind !== 'wrapper') return listParts(shape);
  // A preprocessor may move a field or fill it in, so the fields of `inner` don't tell us what is missing.
  const isSkipped = shape.transforms === 'before' || (shape.keepsMissing && value === undefined);
  return isSkipped ? [] : [shape.inner];
}

async function fillUnion(
  walk: Walk,
  members: readonly AnySchema[],
  value: unknown,
  path: FieldPath,
): Promise<unknown> {
  const member = await findMember(members, value);
  if (member === undefined || !walk.shapes.has(member)) return value;
  const countBefore = walk.added.length;
  const filled = await fill(walk, member, structuredClone(value), path);
  if (
    formatSample(filled) === formatSample(value) ||
    (await findMember(members, filled)) === member
  )
    return filled;
  // With a generated id, the input of a new order could pass for that of an existing order, which is an earlier member.
  walk.added.length = countBefore;
  return value;
}

async function findMember(
  members: readonly AnySchema[],
  value: unknown,
): Promise<AnySchema | undefined> {
  for (const member of members)
    if ((await runSchema(member, structuredClone(value))).issues === undefined) return member;
  return undefined;
}

async function fillFields(
  walk: Walk,
  shape: SchemaShape & { readonly kind: 'object' | 'list' },
  container: unknown,
  path: FieldPath,
): Promise<void> {
  if (!isContainer(container) || Array.isArray(container) !== (shape.kind === 'list')) return;
  const names =
    shape.kind === 'list'
      ? Object.keys(container).map(Number)
      : Object.keys({ ...shape.fields, ...container });
  for (const name of names) {
    const schema = shape.kind === 'list' ? shape.item : getFieldSchema(shape, String(name));
    if (schema === undefined) continue;
    const filled = await fill(walk, schema, container[name], [...path, name]);
    if (filled !== container[name]) Reflect.set(container, name, filled);
  }
}

async function fillMissing(walk: Walk, shape: DefaultShape, path: FieldPath): Promise<unknown> {
  const known = walk.known.get(JSON.stringify(path));
  if (known !== undefined) return fill(walk, shape.inner, JSON.parse(known), path);
  const sample = shape.create();
  const isGenerated = walk.generators.get(shape) ?? isGenerator(shape, sample);
  walk.generators.set(shape, isGenerated);
  const created = await sample;
  // A constant such as `{}` matters only if it passes through a schema that has generated defaults of its own.
  if (!isGenerated && (shape.skipsInner || !isContainer(created))) return undefined;
  if (!(await survivesAsInput(shape, created))) return undefined;
  const json = formatSample(created);
  const { added } = walk;
  const countBefore = added.length;
  const filled = await fill(walk, shape.inner, JSON.parse(json), path);
  if (!isGenerated && added.length === countBefore) return undefined;
  added.push({ path, value: JSON.parse(json) });
  return filled;
}

/**
 * Whether we can store the default as JSON, and pass it to the schema as if it had been submitted. We can't if the
 * schema would refuse that JSON, or would transform a value that it has so far left alone.
 */
async function survivesAsInput({ inner, skipsInner }: DefaultShape, created: unknown) {
  const json = formatSample(created);
  if (json === '') return false;
  const result = await runSchema(inner, JSON.parse(json)).catch(() => undefined);
  if (result === undefined || result.issues) return false;
  return (
    !skipsInner || (typeof result.value === typeof created && formatSample(result.value) === json)
  );
}
