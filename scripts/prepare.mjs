/**
 * The `prepare` script, which builds the package when it is installed from git or from a clone's folder.
 *
 * For an install from git, npm runs this script twice in a temporary clone:
 * 1. npm runs `npm install` in the clone to get our development dependencies. The clone itself is npm's project.
 * 2. npm runs the script again before it packs the clone. Now npm's project is the user's, so we build.
 *
 * Whenever this repository is npm's project, there is nothing to do, because `npm ci` needs no build and `npm pack` has
 * already built in `prepack`. If we can't tell, we build.
 *
 * This file is JavaScript because it also runs inside `node_modules`, where Node.js refuses to strip types.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';

// npm also runs this script for a link to an installed copy, such as `file:../node_modules/lanekeeper`, which is built.
const isClone = existsSync('scripts/choose.ts');
if (isClone && !isNpmProject()) process.exitCode = build();

/** @returns {boolean} */
function isNpmProject() {
  const { npm_config_local_prefix: project = '', npm_config_global: global } = process.env;
  return global !== 'true' && existsSync(project) && realpathSync(project) === realpathSync('.');
}

/** @returns {number} the exit code */
function build() {
  if (!existsSync('node_modules/typescript')) {
    console.error(
      `lanekeeper can't be built, because its development dependencies are not installed in ${process.cwd()}.
npm leaves them out when it installs globally or from a folder. Run "npm pack GIT_URL", or "npm ci && npm pack" in a clone, and install the tarball that it writes.`,
    );
    return 1;
  }
  const { status } = spawnSync(process.execPath, ['scripts/choose.ts', 'build'], {
    stdio: 'inherit',
  });
  return status ?? 1;
}
