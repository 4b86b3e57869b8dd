import type { TelemetryEvent } from '../core/telemetry-event.ts';
import { elapsed, type Instant } from '../core/time.ts';
import { type JobFilter, listJobs } from '../jobs/client/list.ts';
import type { JobRow } from '../jobs/job-row.ts';
import { formatAge } from '../operations/format.ts';
import { getLineName } from '../operations/jobs/phrases.ts';
import { describeState } from '../operations/jobs/state.ts';
import { formatText } from '../operations/text.ts';
import type { Backend } from '../ports/backend.ts';
import {
  defineAgeOptions,
  defineCommand,
  type OptionValues,
  parseAgeFilter,
  parseInteger,
} from './command.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';
import { formatTable } from './format.ts';
import { withReadProgress } from './read-progress.ts';

const statuses = ['queued', 'running', 'waiting', 'succeeded', 'failed', 'cancelled'] as const;

export const jobFilterOptions = {
  status: { type: 'string', value: 'STATUS', help: `one of ${statuses.join(', ')}` },
  group: { type: 'string', value: 'KEY', help: 'only jobs of this group' },
  code: { type: 'string', value: 'CODE', help: 'only jobs whose last failure has this code' },
  ...defineAgeOptions('last changed'),
} as const;

export const jobsList = defineCommand({
  arguments: { usage: 'NAME', help: "the name of the jobs' definition", min: 1, max: 1 },
  options: {
    ...jobFilterOptions,
    limit: { type: 'string', value: 'N', default: '100', help: 'stop after this many jobs' },
    ...deploymentOptions,
  },
  notes: `It reads an index until it has found enough jobs.
At --limit it has the newest jobs, except with the status queued, running or waiting.`,
  async run(shell, options, [name = '']) {
    const filter = parseJobFilter(options);
    const limit = parseInteger('--limit', options.limit);
    const deployment = await connect(shell, options);
    const jobs = await findJobs(deployment, name, filter, limit);
    deployment.printList(jobs.map(toJson), formatJobs(jobs, deployment.backend.clock.now()));
    return 'succeeded';
  },
});

/** An index selects by `status` and `group`. `matches` tests the rest on each job that it finds. */
interface ListFilter extends JobFilter {
  matches(job: JobRow, now: Instant): boolean;
}

export function parseJobFilter(options: OptionValues<typeof jobFilterOptions>): ListFilter {
  const { group, code } = options;
  const status = statuses.find((each) => each === options.status);
  if (status !== options.status)
    throw usageError(`--status must be one of ${statuses.join(', ')}, got "${options.status}"`);
  const matchesAge = parseAgeFilter(options);
  return {
    status,
    group,
    matches: (job, now) =>
      (code === undefined || code === job.failure?.code) && matchesAge(elapsed(job.changedAt, now)),
  };
}

/** Finds up to `limit` jobs with this name, sorted by their last change. */
export async function findJobs(
  deployment: Deployment,
  name: string,
  { matches, ...filter }: ListFilter,
  limit: number,
): Promise<readonly JobRow[]> {
  const { log } = deployment;
  const { store, clock } = withReadProgress(deployment);
  function observe(event: TelemetryEvent): void {
    if (event.kind === 'row-malformed')
      log(`the row ${event.key} is malformed: ${event.reason}. It is not listed`);
  }
  const groupName =
    filter.group === undefined ? undefined : await findGroupName({ store, clock }, name);
  const jobs: JobRow[] = [];
  for await (const job of listJobs({ store, clock, observe }, { name, groupName }, filter))
    if (matches(job, clock.now()) && jobs.push(job) > limit) break;
  if (jobs.length > limit)
    log(`stopped at ${limit}. Add a filter, or raise --limit to include the others`);
  return jobs.slice(0, limit).sort((a, b) => a.changedAt - b.changedAt);
}

/** A group can have another name than its job. The newest job's row tells it, so the command needs no config. */
async function findGroupName(ports: Pick<Backend, 'store' | 'clock'>, name: string) {
  const jobs = listJobs({ ...ports, observe() {} }, { name, groupName: undefined }, {});
  for await (const { group } of jobs) return group && getLineName(group);
  return undefined;
}

/** Leaves out every field that may contain personal data. */
function toJson(job: JobRow) {
  return {
    id: job.id,
    name: job.name,
    key: job.key,
    groupId: job.groupId,
    status: job.status,
    generation: job.generation,
    version: job.version,
    failures: job.failures,
    crashes: job.crashes,
    interruptions: job.interruptions,
    changedAt: job.changedAt,
    ...(job.status === 'waiting' && {
      reason: job.reason,
      wakeAt: job.wakeAt,
      waitsFor: job.waitsFor,
    }),
    failure: job.failure?.code,
  };
}

export function formatJobs(jobs: readonly JobRow[], now: Instant): readonly string[] {
  if (jobs.length === 0) return ['no jobs found'];
  return formatTable(
    jobs.map((job) => ({
      job: job.id,
      status: job.status,
      'last change': `${formatAge(elapsed(job.changedAt, now))} ago`,
      gen: job.generation,
      group: job.group && job.groupId,
      key: job.key,
      'what is happening': formatText(describeState(job, now).activity),
    })),
  );
}
