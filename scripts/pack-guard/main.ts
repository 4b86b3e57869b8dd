/**
 * Usage: main.ts on|off
 *
 * The pack guard makes npm fail instead of packing a package that has not been built. `npm run build` turns the guard on
 * before it deletes dist/, and turns it off as its last step. In a new clone, the guard is on.
 *
 * To install from git, npm clones the repository and packs the clone. With `ignore-scripts`, npm 11 runs none of our
 * code before that, so it would install a package without dist/ and report success. The guard therefore needs no code:
 * 1. package.json lists this folder under `files`, so npm looks into it and reads each `.npmignore` that it finds.
 * 2. `unbuilt/.npmignore` is a folder, so reading it fails with EISDIR, and npm gives up.
 * 3. After a build, another `.npmignore` excludes everything in this folder, so npm never gets as far as `unbuilt/`.
 *
 * A broken symbolic link would give a clearer error, but npm drops links when it downloads a repository from GitHub.
 */
import { rmSync, writeFileSync } from 'node:fs';

const ignoreFile: URL = new URL('.npmignore', import.meta.url);

if (process.argv[2] === 'off') writeFileSync(ignoreFile, '*\n');
else rmSync(ignoreFile, { force: true });
