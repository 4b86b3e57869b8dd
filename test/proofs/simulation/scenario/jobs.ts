import * as v from 'valibot';
import type { JobAnswer } from '../../../../lib/batch/answers.ts';
import { assertNever } from '../../../../lib/core/assert-never.ts';
import { jobRowKey } from '../../../../lib/core/stored/job-keys.ts';
import {
  type Attempt,
  days,
  declareJob,
  defineJob,
  type Job,
  type JobSettings,
  minutes,
  permanent,
  seconds,
} from '../../../../lib/index.ts';
import type { JobRow } from '../../../../lib/jobs/row/job-row.ts';
import type { Usable } from '../../../../lib/jobs/tables/uses.ts';
import { crashWorker } from '../../../../lib/local/index.ts';
import type { SimulatedEnvironment } from '../../../../lib/local/simulation/plan.ts';
import { appTable, bugIsFixedCheck } from './app-table.ts';
import { checkCommits, runCommits } from './commit-jobs.ts';
import { eraseFamily } from './erasing.ts';
import {
  checkChosenFiles,
  completeWithFile,
  type FileInput,
  runAlbum,
  type TaskData,
} from './file-jobs.ts';
import {
  notifications,
  runApproval,
  runApprovalAfterBug,
  runSteps,
  runTwoWaits,
} from './step-jobs.ts';

/** A job's input selects one of these for {@link runTask}. */
export const behaviours = [
  'complete',
  'fail',
  'retry-later',
  'throw',
  'large-result',
  'no-result',
  'with-writes',
  'long',
  'steps',
  'approval',
  'two-waits',
  'children',
  'submits',
] as const;

/** Only their own workloads pick these. `crashes` kills its process in every attempt. */
const rareBehaviours = [
  'crashes',
  'many-children',
  'commits',
  'approval-after-bug',
  'album',
  'album-after-bug',
  'erases',
] as const;

export type Behaviour = (typeof behaviours)[number] | (typeof rareBehaviours)[number];

interface TaskInput extends FileInput {
  readonly behaviour: Behaviour;
  readonly group: string;
}

type Task<Name extends string> = Job<Name, TaskInput, TaskData, typeof notifications>;

type TaskOptions = Pick<
  JobSettings<string, TaskInput, TaskInput, TaskData>,
  'group' | 'limit' | 'retention' | 'schedules'
>;

export type JobName = 'task' | 'other' | 'ordered' | 'limited' | 'held' | 'child';

/** The jobs start each other, and some runs replace them. So `uses` can't list their definitions. */
export const declareTasks = (...names: readonly JobName[]): readonly Usable[] =>
  names.map((name) => declareJob({ name, input: v.unknown() }));

const uses: readonly Usable[] = [appTable, ...declareTasks('task', 'ordered', 'child')];

/** All run the same code. They differ in their group and limit, and in the consumers that select their events. */
function defineTasks(common: TaskOptions): { readonly [Name in JobName]: Task<Name> } {
  const key = (input: TaskInput) => input.group;
  const group = { name: 'customer', key };
  const limit = {
    name: 'partner',
    key: ({ behaviour }: TaskInput) => (behaviour === 'complete' ? 'quiet' : 'busy'),
    concurrency: 2,
    rate: { count: 20, per: minutes(1) },
  };
  return {
    task: defineTask('task', common),
    other: defineTask('other', { ...common, group }),
    ordered: defineTask('ordered', { ...common, group }),
    limited: defineTask('limited', { ...common, group, limit }),
    held: defineTask('held', { ...common, group: { key, onFailure: 'block' } }),
    child: defineTask('child', { ...common, limit }),
  };
}

export const jobs = defineTasks({});

/** These take their place in some runs. */
export const expiringJobs = defineTasks({ retention: days(1) });

/** Takes the place of `task` in some runs. It has three scheduled runs, at the start of the simulation. */
export const scheduledTask = defineTask('task', {
  schedules: {
    thrice: {
      cron: '5,10,15 0 1 1 *',
      catchUp: minutes(5),
      overlap: 'skip',
      input: (runTime) => ({
        behaviour: runTime.getUTCMinutes() === 10 ? 'approval' : 'no-result',
        group: 'A',
      }),
    },
  },
});

function defineTask<Name extends string>(name: Name, options: TaskOptions): Task<Name> {
  return defineJob({
    name,
    input: v.object({
      behaviour: v.picklist([...behaviours, ...rareBehaviours]),
      group: v.string(),
      hasSeveralFiles: v.optional(v.boolean()),
      padding: v.optional(v.string()),
    }),
    uses,
    notifications,
    ...options,
    retry: { maxAttempts: 2 },
    run: runTask,
  });
}

const plainText = { contentType: 'text/plain' };

