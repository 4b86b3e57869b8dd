import { readFileSync, statSync } from 'node:fs';
import { parseEnv } from 'node:util';

/** Returns the variables of a `.env` file, or none if it is missing. Python projects may have a folder of this name. */
export function readDotEnv(file: string): Readonly<Record<string, string | undefined>> {
  const exists = statSync(file, { throwIfNoEntry: false })?.isDirectory() === false;
  return exists ? parseEnv(readFileSync(file, 'utf8')) : {};
}
