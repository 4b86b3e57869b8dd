import type { Fields } from '../values/fields.ts';

/** The fields in which an error keeps the errors that led to it. */
const causeFields: readonly string[] = [
  'cause',
  'errors', // AggregateError
  'suppressed', // SuppressedError, which `using` throws
  'error', // SuppressedError
  'detail', // Stripe
  'original', // Sequelize
  'driverError', // TypeORM
  'nativeError', // Objection
  'originalError', // Slonik, mssql and GraphQL
  'sourceError', // Neon
  'meta', // Prisma
  'driverAdapterError', // Prisma, inside `meta`
];

/** An `AggregateError` may hold thousands of errors. */
const maxErrors = 20;

/** Returns the error itself, then its causes, then theirs, and so on. Each is listed once, even in a cycle. */
export function listErrors(error: unknown): readonly Fields[] {
  const found = new Set([error].filter(isObject));
  // This loop also visits the errors that it adds.
  for (const fields of found)
    for (const cause of causeFields.flatMap((name) => fields[name]))
      if (isObject(cause) && found.size < maxErrors) found.add(cause);
  return [...found];
}

const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null;
