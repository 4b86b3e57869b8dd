/*
 * Refuses a field of a value that its schema doesn't list, such as a card number beside an order's id. We store a value
 * as it was given, because the schema's result may be transformed. Such a field would therefore leak into the user's
 * tables, events and queues.
 *
 * We compare the value with the schema's own fields. Where we can't see those, as behind a preprocessor, we instead
 * watch what the schema does with the value (unread-fields.ts).
 */

import { fatal } from '../failures/failure.ts';
import { makeUncatchable } from '../failures/uncatchable.ts';
import { type Fields, toFields } from './fields.ts';
import {
  type AnySchema,
  describeSchema,
  getFieldSchema,
  type SchemaShape,
} from './schema-shape.ts';
import { type FieldPath, findUnreadField } from './unread-fields.ts';
import { formatPath, isContainer } from './values.ts';

/** A value that its schema has accepted. */
export interface ParsedValue {
  readonly given: unknown;
  /** What the schema has made of the value. */
  readonly parsed: unknown;
}

/** @throws Failure with the origin's code, which a job can't catch */
export async function refuseUnlistedField(
  schema: AnySchema,
  value: ParsedValue,
  origin: UnlistedOrigin,
): Promise<void> {
  const path = await findUnlistedField(schema, value);
  if (path !== undefined) throw unlistedFailure(path, origin);
}

export interface UnlistedOrigin {
  readonly code: string;
  /** The subject of the failure's message, such as `the input of job "ship"`. */
  readonly subject: string;
  /** The start of the field's path, such as `input`. */
  readonly name: string;
  /** @default 'its schema' */
  readonly schemaName?: string;
}

export function unlistedFailure(path: FieldPath, origin: UnlistedOrigin): Error {
  const { code, subject, name, schemaName = 'its schema' } = origin;
  const message = `${subject} has the field ${formatPath(name, path)}, which ${schemaName} doesn't list, so the whole call was refused. Leave the field out. If it is meant to be stored and is no secret, add it to the schema, or allow all fields with z.looseObject, v.looseObject or ArkType's '[string]': 'unknown', which also pass them to your code`;
  return makeUncatchable(fatal(code, message));
}

/** Returns the path of the first unlisted field. */
export async function findUnlistedField(
  schema: AnySchema,
  { given, parsed }: ParsedValue,
): Promise<FieldPath | undefined> {
  const walk: Walk = { shapes: new Map(), isIncomplete: false };
  try {
    const path = search(walk, schema, given);
    return path === undefined && walk.isIncomplete
      ? await findUnreadField(schema, given, parsed)
      : path;
  } catch {
    // The value contains itself, which a later check reports, or the schema can't parse a proxy.
    return undefined;
  }
}

interface Walk {
  /** A list may have thousands of items, whose schema we describe only once. */
  readonly shapes: Map<AnySchema, SchemaShape>;
  /** Whether the value has an object of which we don't know the listed fields. */
  isIncomplete: boolean;
}

function search(walk: Walk, schema: AnySchema, value: unknown): FieldPath | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const shape = walk.shapes.get(schema) ?? describeSchema(schema);
  walk.shapes.set(schema, shape);
  if (shape.kind === 'list' || shape.kind === 'object')
    return searchFields(walk, shape, toFields(value));
  if (shape.kind === 'default' || (shape.kind === 'wrapper' && shape.transforms !== 'before'))
    return search(walk, shape.inner, value);
  if (shape.kind === 'union') return searchMembers(walk, shape.members, value);
  walk.isIncomplete ||= shape.kind !== 'anything';
  return undefined;
}

/** ArkType passes unlisted fields on, so watching it would show nothing. But it tells us which members match. */
function searchMembers(
  walk: Walk,
  members: readonly AnySchema[],
  value: object,
): FieldPath | undefined {
  if (!members.every(canTest)) {
    walk.isIncomplete = true;
    return undefined;
  }
  const matches = members.filter((member) => member.allows(value));
  const paths = matches.map((member) => search(walk, member, value));
  // If the members disagree, each of them may list what another one doesn't.
  return new Set(paths.map(String)).size === 1 ? paths[0] : undefined;
}

const canTest = (schema: AnySchema): schema is AnySchema & { allows(value: unknown): boolean } =>
  'allows' in schema;

/** This runs for each object of each submission, so it allocates nothing until it finds a field. */
function searchFields(
  walk: Walk,
  shape: SchemaShape & { readonly kind: 'object' | 'list' },
  container: Fields,
): FieldPath | undefined {
  if (shape.kind === 'list')
    return Array.isArray(container) ? searchItems(walk, shape.item, container) : undefined;
  for (const name in container) {
    const schema = getFieldSchema(shape, name);
    const field = container[name];
    if (schema === undefined && field !== undefined && isContainer(container)) return [name];
    const path = schema && search(walk, schema, field);
    if (path !== undefined) return [name, ...path];
  }
  return undefined;
}

function searchItems(
  walk: Walk,
  schema: AnySchema,
  items: readonly unknown[],
): FieldPath | undefined {
  for (let index = 0; index < items.length; index++) {
    const path = search(walk, schema, items[index]);
    if (path !== undefined) return [index, ...path];
  }
  return undefined;
}
