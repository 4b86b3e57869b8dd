import { defineJob, type Job, seconds } from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { measureDuration, median, roundTo, showProgress } from '../measure.ts';
import { idleJob, input, measureHeap } from './handlers.ts';

interface Workload {
  readonly job: Job<string, { n: number }>;
  readonly jobCount: number;
  readonly rounds: number;
}

/** The cost per job, from its submission to its published event. Times are in microseconds. */
interface Sample {
  readonly elapsedTime: number;
  readonly cpuTime: number;
  readonly requests: number;
}

const writingJob = defineJob({
  name: 'writing',
  input,
  async run(job) {
    const result = await job.writeFile('result.txt', '.'.repeat(1_024), {
      contentType: 'text/plain',
    });
    return job.complete({ file: result, output: { bytes: result.size } });
  },
});

const defineGroupedJob = (groupCount: number) =>
  defineJob({
    name: `groups-${groupCount}`,
    input,
    group: ({ n }) => `${n % groupCount}`,
    run: async () => {},
  });

/** Prints the time, requests and memory per job in `startLocal`, which also holds the data of the simulated services. */
export async function printLocalCosts(maxJobs: number): Promise<void> {
  const standard: Workload = { job: idleJob, jobCount: maxJobs / 20, rounds: 3 };
  const small: Workload = { ...standard, jobCount: maxJobs / 100, rounds: 9 };
  const large: Workload = { ...standard, jobCount: maxJobs, rounds: 1 };
  // The smallest run costs more per job, so as the baseline it would hide growth.
  const workloads = [
    standard,
    small,
    large,
    ...[1, 100, standard.jobCount].map((count) => ({
      ...standard,
      job: defineGroupedJob(count),
      rounds: 1,
    })),
    { ...standard, job: writingJob, rounds: 1 },
  ];

  await showProgress('warming up', () => measureCost(standard));
  console.table(await showProgress('measuring the cost', () => compareWorkloads(workloads)));
  console.table(
    await showProgress('measuring memory', async () => [
      await measureMemory(small),
      await measureMemory(standard),
    ]),
  );
}

/** Compares each workload with the first. Some run only once, so the ratios need an idle machine. */
async function compareWorkloads(workloads: readonly Workload[]): Promise<object[]> {
  const series = workloads.map((workload) => ({ workload, samples: [] as Sample[] }));
  const maxRounds = Math.max(...workloads.map(({ rounds }) => rounds));
  for (let round = 0; round < maxRounds; round++)
    for (const { workload, samples } of series)
      if (round < workload.rounds) samples.push(await measureCost(workload));

  const medians = series.map(({ workload, samples }) => ({
    workload,
    elapsedTime: median(samples.map(({ elapsedTime }) => elapsedTime)),
    cpuTime: median(samples.map(({ cpuTime }) => cpuTime)),
    requests: median(samples.map(({ requests }) => requests)),
  }));
  return medians.map(({ workload, elapsedTime, cpuTime, requests }) => ({
    jobs: workload.jobCount,
    job: workload.job.name,
    'requests per job': roundTo(requests, 2),
    'jobs/s': Math.round(1_000_000 / elapsedTime),
    'CPU per job (µs)': Math.round(cpuTime),
    'ratio to the first': roundTo(cpuTime / (medians[0]?.cpuTime ?? cpuTime), 2),
  }));
}

async function measureCost(workload: Workload): Promise<Sample> {
  const { job, jobCount } = workload;
  await using local = await startLocal({ jobs: [job] });
  const requests = countRequests(local);
  globalThis.gc?.();

  const cpuBefore = process.threadCpuUsage();
  const elapsedMs = await measureDuration(async () => {
    await submitJobs(local, workload);
    await local.runUntilIdle();
  });
  const { user, system } = process.threadCpuUsage(cpuBefore);

  const eventCount = local.events(job).length;
  if (eventCount !== jobCount) throw new Error(`${jobCount} jobs published ${eventCount} events`);
  return {
    elapsedTime: (elapsedMs * 1_000) / jobCount,
    cpuTime: (user + system) / jobCount,
    requests: requests.count / jobCount,
  };
}

/** Counts all requests to the tables, and the sends of the submitter and the relay. */
function countRequests({ backend: { store, sender } }: LocalEnvironment): { count: number } {
  const requests = { count: 0 };
  function addCounter<Args extends unknown[], Result>(request: (...args: Args) => Result) {
    return (...args: Args) => {
      requests.count += 1;
      return request(...args);
    };
  }
  store.read = addCounter(store.read.bind(store));
  store.query = addCounter(store.query.bind(store));
  store.scan = addCounter(store.scan.bind(store));
  store.commit = addCounter(store.commit.bind(store));
  sender.send = addCounter(sender.send.bind(sender));
  return requests;
}

/** Measures the memory per job while it is queued, and after it has completed. */
async function measureMemory(workload: Workload): Promise<object> {
  await using local = await startLocal({ jobs: [workload.job] });
  // With both workers frozen, the commands stay in the queue.
  const workers = local.faults.freeze({ at: 'claim', when: 'before', times: 2 });
  const baseline = measureHeap();
  const measureKilobytesPerJob = () =>
    roundTo((measureHeap() - baseline) / workload.jobCount / 1_024, 1);

  await submitJobs(local, workload);
  await local.clock.advance(seconds(30));
  const queuedKilobytes = measureKilobytesPerJob();

  workers.thaw();
  await local.runUntilIdle();
  return {
    jobs: workload.jobCount,
    'queued (KB)': queuedKilobytes,
    'done (KB)': measureKilobytesPerJob(),
  };
}

async function submitJobs({ jobs }: LocalEnvironment, { job, jobCount }: Workload): Promise<void> {
  for (let n = 0; n < jobCount; n++) await jobs.submit(job, { key: `${n}`, input: { n } });
}
