import type { Progress } from '../../lib/cli/progress.ts';
import { roundTo, sum } from '../measure.ts';
import type { ContestantName } from './contestants.ts';
import { createEnvironment } from './environment.ts';
import { ManualPipeline } from './manual-pipeline.ts';
import type { CallRecorder, RecordedCall } from './sdk-calls.ts';
import { measureSpeeds, type Speed } from './speed.ts';

/** The AWS calls that jobs make from their submission to their event. */
interface JobCalls {
  readonly submit: readonly RecordedCall[];
  /** The calls for both commands and events. */
  readonly relay: readonly RecordedCall[];
  /** One list per invocation. */
  readonly worker: readonly (readonly RecordedCall[])[];
  /** The calls of Lambda's event source mapping to the command queue. */
  readonly mapping: readonly RecordedCall[];
}

/** A busy queue delivers this many jobs at once. */
const jobCount = 10;

/** The most that lanekeeper may use. */
const targets: Readonly<Record<string, string>> = {
  'worker: round trips': '3',
  'all write units': '9',
};

/** Compares the requests and the speed of a job with lanekeeper and by hand. */
export async function compareCost(recorder: CallRecorder, progress: Progress): Promise<object[]> {
  const peer = 'by hand, with guards';
  progress.setDetail(() => 'counting requests');
  const ownCalls = await recordJobCalls('lanekeeper', recorder, jobCount);
  const peerCalls = await recordJobCalls(peer, recorder, jobCount);
  const speeds = await measureSpeeds(['lanekeeper', peer], progress);

  const ownMetrics = computeMetrics(ownCalls, speeds.lanekeeper);
  const peerMetrics = computeMetrics(peerCalls, speeds[peer]);
  return Object.entries(ownMetrics).map(([metric, ownValue]) => {
    const peerValue = peerMetrics[metric] ?? Number.NaN;
    return {
      'one job': metric,
      lanekeeper: roundTo(ownValue, 1),
      'by hand': roundTo(peerValue, 1),
      ratio: peerValue === 0 ? '-' : roundTo(ownValue / peerValue, 2),
      target: targets[metric] ?? '-',
    };
  });
}

/** Runs `count` jobs, each in its own invocation, and relays them together. */
export async function recordJobCalls(
  name: ContestantName,
  recorder: CallRecorder,
  count: number,
): Promise<JobCalls> {
  using pipeline = new ManualPipeline(name, await createEnvironment());
  const relay: RecordedCall[] = [];
  const worker: (readonly RecordedCall[])[] = [];
  const recordRelay = () =>
    pipeline.runRelay(async (invoke) => relay.push(...(await recorder.record(invoke))));

  const submit = await recorder.record(async () => {
    for (let i = 0; i < count; i++) await pipeline.submit(`job-${i}`);
  });
  await recordRelay();
  const mapping = await recorder.record(async () => {
    const commands = await pipeline.receiveCommands(count);
    for (const command of commands)
      worker.push(await recorder.record(() => pipeline.runWorker(command)));
    await pipeline.deleteCommands(commands);
  });
  await recordRelay();
  return { submit, relay, worker, mapping };
}

/** Computes the figures for a single job. */
function computeMetrics(
  { submit, relay, worker, mapping }: JobCalls,
  speed: Speed,
): Record<string, number> {
  const allCalls = [...submit, ...relay, ...worker.flat(), ...mapping];
  const countUnits = (calls: readonly RecordedCall[]) =>
    sum(calls.filter(isWrite).map((call) => call.capacityUnits)) / jobCount;
  const countRequests = (service: RecordedCall['service']) =>
    allCalls.filter((call) => call.service === service).length / jobCount;
  return {
    'worker: round trips': sum(worker.map(countRoundTrips)) / jobCount,
    'worker: write units': countUnits(worker.flat()),
    'submitting: write units': countUnits(submit),
    'relay: write units': countUnits(relay),
    'all write units': countUnits(allCalls),
    'S3 requests': countRequests('S3'),
    'SQS requests': countRequests('SQS'),
    'worker: p50 (ms)': speed.p50,
    'worker: p99 (ms)': speed.p99,
    'jobs/s, ten in flight': speed.jobsPerSecond,
  };
}

const isWrite = ({ operation }: RecordedCall): boolean => !/^(GetItem|Query|Scan)/.test(operation);

/** Calls that overlap in time count as one round trip. */
function countRoundTrips(calls: readonly RecordedCall[]): number {
  let roundTrips = 0;
  let latestEnd = Number.NEGATIVE_INFINITY;
  for (const { start, end } of calls.toSorted((a, b) => a.start - b.start)) {
    if (start >= latestEnd) roundTrips += 1;
    latestEnd = Math.max(latestEnd, end);
  }
  return roundTrips;
}
