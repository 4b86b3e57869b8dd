// How a command selects jobs: by `NAME KEY`, by an id, or by `NAME` and filters.

import { type JobFilters, statusFilters } from '../../operations/jobs/actions/select.ts';
import { checkJobName } from '../../operations/jobs/find-job.ts';
import { isJobId } from '../../operations/jobs/rows.ts';
import type { Source } from '../../operations/source.ts';
import { type Arguments, defineSinceOption, type OptionValues, parseTime } from '../command.ts';
import { usageError } from '../errors.ts';

export { checkJobName, findJob, hasJobs } from '../../operations/jobs/find-job.ts';

export const jobArguments: Arguments = {
  usage: 'NAME KEY',
  help: "the job's name and its key. Its id works in place of both",
  min: 1,
  max: 2,
};

export const namesOneJob = ([name = '', key]: readonly string[]): boolean =>
  key !== undefined || isJobId(name);

export const filterOptions = {
  status: { type: 'string', value: 'STATUS', help: `one of ${statusFilters.join(', ')}` },
  error: {
    type: 'string',
    value: 'ERROR',
    help: 'only the error with this id, such as TypeError.56f223, or all errors with this name, such as TypeError',
  },
  since: defineSinceOption('failed or last changed'),
  group: { type: 'string', value: 'KEY', help: 'only jobs of this group' },
} as const;

export async function parseFilters(
  source: Source,
  name: string,
  { error, group, ...options }: OptionValues<typeof filterOptions>,
): Promise<JobFilters> {
  const status = statusFilters.find((each) => each === options.status);
  if (status !== options.status)
    throw usageError(`--status must be ${filterOptions.status.help}, got "${options.status}"`);
  const since = parseTime('--since', options.since, source.backend.clock.now());
  await checkJobName(source, name);
  return { name, status, error, since, group };
}
