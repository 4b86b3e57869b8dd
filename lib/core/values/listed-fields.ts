/*
 * The compiler's half of unlisted-fields.ts. TypeScript's own check for excess properties covers only the fields that
 * are written out in an object literal, so it accepts `input: body` and `input: { ...body }`. These types also refuse
 * those, if the body's type has a field that the schema doesn't list. They look only at the top level of a value.
 */

/**
 * Checks that the field `Field` of an argument has only the fields of `Listed`. Intersect it with the argument's type.
 * It is `unknown`, or else a message to which no argument is assignable, so that the compiler shows it in its error.
 *
 * The compiler infers `Given` from the argument through the first branch, which applies only to `any`. `Given` may also
 * be a list of such arguments.
 */
export type OnlyListed<Given, Field extends string, Listed> = 0 extends 1 & Given
  ? Given
  : NoInfer<
      RefuseUnlisted<GetField<Given extends readonly (infer Item)[] ? Item : Given, Field>, Listed>
    >;

/** The type of a field, in each member of a union that has it. */
type GetField<Given, Field> = Given extends unknown ? Given[keyof Given & Field] : never;

/**
 * Is `Accepted` if `Value` has only the fields of `Listed`, and otherwise a message.
 *
 * The first test lets a generic helper pass on a value that has the very type `Listed`. The compiler would put off a
 * test of the bare generic types, but not one of objects that contain them.
 */
export type RefuseUnlisted<Value, Listed, Accepted = unknown> = { keys: keyof Value } extends {
  keys: keyof Listed;
}
  ? { value: Listed } extends { value: Value }
    ? Accepted
    : RefuseKnown<UnlistedField<Value, Listed>, Accepted>
  : RefuseKnown<UnlistedField<Value, Listed>, Accepted>;

/** Is `Accepted` if there is no `Name`, and otherwise a message for each name. */
type RefuseKnown<Name extends string, Accepted> = [Name] extends [never]
  ? Accepted
  : `${Name} is not in the schema: leave it out, or add it to the schema if it is meant to be stored`;

/**
 * The names of the fields that `Value` has, but that the schema with the input type `Listed` doesn't list. A name such
 * as `__brand` usually exists only in the type, so we leave it to the check at run time.
 */
export type UnlistedField<Value, Listed> = Exclude<
  GivenField<Value>,
  ListedField<Listed> | `${ListedField<Listed> & number}` | `__${string}`
> &
  string;

/**
 * The names of the fields that a value is known to have. This can't be a plain `keyof Row`, which would also return
 * two kinds of keys that don't stand for a known field, and would therefore refuse correct writes:
 *
 * - The key `string` of an index signature. For example, `{ [name]: 1 }` has one if `name` is any string.
 * - A key whose value can only be `undefined`. In the list `[{ a: 1 }, { b: 1 }]`, the compiler adds `b?: undefined` to
 *   the type of the first object, although that object has no `b`.
 */
type GivenField<Row> = Row extends readonly unknown[] | string | number | boolean
  ? never
  : Row extends unknown
    ? keyof {
        [Field in keyof Row as string extends Field
          ? never
          : [Row[Field]] extends [undefined]
            ? never
            : Field]: true;
      }
    : never;

/**
 * The names of the fields that a schema lists, given the schema's input type. In a union, a field counts as listed if
 * any member has it. The result is `string`, which allows every name, if the schema is loose or its input is `unknown`.
 */
type ListedField<Stored> = unknown extends Stored
  ? string
  : Stored extends unknown
    ? keyof Stored
    : never;
