// `npm run bench -- latency [rounds]`: the time from a submission to its handler and its consumer,
// and from one job of a busy group to the next.
import { availableParallelism, totalmem } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { findOrInstallProgram } from '../../scripts/find-program.ts';
import { showProgress } from '../../scripts/process.ts';
import { setup } from '../../test/aws/emulator.ts';
import { quantile } from '../measure.ts';
import {
  type Contestant,
  type Lanekeeper,
  startBullMqOnValkey,
  startLanekeeper,
  startPlainSqs,
} from './contestants.ts';
import { DelayedAws } from './delayed-aws.ts';
import { type Sample, type Stage, Timeline, waitForStage } from './timeline.ts';
import { recordWrites } from './writes.ts';

const rounds = Number(process.argv[2] ?? 100);
if (!Number.isInteger(rounds) || rounds < 1)
  throw new Error(`the number of rounds must be a positive integer, got "${process.argv[2]}"`);

const valkey = findOrInstallProgram('valkey-server', '9.1.0');
const stopEmulator = await setup();
const timeline = new Timeline();
const aws = new DelayedAws(timeline);
const contestants = new Map<string, Contestant>();
try {
  const lanekeeper = await startLanekeeper(aws, { hasGroups: false });
  timeline.start('first-job');
  const jobWrites = await recordWrites(() => lanekeeper.submit('first-job'));
  const withGroups = await startLanekeeper(aws, { hasGroups: true });
  contestants
    .set('lanekeeper', lanekeeper)
    .set('lanekeeper, in an idle group', withGroups)
    .set("SQS, the job's writes", await startPlainSqs(aws, jobWrites))
    .set('plain SQS', await startPlainSqs(aws));
  if (valkey === undefined)
    console.log('BullMQ is left out. It needs valkey-server or micromamba.');
  else contestants.set('BullMQ, no delays', await startBullMqOnValkey(timeline, valkey));

  await showProgress('warming up', () => measure(Math.ceil(rounds / 10)));
  const results = await showProgress(`${rounds} rounds`, () => measure(rounds));
  const machine = `${availableParallelism()} cores, ${Math.round(totalmem() / 2 ** 30)} GiB`;
  console.log(
    `Node ${process.version}, ${machine}, ${rounds} rounds. Each AWS request is delayed by 5 to 15 ms.`,
  );
  console.log('Milliseconds: median (99th percentile)');
  const rows = [...results].map(([name, samples]) => [
    name,
    {
      'to the handler': formatTimes(listEnds(samples, 'claim')),
      'to the consumer': formatTimes(listEnds(samples, 'consume')),
    },
  ]);
  console.table(Object.fromEntries(rows));

  const gaps = await showProgress('a busy group', () => measureBusyGroup(withGroups, rounds));
  console.log(`From one job of a busy group to the next: ${formatTimes(gaps)}`);
} finally {
  await Promise.allSettled([aws, ...contestants.values()].map((part) => part.stop?.()));
  await stopEmulator?.();
}

/**
 * Each round submits once to each contestant, in random order, so that other load affects them alike. Submissions
 * don't wait for earlier results, because they would then follow the rhythm of the stream's poller.
 */
async function measure(count: number): Promise<ReadonlyMap<string, readonly Sample[]>> {
  const series = [...contestants].map(([name, contestant]) => ({
    ...contestant,
    name,
    samples: [] as Sample[],
  }));
  for (let round = 0; round < count; round++) {
    aws.startRound();
    const turns = series.map((entry) => ({ ...entry, position: Math.random() }));
    for (const { submit, samples } of turns.sort((a, b) => a.position - b.position)) {
      const key = crypto.randomUUID();
      samples.push(timeline.start(key));
      // The pause outlasts a worker, whose last requests would otherwise slow down the next contestant.
      await Promise.all([submit(key), sleep(100 + 50 * Math.random())]);
    }
  }

  for (const { name, samples, lastStage } of series) await waitForStage(name, samples, lastStage);
  return new Map(series.map(({ name, samples }) => [name, samples]));
}

/** Submits a backlog to one group. Returns the milliseconds from the first line of each job to that of the next. */
async function measureBusyGroup(stack: Lanekeeper, count: number) {
  const keys = Array.from({ length: count + 1 }, () => crypto.randomUUID());
  const samples = keys.map((key) => timeline.start(key));
  const group = crypto.randomUUID();
  // Each job gets other delays.
  const newDelays = setInterval(() => aws.startRound(), 50);
  try {
    await stack.submitMany(keys.map((key) => ({ key, input: group })));
    await waitForStage('a busy group', samples, 'consume');
  } finally {
    clearInterval(newDelays);
  }
  const starts = samples.map(({ claim = 0 }) => claim);
  return starts.slice(1).map((start, index) => start - (starts[index] ?? 0));
}

function listEnds(samples: readonly Sample[], stage: Stage): readonly number[] {
  return samples.flatMap((sample) => sample[stage] ?? []);
}

function formatTimes(times: readonly number[]): string {
  if (times.length === 0) return '';
  return `${quantile(times, 0.5).toFixed(0)} (${quantile(times, 0.99).toFixed(0)})`;
}
