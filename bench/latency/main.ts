// `npm run bench -- latency [rounds]`: the time from a submission to its handler and its consumer, stage by stage.
// It also measures how long a group takes to go on, how late a job wakes up, and how soon a consumer gets an event.
import { availableParallelism, totalmem } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { findOrInstallProgram } from '../../scripts/find-program.ts';
import { setup } from '../../test/aws/emulator.ts';
import { median, showProgress } from '../measure.ts';
import {
  type Contestant,
  startBullMqOnValkey,
  startLanekeeper,
  startPlainSqs,
} from './contestants.ts';
import { DelayedAws } from './delayed-aws.ts';
import { formatTimes, listEnds, printReport, type Results } from './report.ts';
import { type Sample, Timeline, waitForStage } from './timeline.ts';
import { listConsumerTimes, measureBusyGroup, measureWakeUps } from './waits.ts';
import { recordWrites, tinyWrites } from './writes.ts';

const rounds = Number(process.argv[2] ?? 200);
if (!Number.isInteger(rounds) || rounds < 1)
  throw new Error(`the number of rounds must be a positive integer, got "${process.argv[2]}"`);

const names = {
  relayOnly: 'relay only',
  early: 'early send',
  group: 'in an idle group',
  jobWrites: "SQS, the job's writes",
  tinyWrites: 'SQS, two tiny writes',
};
const valkey = findOrInstallProgram('valkey-server', '9.1.0');
const stopEmulator = await setup();
const timeline = new Timeline();
const aws = new DelayedAws(timeline);
const contestants = new Map<string, Contestant>();
try {
  const lanekeeper = await startLanekeeper(aws, { sendsEarly: true });
  timeline.start('first-job');
  const jobWrites = await recordWrites(() => lanekeeper.submit('first-job'));
  const withGroups = await startLanekeeper(aws, { sendsEarly: true, hasGroups: true });
  contestants
    .set(names.relayOnly, await startLanekeeper(aws, { sendsEarly: false }))
    .set(names.early, lanekeeper)
    .set(names.group, withGroups)
    .set(names.jobWrites, await startPlainSqs(aws, jobWrites))
    .set(names.tinyWrites, await startPlainSqs(aws, tinyWrites))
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
  printReport(results);
  const getStart = (name: string) => median(listEnds(results.get(name) ?? [], 'claim'));
  for (const name of [names.relayOnly, names.jobWrites, names.tinyWrites])
    console.log(
      `An early send reaches the handler in ${(getStart(names.early) / getStart(name)).toFixed(3)} × the time of "${name}".`,
    );

  const busyGroup = await showProgress('a busy group', () =>
    measureBusyGroup(aws, withGroups, rounds),
  );
  const wakeUps = await showProgress('wake-ups', () => measureWakeUps(aws, lanekeeper, rounds));
  console.log('\nMilliseconds: median (99th percentile)');
  console.table({
    'idle group: from the submission to the handler': formatTimes(
      listEnds(results.get(names.group) ?? [], 'claim'),
    ),
    'busy group: from one job to the next': formatTimes(busyGroup),
    'wake-up: from startAt to the handler': formatTimes(wakeUps),
    'consumer: from the completion, without a group': formatTimes(
      listConsumerTimes(results.get(names.early)),
    ),
    'consumer: from the completion, with a group': formatTimes(
      listConsumerTimes(results.get(names.group)),
    ),
  });
} finally {
  await Promise.allSettled([aws, ...contestants.values()].map((part) => part.stop?.()));
  await stopEmulator?.();
}

/**
 * Each round submits once to each contestant, in random order, so that other load affects them alike. Submissions
 * don't wait for earlier results, because they would then follow the rhythm of the stream's poller.
 */
async function measure(count: number): Promise<Results> {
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
