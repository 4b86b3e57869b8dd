// The commands `lanekeeper schedules list`, `schedules show` and `schedules remove`.

import { formatIsoTime, type Instant } from '../../core/time.ts';
import { formatCommand } from '../operations/action.ts';
import {
  removeOneSchedule,
  removeSchedules,
  scheduleData,
  scheduleList,
  scheduleView,
} from '../operations/declarations/schedules.ts';
import { checkSelection } from '../operations/dynamic-schedules/remove.ts';
import { formatDistance } from '../operations/format.ts';
import { type OpenLoss, reportLostRuns, type ScheduleView } from '../operations/schedules.ts';
import type { Source } from '../operations/source.ts';
import { formatText, say } from '../operations/text.ts';
import { parseInteger } from './command.ts';
import { riskyActionOptions } from './confirm.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import {
  formatFields,
  formatTable,
  formatTimeAndDistance,
  joinParagraphs,
  quoteBody,
} from './format.ts';
import { formatHints, type Hint } from './hints.ts';
import { createCall, defineOperationCommand, readList } from './operation-command.ts';
import { runAction } from './run-action.ts';

export const schedulesList = defineOperationCommand({
  operations: [scheduleList] as const,
  arguments: { usage: '[NAME]', help: 'only the schedules of this job', min: 0, max: 1 },
  options: {
    limit: { type: 'string', value: 'N', default: '100', help: 'stop after this many schedules' },
    ...deploymentOptions,
  },
  notes: `The static schedules come first. The dynamic schedules of each job follow in the
order in which they were last saved, even if that job is no longer deployed. A
schedule that was saved a moment ago can be missing from the list.`,
  examples: ['export', '--tenant shop-7', 'export --problem lost'] as const,
  async run(shell, { options, toRequest }) {
    const limit = parseInteger('--limit', options.limit);
    const filters = toRequest(scheduleList);
    const deployment = await connect(shell, options);
    const { source, printList, columns } = deployment;
    const found = await readList(deployment, scheduleList, filters, limit);
    // A schedule that is saved while we read moves to a later page, so we may have found it twice.
    const schedules = [...new Map(found.map((each) => [each.id, each])).values()];
    const now = source.backend.clock.now();
    const rows = schedules.map((schedule) => formatRow(schedule, now));
    const lines = rows.length > 0 ? formatTable(rows, columns) : ['no schedules found'];
    printList(schedules.map(toJson), lines);
    shell.logHints(suggestFromList(source, schedules));
    return 'succeeded';
  },
});

export const schedulesShow = defineOperationCommand({
  operations: [scheduleView, scheduleData] as const,
  arguments: {
    usage: 'NAME KEY',
    help: "the job's name, and a dynamic schedule's key or a static schedule's name",
    min: 2,
    max: 2,
  },
  options: {
    data: { type: 'boolean', default: false, help: "also show a dynamic schedule's input" },
    ...deploymentOptions,
  },
  notes: `The command shows the schedule's next run, its last job, and the runs that it
has lost in the last 4 days. The input may be personal, so it needs --data.`,
  examples: ['export shop-7', 'export shop-7 --data'] as const,
  async run(shell, { options, toRequest }) {
    const request = toRequest(scheduleView);
    const deployment = await connect(shell, options);
    const { source } = deployment;
    const schedule = await scheduleView.read(source, request, createCall(shell));
    const showsInput = options.data && schedule.type === 'dynamic';
    const data = showsInput && (await scheduleData.read(source, request, createCall(shell)));
    const input = data ? ['input:', ...quoteBody(JSON.stringify(data.input, undefined, 2))] : [];
    deployment.printResult(
      { ...toJson(schedule), ...data },
      formatSchedule(deployment, schedule, input),
    );
    return 'succeeded';
  },
});

export const schedulesRemove = defineOperationCommand({
  operations: [removeOneSchedule, removeSchedules] as const,
  arguments: {
    usage: 'NAME [KEY]',
    help: "the job's name, and the schedule's key unless you pass --tenant or --all",
    min: 1,
    max: 2,
  },
  options: riskyActionOptions,
  notes: `The command removes dynamic schedules, even if their job is no longer deployed.
You can't undo that, so it shows what it will do, and asks first. Jobs that a
schedule has already submitted continue.

A schedule that your code saves again while the command waits for your answer is
left alone, and the exit code is then 1.`,
  examples: ['export shop-7', 'export --tenant shop-7', 'export --all'] as const,
  async run(shell, { options, args, toRequest }) {
    if (args.length === 2) {
      const request = toRequest(removeOneSchedule);
      const settings = { ...options, subject: { name: request.name, key: request.key } };
      return runAction(await connect(shell, options), removeOneSchedule, request, settings);
    }
    const request = toRequest(removeSchedules);
    checkSelection(request);
    const { name, tenant } = request;
    const settings = { ...options, subject: tenant === undefined ? { name } : { name, tenant } };
    return runAction(await connect(shell, options), removeSchedules, request, settings);
  },
});

