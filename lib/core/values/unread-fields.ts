/*
 * Finds a field that a schema neither returns nor reads, without knowing anything about the schema. Most libraries
 * strip an unlisted field from their result, but so does a transform that renames a field. We tell the two apart by
 * parsing a proxy, which shows whether the schema has ever looked at the field.
 */

import { type Fields, toFields } from './fields.ts';
import { runSchema } from './schema.ts';
import type { AnySchema } from './schema-shape.ts';
import { isContainer } from './values.ts';

/** The names that lead to a field, such as `['items', 0, 'note']`. */
export type FieldPath = readonly (string | number)[];

/** For each object of the value that the schema has opened, the names of the fields at which it has looked. */
type Reads = Map<object, Set<PropertyKey>>;

/** Returns the path of the first unread field. It runs the schema again only if `parsed` has lost a field. */
export async function findUnreadField(
  schema: AnySchema,
  given: unknown,
  parsed: unknown,
): Promise<FieldPath | undefined> {
  if (hasAllFields(given, parsed)) return undefined;
  const reads: Reads = new Map();
  const result = await runSchema(schema, watch(given, reads));
  if (result.issues) return undefined;
  // A schema such as `z.unknown()` passes an object on without looking at it, so whatever is in the result is listed.
  readAll(result.value, new Set());
  return searchUnread(reads, given, result.value);
}

/** Whether `parsed` has every field of `given` in the same place. */
function hasAllFields(given: unknown, parsed: unknown): boolean {
  if (typeof given !== 'object' || given === parsed || given === null) return true;
  if (typeof parsed !== 'object' || parsed === null) return !isContainer(given);
  const result = toFields(parsed);
  if (Array.isArray(given)) return given.every((item, index) => hasAllFields(item, result[index]));
  return ArrayBuffer.isView(given) || keepsFields(toFields(given), result);
}

function keepsFields(given: Fields, result: Fields): boolean {
  for (const name in given) {
    const field = given[name];
    if (field !== undefined && !(Object.hasOwn(result, name) && hasAllFields(field, result[name])))
      return false;
  }
  return true;
}

function searchUnread(reads: Reads, value: unknown, parsed: unknown): FieldPath | undefined {
  if (!isContainer(value)) return undefined;
  const names = reads.get(value);
  // An object that the schema has neither opened nor rebuilt was accepted as a whole, and then left out or hidden.
  if (names === undefined && !isContainer(parsed)) return undefined;
  for (const name of listNames(value)) {
    const isUnread = typeof name === 'string' && !names?.has(name);
    const path = isUnread ? [] : searchUnread(reads, value[name], toFields(parsed)[name]);
    if (path !== undefined) return [name, ...path];
  }
  return undefined;
}

/** Lists the indexes of an array, or the fields of an object that would be stored. */
function listNames(container: Fields): FieldPath {
  if (Array.isArray(container)) return [...container.keys()];
  return Object.keys(container).filter((name) => container[name] !== undefined);
}

/** Returns a deep copy that adds to `reads` the name of each field that is read, tested or enumerated. */
function watch(original: unknown, reads: Reads): unknown {
  if (!isContainer(original)) return original;
  const entries = Object.entries(original).map(([name, value]) => [name, watch(value, reads)]);
  const copy = Array.isArray(original)
    ? entries.map(([, value]) => value)
    : Object.fromEntries(entries);
  const record = (name: PropertyKey) => {
    // Promises and type checks ask for `then` or `constructor`, which doesn't open the object.
    const isProbe = typeof name === 'symbol' || name === 'then' || name === 'constructor';
    if (isProbe && !Object.hasOwn(original, name)) return;
    reads.set(original, (reads.get(original) ?? new Set()).add(name));
  };
  const trap =
    <Result>(operate: (target: object, name: PropertyKey) => Result) =>
    (target: object, name: PropertyKey) => {
      record(name);
      return operate(target, name);
    };
  return new Proxy(copy, {
    get: trap(Reflect.get),
    has: trap(Reflect.has),
    deleteProperty: trap(Reflect.deleteProperty),
    getOwnPropertyDescriptor: trap(Reflect.getOwnPropertyDescriptor),
    ownKeys(target) {
      Object.keys(original).forEach(record);
      return Reflect.ownKeys(target);
    },
  });
}

function readAll(value: unknown, visited: Set<unknown>): void {
  if (typeof value !== 'object' || visited.has(value) || ArrayBuffer.isView(value)) return;
  visited.add(value);
  const isCollection = value instanceof Map || value instanceof Set;
  for (const child of isCollection ? value.values() : Object.values(toFields(value)))
    readAll(child, visited);
}
