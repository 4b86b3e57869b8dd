// `npm run test:suite -- kill`: runs exports in three worker processes, kills, stops and freezes them at random moments, and checks
// that every guarantee still holds. The flags set the size of the run, and `--minutes` its time limit.
// It exits with 1 if a guarantee was violated, and with 2 if it ran out of time.

import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Context } from 'aws-lambda';
import { exportJob } from '../../../functions/export/job.ts';
import { overrideBackend } from '../../../lib/core/ports/backend.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import {
  type Backend,
  createJobs,
  days,
  defineConsumer,
  hours,
  type JobClient,
} from '../../../lib/index.ts';
import { sweepHandler } from '../../../lib/jobs/maintenance/sweeper.ts';
import { timerHandler } from '../../../lib/jobs/outbox/timer-handler.ts';
import { describeConfig } from '../../../lib/plan/config/describe-config.ts';
import { createTopology } from '../../../lib/plan/topology.ts';
import { runBuiltInFunctions } from '../../../lib/tools/dev/built-in-functions.ts';
import { createEmulatorServices } from '../../../lib/tools/dev/emulator/emulator-services.ts';
import { showProgress } from '../../../scripts/process.ts';
import { setup } from '../../aws/emulator.ts';
import { runAhead } from '../../aws/support/clocks.ts';
import { unpackRow } from '../../support/job-rows.ts';
import {
  type Check,
  checkCompletions,
  checkEvents,
  checkOrder,
  checkOrphans,
  checkResults,
  decideVerdict,
  type FinishedJob,
  measureRestarts,
} from './checks.ts';
import { leaseDuration, type Signal, signals, Workers } from './workers.ts';
import { createExportRequests } from './workload.ts';

const { values: options } = parseArgs({
  options: {
    jobs: { type: 'string', default: '200' },
    groups: { type: 'string', default: '20' },
    kills: { type: 'string', default: '30' },
    shutdowns: { type: 'string', default: '10' },
    freezes: { type: 'string', default: '5' },
    minutes: { type: 'string', default: '12' },
  },
});
const signalCounts = {
  SIGKILL: options.kills,
  SIGTERM: options.shutdowns,
  SIGSTOP: options.freezes,
};
const plannedSignals = signals
  .flatMap((signal) =>
    Array.from({ length: Number(signalCounts[signal]) }, () => ({ signal, rank: Math.random() })),
  )
  .sort((a, b) => a.rank - b.rank)
  .map(({ signal }) => signal);
const requests = createExportRequests(Number(options.jobs), Number(options.groups));
const datasets = resolve('node_modules/vega-datasets/data');

const stopEmulator = await setup();
const start = Date.now();
const deadline = start + Number(options.minutes) * 60_000;
try {
  await using deployment = await deploy();
  const { checks, open } = await runTest(deployment.backend, deployment.workers);
  printChecks(checks);
  const { text, exitCode } = decideVerdict(checks, open);
  console.log(`${text} after ${Math.round((Date.now() - start) / 1_000)} s`);
  process.exitCode = exitCode;
} finally {
  await stopEmulator?.();
}

/** Creates the resources and starts the workers. Relay and timer run in this process. */
async function deploy() {
  const endpoint = process.env['AWS_ENDPOINT_URL'] ?? '';
  // Only its queue is used.
  const audit = defineConsumer({ name: 'audit', events: exportJob, async handle() {} });
  const services = createEmulatorServices({ endpoint, prefix: `kill-${process.pid}` });
  const deployment = await services.deploy(
    createTopology(describeConfig({ jobs: [exportJob], consumers: [audit] })),
  );
  const { tables, bucket, targets, queues } = deployment.resources;
  const backend = overrideBackend(deployment.backend, { observe: () => {} });
  const shutdown = new AbortController();
  const builtInFunctions = runBuiltInFunctions({
    getDeployment: () => ({ ...deployment, backend }),
    signal: shutdown.signal,
    emit: (event) => 'reason' in event && console.log(event),
  });
  const { 'job-export.fifo': jobQueue, 'audit.fifo': events } = queues;
  const workers = new Workers([jobQueue?.url ?? '', events?.url ?? ''], {
    ...process.env,
    NODE_COMPILE_CACHE: resolve('node_modules/.cache/compiled'),
    DATASETS_FOLDER: datasets,
    LANEKEEPER_TABLES: JSON.stringify(tables),
    LANEKEEPER_BUCKET: bucket,
    LANEKEEPER_TARGETS: JSON.stringify({ ...targets, 'dead-letters': jobQueue?.deadLetters }),
  });
  return {
    backend,
    workers,
    async [Symbol.asyncDispose]() {
      shutdown.abort();
      await Promise.all([workers.stop(), builtInFunctions]);
    },
  };
}