/** What we show instead of the next run in the states that have none. */
const reasonsForNoRun: Readonly<Partial<Record<ScheduleView['state'], string>>> = {
  'not-deployed': 'not deployed',
  'tenant-closed': 'tenant closed',
};

function formatRow(schedule: ScheduleView, now: Instant) {
  const { job, key, type, tenant, cron, timeZone, nextRunTime, state, lastJob, lost } = schedule;
  const problems = [state === 'overdue' && 'overdue', lost && 'lost runs'];
  return {
    job,
    key,
    type,
    tenant,
    cron: `${cron} (${timeZone})`,
    'next run': reasonsForNoRun[state] ?? formatDistance(nextRunTime, now),
    'last job': lastJob && (lastJob.status ?? 'expired'),
    problem: problems.filter(Boolean).join(', '),
  };
}

/** The names match those of `jobs.getSchedule`, and `name` is the job's name, as in the JSON of all other commands. */
function toJson(schedule: ScheduleView) {
  const { job: name, key, type, tenant, cron, timeZone, state, skippedRuns } = schedule;
  const nextRunAt = state === 'tenant-closed' ? undefined : schedule.nextRunTime;
  const runs = { nextRunAt, lastJobKey: schedule.lastJob?.key, skippedRuns };
  const lostRuns = listLosses(schedule).map(({ first, last, reason, key: firstJobKey }) => {
    return { first, last, reason, firstJobKey };
  });
  return { name, key, type, tenant, cron, timeZone, state, ...runs, lostRuns };
}

const listLosses = ({ lost, laterLost }: ScheduleView): readonly OpenLoss[] =>
  lost ? [lost, ...laterLost] : [];

function suggestFromList(source: Source, schedules: readonly ScheduleView[]): readonly Hint[] {
  const stranded = schedules.find(({ state }) => state === 'not-deployed');
  const lossy = schedules.find(({ lost }) => lost !== undefined);
  const hints = stranded ? [suggestRemoval(source, stranded)] : [];
  if (lossy === undefined) return hints;
  const command = formatCommand(source, 'schedules show', [lossy.job, lossy.key]);
  return [...hints, { text: 'To see which runs a schedule has lost:', command }];
}

function suggestRemoval(source: Source, { job }: ScheduleView): Hint {
  return {
    text: `Nothing runs the dynamic schedules of ${job} until you deploy that job with "dynamicSchedules". If they are no longer needed, remove them permanently:`,
    command: formatCommand(source, 'schedules remove', [job], { all: true }),
  };
}

function formatSchedule(
  { source, columns }: Deployment,
  schedule: ScheduleView,
  input: readonly string[],
): readonly string[] {
  const { job, key, type, tenant, cron, timeZone, state, lastJob, lastRunTime } = schedule;
  const now = source.backend.clock.now();
  const skipping = schedule.isSkipping && ', so the schedule skips its runs';
  const fields = {
    job,
    key,
    type,
    tenant,
    cron: `${cron} (${timeZone})`,
    state,
    'next run':
      state in reasonsForNoRun ? undefined : formatTimeAndDistance(schedule.nextRunTime, now),
    'last run': lastRunTime && formatTimeAndDistance(lastRunTime, now),
    'its job': lastJob && say`${lastJob.status ?? 'expired'}${skipping}`,
    'skipped runs': schedule.skippedRuns,
  };
  const losses = listLosses(schedule).map((loss) => ({
    'first lost run': formatIsoTime(loss.first),
    'last lost run': formatIsoTime(loss.last),
    reason: loss.reason,
  }));
  return joinParagraphs([
    formatFields(Object.entries(fields), columns),
    formatTable(losses, columns),
    input,
    formatHints(suggestFromSchedule(source, schedule), columns),
  ]);
}

function suggestFromSchedule(source: Source, schedule: ScheduleView): readonly Hint[] {
  const { job, state, lastJob } = schedule;
  if (state === 'not-deployed') return [suggestRemoval(source, schedule)];
  const hints: Hint[] = reportLostRuns(source, schedule).map(({ detail, command }) => {
    return { text: formatText(detail), command };
  });
  if (state === 'overdue') {
    const text = 'To check the function that starts scheduled jobs:';
    hints.push({ text, command: formatCommand(source, 'doctor') });
  }
  if (lastJob?.status !== undefined) {
    const command = formatCommand(source, 'jobs show', [job, lastJob.key]);
    hints.push({ text: 'To see the last job:', command });
  }
  return hints;
}
