// `npm run bench -- waiting`: lets 10,000 jobs wait for a day in memory, and prints all requests of that day.
//
// The local environment leaves out invocations that have no work. So this script invokes the built-in functions
// itself, as often as their rules do on AWS.
import assert from 'node:assert/strict';
import type { Context } from 'aws-lambda';
import { days, defineJob, hours, minutes } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import * as v from 'valibot';
import { sweepHandler } from '../lib/jobs/maintenance/sweeper.ts';
import { timerHandler } from '../lib/timer/timer-handler.ts';

const jobCount = Number(process.argv[2] ?? 10_000);

let runs = 0;
const order = defineJob({
  name: 'order',
  input: v.null(),
  notifications: { approval: v.null() },
  async run(job) {
    runs += 1;
    await job.waitFor('approval', { timeout: days(2) });
  },
});

await using local = await startLocal({ jobs: [order] });
const { backend } = local;
for (let index = 0; index < jobCount; index++)
  await local.jobs.submit(order, { key: `order-${index}`, input: null });
// Idle means that every queue is empty.
assert.deepEqual(await local.runUntilIdle(), { kind: 'idle' });
await local.clock.advance(hours(4));
assert.equal(runs, jobCount);

const calls = new Map<string, number>();
let caller = 'other';
countCalls(backend.store, ['read', 'query', 'scan', 'commit']);
countCalls(backend.bucket, ['create', 'head', 'open', 'list', 'delete']);
countCalls(backend.sender, ['send']);

await waitForOneDay();
console.log(
  `All calls to AWS in one day, while ${jobCount} jobs wait. A scan takes one request per MB.`,
);
for (const [call, count] of [...calls].toSorted())
  console.log(`${String(count).padStart(8)}  ${call}`);
const changes = [...calls.keys()].filter((call) => /^other|send|commit jobs/.test(call));
assert.deepEqual({ changes, runs }, { changes: [], runs: jobCount });
console.log('No message was sent, no worker ran, and no job was written.');

await local.clock.advance(days(1));
assert.equal(local.telemetry('job-succeeded').length, jobCount);
console.log('A day later, the timer has woken all jobs, and they have succeeded.');

async function waitForOneDay(): Promise<void> {
  const context = { awsRequestId: 'bench' } as Context;
  const rules = [
    ['timer', 1, () => timerHandler(backend)({}, context)],
    ['sweeper', 60, () => sweepHandler(backend)({}, context)],
  ] as const;
  for (let minute = 1; minute <= 24 * 60; minute++) {
    await local.clock.advance(minutes(1));
    for (const [name, interval, invoke] of rules) {
      caller = name;
      if (minute % interval === 0) await invoke();
    }
    caller = 'other';
  }
}

/** A call names its table, object or target first. A commit takes a list of writes instead. */
type Call = (subject: string | { table: string }[], options?: { index?: string }) => unknown;

function countCalls(port: object, methods: readonly string[]): void {
  for (const method of methods) {
    const original: Call = Reflect.get(port, method).bind(port);
    Reflect.set(port, method, (...args: Parameters<Call>) => {
      const [subject, options] = args;
      const name = typeof subject === 'string' ? subject : subject[0]?.table;
      const call = `${caller}: ${method} ${name}${options?.index ? `, index ${options.index}` : ''}`;
      calls.set(call, (calls.get(call) ?? 0) + 1);
      return original(...args);
    });
  }
}
