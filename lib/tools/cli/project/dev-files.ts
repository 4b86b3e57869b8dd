// The files through which `lanekeeper dev` tells other processes, and its own next start, about itself.
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';

const folder = '.lanekeeper';
export const envFile = join(folder, 'dev.env');
const serverFile = join(folder, 'dev.json');

interface SavedServer {
  /** The console's address, which has the port and the token. */
  readonly url: string;
  /** Absent once `dev` has stopped. */
  readonly pid?: number;
}

export function saveVariables(cwd: string, variables: Readonly<Record<string, string>>): void {
  const lines = Object.entries(variables).map(([name, value]) => `${name}='${value}'\n`);
  writePrivateFile(cwd, envFile, lines.join(''));
}

export function saveServer(cwd: string, server: SavedServer): void {
  writePrivateFile(cwd, serverFile, JSON.stringify(server));
}

/** Replaces the file in one step, so that nobody reads half of it, and so that it never keeps a wider mode. */
function writePrivateFile(cwd: string, file: string, text: string): void {
  mkdirSync(join(cwd, folder), { recursive: true });
  writeFileSync(join(cwd, folder, '.gitignore'), '*\n');
  const draft = join(cwd, `${file}.${process.pid}`);
  writeFileSync(draft, text, { mode: 0o600 });
  renameSync(draft, join(cwd, file));
}

/** Returns the port and the token of the last start in this folder. */
export function readLastServer(cwd: string): { port: number; token: string } | undefined {
  try {
    const { port, pathname } = new URL(readServer(cwd).url);
    const [, token] = /^\/([\w-]{22})\/$/.exec(pathname) ?? [];
    return token === undefined ? undefined : { port: Number(port), token };
  } catch {
    return undefined;
  }
}

/** Returns the console's address and the variables of the `lanekeeper dev` that is running in this folder, if any. */
export function findRunningDev(
  cwd: string,
): (Required<SavedServer> & { variables: object }) | undefined {
  try {
    const { url, pid } = readServer(cwd);
    if (pid === undefined) return undefined;
    // Signal 0 only checks that the process exists. One that was killed has left its id behind.
    process.kill(pid, 0);
    return { url, pid, variables: parseEnv(readFileSync(join(cwd, envFile), 'utf8')) };
  } catch {
    return undefined;
  }
}

function readServer(cwd: string): SavedServer {
  return JSON.parse(readFileSync(join(cwd, serverFile), 'utf8'));
}
