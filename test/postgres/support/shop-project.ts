import { execFile } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv, promisify } from 'node:util';
import { postgresSchema } from '../../../lib/postgres/index.ts';
import { compileCacheEnv, spawnCli } from '../../support/cli.ts';
import { createFolder } from '../../tools/dev/project.ts';
import { createDatabase } from './database.ts';
import { prismaTables } from './prisma.ts';

/** Copies test/postgres/shop for the current test, because commands write beside its config. */
export function copyShop(): string {
  const cwd = createFolder();
  cpSync('test/postgres/shop', cwd, { recursive: true });
  return cwd;
}

/** Gives the shop a database of its own. Each command is a process, so it ends only if it leaves the open pool behind. */
export async function createShop(sql = postgresSchema + prismaTables) {
  const database = await createDatabase(sql);
  const cwd = copyShop();
  const env = { DATABASE_URL: database.url };
  // Commands get the URL only from this file. A test that passes another one shows that the shell wins.
  writeFileSync(join(cwd, '.env'), `DATABASE_URL=${database.url}`);
  return {
    ...database,
    cwd,
    start: (args: readonly string[], variables = {}) => spawnCli(args, { cwd, env: variables }),
    readDevVariables: () => parseEnv(readFileSync(join(cwd, '.lanekeeper/dev.env'), 'utf8')),
    /** Runs the shop's API against the `lanekeeper dev` of its folder. */
    placeOrder: (...args: readonly string[]) =>
      promisify(execFile)(
        process.execPath,
        [
          '--conditions=lanekeeper-source',
          '--env-file=.lanekeeper/dev.env',
          'place-order.ts',
          ...args,
        ],
        { cwd, env: { ...compileCacheEnv, ...env } },
      ),
  };
}
