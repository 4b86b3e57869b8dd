// What the checks share: the deployed stack, and the ways to use it.

import assert from 'node:assert/strict';
import { onAws } from '../../../lib/aws/index.ts';
import { createJobs, type Job } from '../../../lib/index.ts';
import { readStackResources } from '../../../lib/tools/operations/aws/stack-outputs.ts';
import { type Act, counts, type fragile, log, type task } from './app/definitions.ts';
import { isTimeout, outlast, waitFor } from './assumption.ts';
import { isDenial } from './clients.ts';
import { runNode, takeLastLines } from './process.ts';
import { type Run, readOutputs } from './stack.ts';

export type Context = Awaited<ReturnType<typeof connect>>;
export type Task = typeof task | typeof fragile;

export async function connect(run: Run) {
  const outputs = await readOutputs(run);
  const { resources } = await readStackResources(run.name, {});
  const { bucket, targets, jobs = {} } = resources;
  const tables = {
    ...resources.tables,
    [log.name]: outputs.LogTable,
    [counts.name]: outputs.CountsTable,
  };
  const backend = onAws({ tables, bucket, targets, jobs, observe() {} });
  return { ...run, outputs, resources, backend, jobs: createJobs(backend) };
}

/** Submits one job for each act, all in one group, and returns their keys. */
export async function submitGroup(
  context: Context,
  job: Task,
  group: string,
  acts: readonly Act[],
) {
  const requests = acts.map((act, index) => ({ key: `${group}-${index}`, input: { group, act } }));
  await outlast(context.signal, () => context.jobs.submitMany(job, requests));
  return requests.map(({ key }) => key);
}

/** Waits until a job has succeeded, and returns it. */
export async function waitForSuccess<J extends Job>(context: Context, job: J, key: string) {
  const view = await waitFor(context.signal, {
    what: `the end of the job ${key}`,
    read: () => context.jobs.get<J>(job as never, key),
    until: (seen) => seen?.ended === true,
  });
  assert.ok(view?.status === 'succeeded', `The job ${key} ended as ${JSON.stringify(view)}`);
  return view;
}

/** Waits until a job has given up its worker to wait for the notification `go`. */
export async function waitForPause({ jobs, signal }: Context, job: Task, key: string) {
  await waitFor(signal, {
    what: `the job ${key} to wait for its notification`,
    read: () => jobs.get(job, key),
    until: (view) => view?.status === 'waiting' && view.reason === 'notification',
  });
}

export const resume = ({ jobs, signal }: Context, job: Task, key: string) =>
  outlast(signal, () => jobs.notify(job, key, { name: 'go', id: 'go', data: null }));

/** Waits until a row of the table `log` has as many entries as expected, and compares them. */
export async function expectLog(context: Context, id: string, expected: readonly string[]) {
  const entries = await waitFor(context.signal, {
    what: `${expected.length} entries in the log "${id}"`,
    read: async () =>
      ((await context.backend.store.read(log.name, { id }))?.['entries'] ?? []) as string[],
    until: ({ length }) => length >= expected.length,
  });
  assert.deepEqual(entries, expected, `The log "${id}" has ${entries}, instead of ${expected}`);
}

/** Runs lanekeeper's command line on the stack, and returns its output. */
export async function runCli({ name, signal }: Context, ...args: string[]): Promise<string> {
  const cli = ['--conditions=lanekeeper-source', 'lib/tools/cli/main.ts'];
  const { succeeded, output } = await runNode([...cli, ...args, '--stack', name], { signal });
  if (succeeded) return output;
  const lines = output.split('\n').filter((line) => !/^(checked|warning|\.\.\.) /.test(line));
  const message = `lanekeeper ${args.join(' ')} said: ${takeLastLines(lines.join('\n'))}`;
  if (isDenial(message) || isTimeout(message)) throw new Error(message);
  assert.fail(message);
}
