// Usage: record.ts FOLDER
// Runs the scenario of a new folder in test/frozen, and saves what it leaves behind in FOLDER/dump.

import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { PGlite } from '@electric-sql/pglite';
import { writeDump } from './dump.ts';

const [folder = '.'] = process.argv.slice(2);
const { runScenario } = await import(pathToFileURL(resolve(folder, 'scenario.ts')).href);
await using database = new PGlite();
writeDump(resolve(folder, 'dump'), await runScenario(database));
