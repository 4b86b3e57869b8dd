// Saves many schedules, and measures first a minute in which none is due, and then the minute in which all are due.

import { setImmediate } from 'node:timers/promises';
import { createJobs, days, minutes } from 'lanekeeper';
import { tables } from '../../lib/core/stored/names.ts';
import { createScheduleRowId, dynamicRowKey } from '../../lib/core/stored/schedule-keys.ts';
import type { Instant } from '../../lib/core/time.ts';
import { QueueMapping } from '../../lib/local/compute/queue-mapping.ts';
import type { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { schedulesMapping } from '../../lib/plan/built-ins.ts';
import { countSends, type Deployment, deploy, divide, subtract, type Usage } from '../usage.ts';
import { buildSchedule, defineReport, dueAt, type Overlap } from './report-job.ts';
import { SchedulesFunction } from './schedules-function.ts';

export interface Result {
  readonly size: number;
  readonly overlap: Overlap;
  /** What the function `schedules` and the timer use in a minute without due schedules. */
  readonly idleMinute: Usage;
  /** What the function `schedules` and its queue use for one run, including the submission of the run's job. */
  readonly run: Usage;
  /** What `jobs.submit` uses for the same job. */
  readonly submit: Usage;
  readonly cronEvaluations: number;
  /** Seconds from the scheduled time until each job was submitted. */
  readonly delays: readonly number[];
  readonly problems: readonly string[];
}

const maxMinutes = 30;

export async function runSameMinute(size: number, overlap: Overlap): Promise<Result> {
  const report = defineReport(overlap);
  await using local = deploy([report]);
  const lambda = new SchedulesFunction(local, [report]);
  const mapping = replaceFunctions(local, lambda);
  try {
    for (let number = 0; number < size; number++) {
      const { key } = await local.jobs.schedule(report, buildSchedule(number));
      await addEarlierRun(local, createScheduleRowId(report.name, key));
    }
    const idleMinute = await measureIdleMinute(local, lambda);

    // EventBridge doesn't say in which second a rule fires. This second is the worst, because the search for the due
    // schedules gets no head start.
    await advanceTo(local, dueAt);
    const before = local.readUsage();
    do {
      lambda.tick();
      await advanceTo(local, local.clock.now() + minutes(1));
    } while (listDelays(local).length < size && local.clock.now() < dueAt + minutes(maxMinutes));
    // Messages that were sent twice may still be in the queue.
    await advanceTo(local, local.clock.now() + minutes(5));
    const [after, delays] = [local.readUsage(), listDelays(local)];

    const jobs = createJobs(countSends(local.parts.backend, local.counters));
    await jobs.submit(report, { key: 'by-hand', input: buildSchedule(0).input });
    return {
      size,
      overlap,
      idleMinute,
      run: divide(subtract(after, before), size),
      submit: subtract(local.readUsage(), after),
      cronEvaluations: lambda.cronEvaluations / size,
      delays,
      problems: [...lambda.problems],
    };
  } finally {
    mapping.stop();
  }
}

/** Stops all of the app's functions, so that no submitted job runs, and connects our model to the queue. */
function replaceFunctions({ parts, faults }: Deployment, lambda: SchedulesFunction): QueueMapping {
  faults.outage('timer', days(1));
  parts.streamMapping.stop();
  parts.dueSchedulesMapping?.stop();
  for (const { mapping } of parts.queueWorkers.values()) mapping.stop();
  const planned = parts.topology.queues.find(({ kind }) => kind === 'schedules');
  if (planned === undefined) throw new Error('the app has no queue of due schedules');
  const { batchSize } = schedulesMapping;
  return new QueueMapping({ ...parts, queue: parts.sqs.open(planned), lambda, batchSize });
}

/** A first run would be too cheap, because `overlap: 'skip'` would have no earlier job to read. */
async function addEarlierRun({ parts }: Deployment, rowId: string): Promise<void> {
  const set = { lastRunTime: dueAt - days(1), handledUntil: dueAt - days(1) };
  await parts.store.commit([
    { table: tables.jobs, key: dynamicRowKey(rowId), when: [], kind: 'update', set },
  ]);
}

async function measureIdleMinute(local: Deployment, lambda: SchedulesFunction): Promise<Usage> {
  async function passMinute(): Promise<Usage> {
    const before = local.readUsage();
    lambda.tick();
    const timer = local.parts.timer.invoke({});
    await advanceTo(local, local.clock.now() + minutes(1));
    await timer;
    return subtract(local.readUsage(), before);
  }
  await advanceTo(local, dueAt - minutes(10));
  // The first minute has the cold start, and the timer writes the job's name rows in it.
  await passMinute();
  return passMinute();
}

/** This is faster than `local.clock.advance`, which looks for open files and sockets before each step. */
async function advanceTo({ parts }: Deployment, time: number): Promise<void> {
  do await setImmediate();
  while ((parts.clock as VirtualClock).step(time as Instant));
}

function listDelays({ parts }: Deployment): readonly number[] {
  const jobs = parts.store.rawRows(tables.jobs).filter(({ sk }) => sk === 'job');
  return jobs.map(({ submittedAt }) => (Number(submittedAt) - dueAt) / 1_000);
}
