import { setTimeout } from 'node:timers/promises';
import { createJobs } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import pLimit, { type LimitFunction } from 'p-limit';
import { relayHandler } from '../../lib/outbox/relay.ts';
import { createContext, createTestBackend, type TestBackend } from '../../test/support/backend.ts';
import { measureDuration, measureInterleaved, roundTo } from '../measure.ts';
import { idleJob, takeCommands, takeRecords } from './handlers.ts';

const requestMs = 10;
const targetRate = 1_000;

/** Commands go to a queue, and events to the topic. The jobs have no group or limit. */
const workloads = [
  { commands: 0, events: 100 },
  { commands: 50, events: 50 },
  { commands: 100, events: 0 },
  { commands: 0, events: 1_000 },
] as const;

type Workload = (typeof workloads)[number];

/** Gives both relays the same batches, in real time. Lambda's own time between two invocations is not included. */
export async function compareRelays(): Promise<object[]> {
  const rows: object[] = [];
  for (const workload of workloads) {
    const count = workload.commands + workload.events;
    const { sequential, parallel } = await measureInterleaved(
      {
        sequential: () => measureRelay(workload, makeSequential),
        parallel: () => measureRelay(workload, makeSlow),
      },
      { rounds: 3, runsPerRound: 1 },
    );
    const rate = Math.round((count * 1_000) / parallel);
    rows.push({
      ...workload,
      sequential: Math.round((count * 1_000) / sequential),
      lanekeeper: rate,
      ratio: roundTo(sequential / parallel, 1),
      target: rate >= targetRate ? 'met' : 'missed',
    });
  }
  return rows;
}

async function measureRelay(workload: Workload, slowDown: (backend: TestBackend) => void) {
  const backend = await prepareJobs(workload);
  const Records = takeRecords(backend);
  slowDown(backend);
  const relay = relayHandler(backend);
  const duration = await measureDuration(() => relay({ Records }, createContext(backend)));

  const count = workload.commands + workload.events;
  if (backend.sent.length === count) return duration;
  throw new Error(`of ${count} messages, ${backend.sent.length} were sent`);
}

/** Returns a backend with ended and new jobs, whose last changes the relay has not seen. */
async function prepareJobs({ commands, events }: Workload): Promise<TestBackend> {
  const backend = createTestBackend();
  const submit = (name: string, length: number) =>
    createJobs(backend).submitMany(
      idleJob,
      Array.from({ length }, (_, n) => ({ key: `${name}-${n}`, input: { n } })),
    );
  await submit('ended', events);
  await relayHandler(backend)({ Records: takeRecords(backend) }, createContext(backend));
  const worker = createHandler(idleJob, backend);
  for (const record of takeCommands(backend))
    await worker({ Records: [record] }, createContext(backend));
  await submit('new', commands);
  return backend;
}

/** Delays the three kinds of requests that the relay makes for these jobs. */
function makeSlow({ store, sender }: TestBackend): void {
  const [send, commit, read] = [sender.send, store.commit.bind(store), store.read.bind(store)];
  sender.send = (...request) => setTimeout(requestMs).then(() => send(...request));
  store.commit = (...request) => setTimeout(requestMs).then(() => commit(...request));
  store.read = (...request) => setTimeout(requestMs).then(() => read(...request));
}

/** The baseline: the relay can make only one request at a time to each target, and one write at a time. */
function makeSequential(backend: TestBackend): void {
  makeSlow(backend);
  const { store, sender } = backend;
  const [send, commit] = [sender.send, store.commit];
  const limits: Record<string, LimitFunction> = {};
  function runInTurn<Result>(name: string, request: () => Promise<Result>): Promise<Result> {
    limits[name] ??= pLimit(1);
    return limits[name](request);
  }
  sender.send = (target, messages) => runInTurn(target, () => send(target, messages));
  store.commit = (...request) => runInTurn('jobs', () => commit(...request));
}
