import { pathToFileURL } from 'node:url';
import { permanent } from '../core/failure.ts';
import type { JobId } from '../core/ids.ts';
import { tryParseJson } from '../core/json.ts';
import { findConfigFile, loadConfig } from '../dev/load-config.ts';
import { createJobs } from '../jobs/client.ts';
import type { Job } from '../jobs/define-job.ts';
import { previewSubmission } from '../jobs/submit.ts';
import { defineCommand, dryRunOption, readTextOrFile, type Shell } from './command.ts';
import { connect, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';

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
    const request = { key, input };
    const { backend, printResult } = await connect(shell, options);
    const definition = await loadJob(shell, name, options.config);
    if (options['dry-run']) {
      const { id, groupId, kind } = await previewSubmission(backend, definition, request);
      const effect =
        kind === 'created' ? `submit ${id} in group ${groupId}` : `change nothing: ${id} exists`;
      printResult({ id, groupId, would: kind }, [`would ${effect}`]);
      return 'succeeded';
    }
    const { id, groupId, status, created } = await createJobs(backend).submit(definition, request);
    const kind = created ? 'created' : 'existing';
    const effect = created ? 'submitted' : `already submitted, with the status ${status}`;
    printResult({ id, groupId, kind, status }, [`${id}: ${effect}`]);
    return 'succeeded';
  },
});

export function parseInput(shell: Shell, argument: string): unknown {
  const input = tryParseJson(readTextOrFile(shell, argument));
  if (input !== undefined) return input;
  throw usageError(
    `--input must be JSON in quotes, such as '{"id":"7"}', or @FILE for a file with JSON, got ${argument.slice(0, 80)}`,
  );
}

/** Finds a job in the project's config. Connect first, because the project's files may call `onAws` as they load. */
export async function loadJob(
  shell: Shell,
  name: string,
  configPath: string | undefined,
): Promise<Job> {
  const file = findConfigFile(configPath, shell.cwd);
  const { jobs = [] } = await loadConfig(pathToFileURL(file));
  const job = jobs.find((candidate) => candidate.name === name);
  if (job !== undefined) return job;
  throw permanent(
    'job-unknown',
    `${file} has no job "${name}". Add it to "jobs" there, or pass another --config`,
  );
}

export const getJobName = (id: JobId): string => id.slice(0, id.lastIndexOf('-'));