async function runTask(
  job: Attempt<TaskInput, Usable, typeof notifications>,
): Promise<JobAnswer<TaskData>> {
  const { generation, input } = job;
  await job.progress({ generation });
  switch (input.behaviour) {
    case 'complete':
      return completeWithResult(job);
    case 'fail':
      await job.writeFile('draft.txt', 'draft', plainText);
      throw permanent('requested', 'the input requested a failure');
    case 'retry-later':
      return generation === 1 ? job.retryLater({ after: seconds(30) }) : completeWithResult(job);
    case 'throw':
      if (generation < 3) throw new Error('the first two attempts throw');
      return completeWithResult(job);
    case 'large-result':
      return completeWithResult(job, 'x'.repeat(100_000));
    case 'no-result':
      return { generation };
    case 'with-writes': {
      const writes = [buildCounterWrite(job.idempotencyKey), bugIsFixedCheck] as const;
      return job.complete({ output: { generation }, writes });
    }
    case 'long':
      for (const name of ['a', 'b', 'c']) await job.sleep(name, seconds(10));
      return { generation };
    case 'crashes':
      return crashWorker();
    case 'steps':
      return runSteps(job);
    case 'approval':
      return runApproval(job);
    case 'approval-after-bug':
      return runApprovalAfterBug(job);
    case 'two-waits':
      return runTwoWaits(job);
    case 'album':
      return runAlbum(job, 1);
    case 'album-after-bug':
      return runAlbum(job, 2);
    case 'erases':
      await eraseFamily(job.jobs, { parent: jobs.ordered, child: jobs.child }, job.key);
      return { generation };
    case 'commits':
      return runCommits(job, jobs.ordered);
    case 'children':
      return runChildren(job);
    case 'many-children':
      return runManyChildren(job);
    case 'submits': {
      const request = { input: { behaviour: 'no-result', group: input.group } } as const;
      await job.submit('later', jobs.ordered, [request, request, request]);
      return { generation };
    }
    default:
      return assertNever(input.behaviour);
  }
}

/** The children share a limit with some of their parents. Their keys are known, so that operators can act on them. */
async function runChildren(
  job: Attempt<TaskInput, Usable, typeof notifications>,
): Promise<JobAnswer<TaskData>> {
  const requests = (['no-result', 'retry-later', 'fail'] as const).map((behaviour, index) => ({
    key: `${job.id.split('-')[0]}-${job.key}-${index}`,
    input: { behaviour, group: 'A' },
  }));
  const { succeeded, failed } = await job.all('parts', jobs.child, requests, {
    allowFailures: true,
  });
  if (succeeded + failed !== 3 || failed === 0)
    throw permanent('wrong-count', `${succeeded} of 3 children succeeded, and ${failed} failed`);
  await job.call('last', jobs.task, { input: { behaviour: 'no-result', group: 'A' } });
  return { generation: job.generation };
}

/** Starts more children than fit into one child batch. */
async function runManyChildren(
  job: Attempt<TaskInput, Usable, typeof notifications>,
): Promise<JobAnswer<TaskData>> {
  const requests = Array(21).fill({ input: { behaviour: 'no-result', group: 'A' } });
  const { succeeded } = await job.all('parts', jobs.task, requests);
  if (succeeded !== 21) throw permanent('wrong-count', `${succeeded} of 21 children succeeded`);
  return { generation: job.generation };
}

/** Uploads two objects. One becomes the result, and the other an orphan. */
async function completeWithResult(job: Attempt<TaskInput>, text = `generation ${job.generation}`) {
  await job.writeFile('draft.txt', 'draft', plainText);
  const result = await job.writeFile('final.txt', text, plainText);
  return completeWithFile(job, result);
}

function buildCounterWrite(idempotencyKey: string) {
  const key = counterKey(idempotencyKey);
  return { update: appTable, key, add: { count: 1 } };
}

const counterKey = (idempotencyKey: string) => ({ pk: `counter#${idempotencyKey}`, sk: 'row' });

/** Checks how the jobs ended. Returns a description of each violation. */
export function checkJobs(local: SimulatedEnvironment): readonly string[] {
  const ids = Object.values(jobs).flatMap((job) => local.events(job).map((event) => event.job.id));
  return [...new Set(ids)].flatMap((id) => {
    const job = local.row('jobs', jobRowKey(id)) as JobRow | undefined;
    if (job === undefined || job.erasedAt !== undefined) return [];
    return [...checkFailureCode(job), ...checkCounter(local, job), ...checkCommits(local, job)];
  });
}

/** Checks the files in the events of all jobs, also of erased ones. Returns a description of each violation. */
export function checkEventFiles(local: SimulatedEnvironment): readonly string[] {
  return Object.values(jobs)
    .flatMap((job) => local.events(job as Task<'task'>))
    .flatMap((event) =>
      'files' in event ? checkChosenFiles(`event ${event.id}`, event.files, event.data) : [],
    );
}

/** A job may fail because of its handler or its workers, but never because of an outage. */
const allowedFailureCodes = [
  'requested',
  'handler-threw',
  'child-failed',
  // The key of a deleted parent can be used again while its children are still there.
  'job-key-conflict',
  'timed-out',
  'condition-failed',
  'crashed-too-often',
];

function checkFailureCode(job: JobRow): readonly string[] {
  if (job.status !== 'failed' || allowedFailureCodes.includes(job.failure.code)) return [];
  return [`job ${job.id} failed with the code ${job.failure.code}: ${job.failure.message}`];
}

/** The writes of `complete({ writes })` must be committed once if the job succeeds, and never otherwise. */
function checkCounter(local: SimulatedEnvironment, job: JobRow): readonly string[] {
  const row = local.row(appTable.name, counterKey(`${job.id}:${job.incarnation}`));
  const count = Number(row?.['count'] ?? 0);
  const expected = job.status === 'succeeded' && job.input?.includes('with-writes') ? 1 : 0;
  if (count === expected) return [];
  return [
    `job ${job.id} has the status ${job.status}, but its writes were committed ${count} times`,
  ];
}
