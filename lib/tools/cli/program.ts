import { quoteForShell } from '../operations/format.ts';

/**
 * Returns the words with which every printed command begins. npm puts a project's programs only on the PATH of its own
 * children, so the bare name needs a global installation. `file` is the path by which this process was started.
 */
export function findProgram(env: NodeJS.ProcessEnv, file = ''): string {
  const { npm_lifecycle_event: script, npm_config_package: spec } = env;
  if (script === 'lanekeeper') return 'npm run lanekeeper --';
  // `init` runs like this, before there is a project.
  if (script === 'npx' && spec) return `npx --yes --package=${quoteForShell(spec)} lanekeeper`;
  const isInProject = env['npm_config_user_agent'] || file.includes('node_modules/.bin/');
  return isInProject ? 'npx --no-install lanekeeper' : 'lanekeeper';
}
