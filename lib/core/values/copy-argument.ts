import { fromDate, toDate } from '../time.ts';
import { isSet } from './dynamodb-json.ts';
import { isBytes } from './json.ts';
import { isSchema } from './schema.ts';
import { isPlainData } from './values.ts';

/**
 * Copies requests or writes that are sent later, such as those of a step. By then the code may have reused its objects.
 *
 * The table or job that a write names is kept as it is.
 */
export function copyArgument<Argument>(argument: Argument): Argument {
  try {
    return copy(argument) as Argument;
  } catch {
    // For example, an input contains itself. The later check names the mistake.
    return argument;
  }
}

function copy(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copy);
  if (isSet(value)) return new Set([...value].map(copy));
  // The `slice` of a `Buffer` would share its memory.
  if (isBytes(value)) return Uint8Array.prototype.slice.call(value);
  const time = fromDate(value);
  if (time !== undefined) return toDate(time);
  if (typeof value !== 'object' || value === null || !isPlainData(value)) return value;
  if (isTableOrJob(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([field, each]) => [field, copy(each)]));
}

/** The user's data may have a `kind` too, but only a table or a job has a schema. */
function isTableOrJob(value: { readonly item?: unknown; readonly input?: unknown }): boolean {
  return isSchema(value.item) || isSchema(value.input);
}
