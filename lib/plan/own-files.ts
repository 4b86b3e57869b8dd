import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';

/**
 * Returns the absolute path of a module in `lib/`. It ends in `.ts` in this repository, and in `.js` in the package.
 */
export function getOwnFile(path: string): string {
  const extension = import.meta.url.slice(-3);
  return fileURLToPath(new URL(`../${path}${extension}`, import.meta.url));
}

export function getBuiltInEntry(name: string): string {
  return getOwnFile(`aws/functions/${name}`);
}

/** Lists the optional SDK clients that work on a deployment, and that the project has not installed. */
export function listMissingClients(): readonly string[] {
  return ['cloudformation', 'cloudwatch', 'eventbridge', 'lambda', 'sns']
    .map((service) => `@aws-sdk/client-${service}`)
    .filter((name) => !isInstalled(name));
}

/** Whether lanekeeper, or the file `from`, finds one of the optional peer dependencies. */
export function isInstalled(name: string, from = import.meta.url): boolean {
  try {
    return createRequire(from).resolve(name) !== '';
  } catch {
    return false;
  }
}