async function runTest(backend: Backend, workers: Workers) {
  const { reports, faults, wrongExits } = workers;
  await submitAndSignal(backend, workers);
  await showProgress('waiting for the jobs', async () => {
    const finishedJobs = await waitForJobs(backend);
    while (checkEvents(finishedJobs, [], reports).missingIds.length > 0 && Date.now() < deadline)
      await sleep(500);
    await workers.stop();
  });
  // The rows are read again, because a frozen worker may have woken up after its job had ended.
  const jobs = await waitForJobs(backend);
  const openIds = requests
    .filter((request) => !jobs.some((job) => job.request === request))
    .map(({ key }) => createJobId(exportJob.name, key));
  printRestarts(workers);
  printSummary(jobs, await sweep(backend));

  const events = checkEvents(jobs, openIds, reports);
  for (const id of events.missingIds.slice(0, 10)) console.log(`not received: ${id}`);
  const checks = [
    ...checkCompletions(jobs),
    await checkResults(jobs, backend, datasets),
    checkOrder(jobs, reports),
    events,
    await checkOrphans(jobs, openIds, backend),
    {
      name: 'workers ended only when told to, and with code 0 after SIGTERM',
      violations: wrongExits,
    },
  ];
  const unsent = plannedSignals.length - faults.length;
  return {
    checks,
    open: { signals: unsent, jobs: openIds.length, events: events.missingIds.length },
  };
}

/** Spreads the submissions between the signals, so that there is always work to interrupt. */
function submitAndSignal(backend: Backend, workers: Workers): Promise<void> {
  const jobs = createJobs(backend);
  const pending = [...requests];
  const submit = async (count: number): Promise<void> => {
    for (const { key, groupId, input } of pending.splice(0, count)) {
      await jobs.submit(exportJob, { key, input: { ...input, groupId } });
    }
  };

  return showProgress('sending signals', async (progress) => {
    progress.setDetail(() => `${workers.faults.length} of ${plannedSignals.length}`);
    for (const [index, signal] of plannedSignals.entries()) {
      await submit(Math.ceil(pending.length / (plannedSignals.length - index)));
      await sendSignal(workers, signal);
    }
    await submit(pending.length);
  });
}

/** Looks for a busy worker at random moments, but takes any after about 15 seconds. Gives up at the deadline. */
async function sendSignal(workers: Workers, signal: Signal): Promise<void> {
  for (let tries = 0; Date.now() < deadline; tries++) {
    await sleep(Math.random() * 2_000);
    if (workers.trySignal(signal, tries < 15)) return;
  }
}

/** Returns the jobs that have finished by the deadline, in the order of their submission. */
async function waitForJobs(backend: Backend): Promise<readonly FinishedJob[]> {
  const jobs = createJobs(backend);
  const pendingRequests = new Set(requests);
  const finishedJobs: FinishedJob[] = [];
  do {
    for (const request of pendingRequests) {
      const view = await readEndedJob(jobs, request.key);
      if (view === undefined) continue;
      const row = unpackRow(await backend.store.read('jobs', jobRowKey(view.id)));
      pendingRequests.delete(request);
      finishedJobs.push({ request, row });
    }
    await sleep(500);
  } while (pendingRequests.size > 0 && Date.now() < deadline);
  return finishedJobs.sort((a, b) => requests.indexOf(a.request) - requests.indexOf(b.request));
}

/** After its second crash, a job would wait for 5 minutes. So this also ends a retry delay, as an operator can. */
async function readEndedJob(jobs: JobClient, key: string) {
  const view = await jobs.get(exportJob, key);
  // The job may have ended since.
  if (view?.status === 'waiting' && view.reason === 'retry')
    await jobs.retry(exportJob, key).catch(() => {});
  return view?.ended ? view : undefined;
}

/** Runs the sweeper with its clock set ahead, so that every cleanup is due. Returns the number of deleted objects. */
async function sweep(backend: Backend): Promise<number> {
  const context = { getRemainingTimeInMillis: () => 600_000 } as Context;
  // A job reaches the sweeper only after its reconciliation, which the relay may not have done yet.
  await timerHandler(runAhead(backend, () => hours(1)))({}, context);
  let orphanCount = 0;
  for (const offset of [hours(1), days(2)]) {
    const report = await sweepHandler(runAhead(backend, () => offset))({}, context);
    orphanCount += report.deleted;
  }
  return orphanCount;
}

function printRestarts({ faults, reports }: Workers): void {
  const format = (time = 0) => `${(time / 1_000).toFixed(1)} s`;
  console.log(`lease and visibility timeout: ${format(leaseDuration)}`);
  for (const signal of signals) {
    const sent = faults.filter((fault) => fault.signal === signal);
    const times = sent.flatMap((fault) => measureRestarts(fault, reports)).sort((a, b) => a - b);
    const median = times[Math.floor(times.length / 2)];
    const range = ` after ${format(times[0])} to ${format(times.at(-1))}, median ${format(median)}`;
    console.log(
      `${sent.length} × ${signal}: ${times.length} restarts${times.length > 0 ? range : ''}`,
    );
  }
}

function printSummary(jobs: readonly FinishedJob[], orphanCount: number): void {
  const attempts = jobs.reduce((total, { row }) => total + Number(row['generation']), 0);
  console.log(`${jobs.length} jobs, ${attempts} attempts, ${orphanCount} orphans deleted`);
}

function printChecks(checks: readonly Check[]): void {
  for (const { name, violations } of checks) {
    console.log(`${violations.length === 0 ? 'ok  ' : 'FAIL'}  ${name}`);
    for (const violation of violations.slice(0, 10)) console.log(`      ${violation}`);
  }
}
