import { pathToFileURL } from 'node:url';
import { parseForeignJson, tryParseJson } from '../core/json.ts';
import { findConfigFile, loadConfig } from '../dev/load-config.ts';
import { createJobChecks } from '../operations/job-checks.ts';
import { defineCommand, dryRunOption, readTextOrFile, type Shell } from './command.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';
import { runJobAction } from './jobs-change.ts';

export const configOption = {
  type: 'string',
  value: 'FILE',
  help: 'the config that lists the job (default: lanekeeper.config.ts)',
} as const;

export const jobsSubmit = defineCommand({
  arguments: {
    usage: 'NAME KEY',
    help: "the job's name, and your own id for this job",
    min: 2,
    max: 2,
  },
  options: {
    input: {
      type: 'string',
      value: 'JSON',
      default: '{}',
      help: 'the input, or @FILE to read it from a file',
    },
    config: configOption,
    'dry-run': dryRunOption,
    ...deploymentOptions,
  },
  notes:
    'Submitting a key again with the same input changes nothing, so the command is safe to repeat.',
  async run(shell, options, [name = '', key = '']) {
    const input = parseInput(shell, options.input);
    const deployment = await addChecks(await connect(shell, options), options.config);
    return runJobAction(deployment, { kind: 'submit', name, key, input }, options['dry-run']);
  },
});

export function parseInput(shell: Shell, argument: string): unknown {
  const input = tryParseJson(readTextOrFile(shell, argument), parseForeignJson);
  if (input !== undefined) return input;
  throw usageError(
    `--input must be JSON in quotes, such as '{"id":"7"}', or @FILE for a file with JSON, got ${argument.slice(0, 80)}`,
  );
}

/** Loads the schemas of the project's jobs, and its database. Connect first, because the project's files may call `onAws` as they load. */
export async function addChecks(
  deployment: Deployment,
  configPath: string | undefined,
): Promise<Deployment> {
  const file = findConfigFile(configPath, deployment.cwd);
  const { jobs = [], postgres } = await loadConfig(pathToFileURL(file));
  const fromConfig = { checks: createJobChecks(jobs), database: postgres?.['~database'] };
  return { ...deployment, source: { ...deployment.source, ...fromConfig } };
}
