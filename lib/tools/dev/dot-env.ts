import { readFileSync, statSync } from 'node:fs';
import { parseEnv } from 'node:util';

/** Returns the variables of a `.env` file, or none if it is missing. Python projects may have a folder of this name. */
export function readDotEnv(file: string): Readonly<Record<string, string | undefined>> {
  const exists = statSync(file, { throwIfNoEntry: false })?.isDirectory() === false;
  // `trimStart` also removes a byte order mark, which would become part of the first name.
  const variables = exists ? parseEnv(readFileSync(file, 'utf8').trimStart()) : {};
  // A line that begins with `=`, as in a merge conflict, gives an empty name. That would crash the worker's process.
  return Object.fromEntries(Object.entries(variables).filter(([name]) => name !== ''));
}
