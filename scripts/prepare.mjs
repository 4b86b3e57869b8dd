/**
 * The `prepare` script, which builds the package when another project installs it from git or from a folder.
 *
 * For an install from git, npm runs this script twice in a temporary clone:
 * 1. npm runs `npm install` in the clone to get our development dependencies. The clone itself is npm's project.
 * 2. npm runs the script again before it packs the clone. Now npm's project is the user's, so we build.
 *
 * Whenever this repository is npm's project, there is nothing to do. `npm ci` needs no build, and `npm pack` has already
 * built in `prepack`, which is also the script on which pnpm and Yarn rely. If we can't tell, we build.
 *
 * This file is JavaScript because `npm ci --omit=dev` runs it without our own Node, and Node 20 can't run TypeScript.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';

if (!isThisRepository(process.env['npm_config_local_prefix'])) {
  const build = spawnSync(process.execPath, ['scripts/choose.ts', 'build'], { stdio: 'inherit' });
  process.exitCode = build.status ?? 1;
}

/**
 * @param {string | undefined} folder
 * @returns {boolean}
 */
function isThisRepository(folder) {
  return folder !== undefined && existsSync(folder) && realpathSync(folder) === realpathSync('.');
}
