// `npm run bench -- batch`: compares how lanekeeper and other libraries process a batch of ten messages.
import { setTimeout as sleep } from 'node:timers/promises';
import { showProgress } from '../../scripts/process.ts';
import { type Repetitions, roundTo } from '../measure.ts';
import type { Work } from '../peers/work.ts';
import { type ContestantName, contestantNames } from './contestants.ts';
import { type BatchShape, formatShape } from './events.ts';
import { countPoisonOutcomes } from './poison.ts';
import { type Durations, measureContestants, toMicrosecondsPerMessage } from './timing.ts';

const tenGroups = { groups: 10, messagesPerGroup: 1 };
const fiveGroups = { groups: 5, messagesPerGroup: 2 };
const oneGroup = { groups: 1, messagesPerGroup: 10 };
const shapes = [tenGroups, fiveGroups, oneGroup];

console.log(
  `Node ${process.version}. Batches are groups × messages per group. Times are medians of interleaved runs.`,
);
await reportDuration();
await reportOverhead();
await reportPoisonOutcomes();
console.log(
  "\nsqs-consumer gets its batches from a fake client. Its wait for the next batch isn't counted.",
);

async function reportDuration(): Promise<void> {
  const results = await measureShapes(() => sleep(50), { rounds: 7, runsPerRound: 1 });
  printTable(
    'Ten messages that wait 50 ms each, with the ratio to Promise.all',
    buildTable(results, (durations, name) => ({
      '(ms)': durations[name],
      ratio: durations[name] / durations['Promise.all'],
    })),
  );
}

async function reportOverhead(): Promise<void> {
  const results = await measureShapes(async () => {}, { rounds: 50, runsPerRound: 100 });
  const getOverhead = (durations: Durations, name: ContestantName) =>
    durations[name] - durations['Promise.all'];
  printTable(
    'One message that does nothing. The ratio compares the time added to Promise.all with that of Powertools FIFO',
    buildTable(results, (durations, name, shape) => ({
      '(µs)': toMicrosecondsPerMessage(durations[name], shape),
      ratio: getOverhead(durations, name) / getOverhead(durations, 'Powertools FIFO'),
    })),
  );
}

async function reportPoisonOutcomes(): Promise<void> {
  printTable(
    `Ten batches of ${formatShape(fiveGroups)}, each with a different message failing`,
    await countPoisonOutcomes(fiveGroups),
  );
}

function measureShapes(work: Work, repetitions: Repetitions): Promise<Map<BatchShape, Durations>> {
  return showProgress('measuring batches', async (progress) => {
    const results = new Map<BatchShape, Durations>();
    for (const shape of shapes) {
      progress.setDetail(() => formatShape(shape));
      results.set(shape, await measureContestants(shape, work, repetitions));
    }
    return results;
  });
}

/** Builds a row for each contestant, in which the columns of `getCells` repeat for each shape. */
function buildTable(
  results: ReadonlyMap<BatchShape, Durations>,
  getCells: (
    durations: Durations,
    name: ContestantName,
    shape: BatchShape,
  ) => Record<string, number>,
): object {
  const buildRow = (name: ContestantName) => {
    const row: Record<string, number> = {};
    for (const [shape, durations] of results)
      for (const [column, value] of Object.entries(getCells(durations, name, shape)))
        row[`${formatShape(shape)} ${column}`] = roundTo(value, 2);
    return row;
  };
  return Object.fromEntries(contestantNames.map((name) => [name, buildRow(name)]));
}

function printTable(title: string, table: object): void {
  console.log(`\n${title}`);
  console.table(table);
}
