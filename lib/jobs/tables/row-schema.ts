// Looks up the attributes that a table's schema lists, for the checks of a write that has only a part of the row.

import {
  type AnySchema,
  anything,
  describeSchema,
  getFieldSchema,
  type ObjectShape,
} from '../../core/values/schema-shape.ts';

export interface RowSchema {
  /** The kinds of row. There are several if the schema is a union. */
  readonly objects: readonly ObjectShape[];
  /** Whether the user's code gets the whole row before the objects do, as with `z.preprocess`. */
  readonly isPreprocessed: boolean;
  /** Whether the user's code gets the whole row at any point, and could therefore fill in any attribute. */
  readonly isTransformed: boolean;
}

/** Returns `undefined` if we can't see the schema's attributes, for example because its library is unknown. */
export function describeRows(schema: AnySchema): RowSchema | undefined {
  const shape = describeSchema(schema);
  if (shape.kind === 'object')
    return { objects: [shape], isPreprocessed: false, isTransformed: false };
  if (shape.kind === 'union' || shape.kind === 'intersection')
    return combine(shape.kind, shape.members);
  if (shape.kind !== 'wrapper') return undefined;
  const inner = describeRows(shape.inner);
  if (inner === undefined || shape.transforms === undefined) return inner;
  const isPreprocessed = inner.isPreprocessed || shape.transforms === 'before';
  return { ...inner, isPreprocessed, isTransformed: true };
}

/** Returns the attribute's schema in each kind of row that lists it. */
export function listAttributeSchemas({ objects }: RowSchema, name: string): readonly AnySchema[] {
  return objects.flatMap((object) => getFieldSchema(object, name) ?? []);
}

function combine(
  kind: 'union' | 'intersection',
  members: readonly AnySchema[],
): RowSchema | undefined {
  const parts = members.map(describeRows);
  if (!parts.every((part) => part !== undefined)) return undefined;
  const lists = parts.map(({ objects }) => objects);
  return {
    objects: kind === 'union' ? lists.flat() : lists.reduce(intersect),
    isPreprocessed: parts.some(({ isPreprocessed }) => isPreprocessed),
    isTransformed: parts.some(({ isTransformed }) => isTransformed),
  };
}

function intersect(
  first: readonly ObjectShape[],
  second: readonly ObjectShape[],
): readonly ObjectShape[] {
  return first.flatMap((left) =>
    second.map((right) => {
      // If both halves list an attribute, neither of its schemas alone says which fields it may have.
      const shared = Object.keys(left.fields).filter((name) => Object.hasOwn(right.fields, name));
      const unchecked = Object.fromEntries(shared.map((name) => [name, anything]));
      const fields = { ...left.fields, ...right.fields, ...unchecked };
      return { kind: 'object', fields, rest: left.rest ?? right.rest };
    }),
  );
}
