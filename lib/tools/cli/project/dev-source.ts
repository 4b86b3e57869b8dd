import { DevConnection } from '../../../aws/dev-client/connection.ts';
import { createDevQueueAdmin } from '../../../aws/dev-client/ports.ts';
import { onAws } from '../../../aws/on-aws.ts';
import { environmentVariables } from '../../../core/resources/environment.ts';
import type { Source } from '../../operations/source.ts';
import type { Shell } from '../command.ts';
import { findRunningDev } from './dev-files.ts';

type DeploymentOptions = Partial<Record<'stack' | 'endpoint' | 'region', string | undefined>>;

/**
 * Decides whether a command is meant for `lanekeeper dev`. The command's options decide first, and then four of the
 * LANEKEEPER_* variables. If neither is set, this copies the variables of a `dev` that runs in this folder into `env`.
 *
 * @returns the URL of `dev`, if the command should use the in-memory tables and queues that `dev` serves
 */
export function selectDev({ env, cwd }: Shell, options: DeploymentOptions): string | undefined {
  const { dev, tables, bucket, targets } = environmentVariables;
  if (overrulesDev(options)) return undefined;
  if (![dev, tables, bucket, targets].some((name) => env[name]))
    Object.assign(env, findRunningDev(cwd)?.variables);
  return env[dev] || undefined;
}

/** Each of these options selects a deployment, even if `dev` runs or the shell has its variables. */
export function overrulesDev({ stack, endpoint, region }: DeploymentOptions): boolean {
  return (stack ?? endpoint ?? region) !== undefined;
}

/** @throws Failure `setting-malformed`, `dev-unreachable` or `dev-refused` */
export async function connectToDev({ program }: Shell, url: string): Promise<Source> {
  const backend = onAws({ observe: () => {} });
  const dev = new DevConnection(url);
  const project = await dev.call<Pick<Source, 'name' | 'catalog'>>('dev/describeProject');
  const queues = createDevQueueAdmin(dev);
  return { ...project, kind: 'dev', backend, queues, program, commandOptions: [] };
}
