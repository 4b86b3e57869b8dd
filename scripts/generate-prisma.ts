// Generates the Prisma client of the tests into node_modules, where `@prisma/client` finds it.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';

const schema = 'test/postgres/support/schema.prisma';
const generatedCopy = 'node_modules/.prisma/client/schema.prisma';

/** Vitest calls this before the suites that use the client, and `npm run types` runs the file. */
export function setup(): void {
  if (existsSync(generatedCopy) && readWords(generatedCopy) === readWords(schema)) return;
  // Prisma downloads its engine for migrations unless this variable names a file. `generate` never runs that engine.
  const offline = { PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, CHECKPOINT_DISABLE: '1' };
  const command = ['scripts/run-large-tool.ts', 'prisma', 'generate', '--schema', schema];
  execFileSync(process.execPath, command, {
    env: { ...process.env, ...offline },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
}

/** Prisma formats its copy of the schema. */
function readWords(path: string): string {
  return readFileSync(path, 'utf8').replace(/\s+/g, '');
}

if (import.meta.main) setup();
