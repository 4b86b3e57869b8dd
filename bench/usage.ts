// Starts an app in memory with the settings of a deployment, and counts what AWS would charge for.

import { hours, type Job, minutes } from 'lanekeeper';
import type { Backend } from '../lib/core/ports/backend.ts';
import type { Row, RowQuery } from '../lib/core/ports/store.ts';
import { targets } from '../lib/core/stored/names.ts';
import { milliseconds } from '../lib/core/time.ts';
import { countRowBytes } from '../lib/core/values/dynamodb-json.ts';
import type { LocalParts } from '../lib/local/assemble.ts';
import type { LambdaFunction } from '../lib/local/compute/lambda-function.ts';
import { price } from '../scripts/costs/idle-cost.ts';
import { startMetered } from '../test/jobs/scenarios/helpers.ts';
import { sum } from './measure.ts';

const requestKinds = ['reads', 'queries', 'writes', 'queueRequests', 'eventRequests'] as const;
const pricedUnits = [
  'writeUnits',
  'readUnits',
  'queueRequests',
  'eventsPublished',
  'invocations',
  'gigabyteSeconds',
] as const;

export type Usage = Record<(typeof requestKinds | typeof pricedUnits)[number], number>;

export type Deployment = ReturnType<typeof deploy>;

/** Requests take no time until `network.isSlow` is set, so that filling the table is quick. */
export function deploy(jobs: readonly Job[]) {
  const usage = buildUsage(() => 0);
  const network = { isSlow: false };
  const latency = () => milliseconds(5 + Math.floor(11 * parts.random.fraction()));
  const local = startMetered(
    // These are the deployed defaults: a queue's `maxConcurrency`, and the cleanup's schedule (plan/built-ins.ts).
    { jobs, workers: 50 },
    {
      sweepInterval: hours(1),
      sweepTimeout: minutes(15),
      latency: () => (network.isSlow ? latency() : undefined),
      wrapBackend: (backend) => countSends(backend, usage),
    },
  );
  const parts: LocalParts = local.parts;
  limitRelay(parts, network);
  countStoreRequests(parts, usage);
  countInvocations(parts, usage);
  const readUsage = (): Usage => ({ ...usage, writeUnits: local.meter.writeUnits });
  return Object.assign(local, { network, counters: usage, readUsage });
}

export const subtract = (a: Usage, b: Usage): Usage => buildUsage((unit) => a[unit] - b[unit]);

export const divide = (usage: Usage, count: number): Usage =>
  buildUsage((unit) => usage[unit] / count);

export const countRequests = (usage: Usage): number => sum(requestKinds.map((kind) => usage[kind]));

export const calculateDollars = (usage: Usage): number =>
  price(Object.fromEntries(pricedUnits.map((unit) => [unit, usage[unit]])));

function buildUsage(count: (unit: keyof Usage) => number): Usage {
  const units = [...requestKinds, ...pricedUnits];
  return Object.fromEntries(units.map((unit) => [unit, count(unit)])) as Usage;
}

/** SQS and SNS take up to ten messages in a request. */
export function countSends(backend: Backend, usage: Usage): Backend {
  const { sender } = backend;
  return {
    ...backend,
    sender: {
      knows: (target) => sender.knows(target),
      countMessages: (target) => sender.countMessages(target),
      send(target, messages, scope) {
        const isEvent = target === targets.events;
        usage[isEvent ? 'eventRequests' : 'queueRequests'] += Math.ceil(messages.length / 10);
        if (isEvent) usage.eventsPublished += messages.length;
        return sender.send(target, messages, scope);
      },
    },
  };
}

/**
 * Code takes no simulated time, but on AWS the relay's CPU limits it to about 90 jobs a second for each shard of the
 * stream (docs/reference/limits.md). Without that limit, no number of cancellations could hold up the other jobs.
 * We allow only 90 changes a second, which is cautious, because a job brings the relay about two changes.
 */
function limitRelay({ relay, clock }: LocalParts, network: { readonly isSlow: boolean }): void {
  const invoke = relay.invoke.bind(relay);
  relay.invoke = async (event) => {
    if (network.isSlow) await clock.sleep(milliseconds(11 * event.Records.length));
    return invoke(event);
  };
}

/** DynamoDB charges a read unit for each started 4 KB of a row or a page, and half as much for a page of an index. */
function countStoreRequests({ store }: LocalParts, usage: Usage): void {
  const { read, query, commit } = store;
  const countUnits = (bytes: number) => Math.max(1, Math.ceil(bytes / 4_096));
  store.read = async (table, key) => {
    const row = await read(table, key);
    usage.reads += 1;
    usage.readUnits += countUnits(countRowBytes(row ?? {}));
    return row;
  };
  store.commit = (writes, scope) => {
    usage.writes += 1;
    return commit(writes, scope);
  };
  store.query = async function* (table: string, selection: RowQuery): AsyncIterable<Row> {
    const { index, limit = Number.POSITIVE_INFINITY, pageSize = limit } = selection;
    let [rows, bytes] = [0, 0];
    try {
      for await (const row of query(table, selection)) {
        rows += 1;
        bytes += countRowBytes(row);
        yield row;
      }
    } finally {
      const pages = Math.max(1, Math.ceil(rows / pageSize), Math.ceil(bytes / 2 ** 20));
      usage.queries += pages;
      usage.readUnits += pages * countUnits(bytes / pages) * (index === undefined ? 1 : 0.5);
    }
  };
}

/** An invocation for a queue also costs two requests to SQS, which receive and delete its batch. */
function countInvocations(parts: LocalParts, usage: Usage): void {
  function watch<Event>(lambda: LambdaFunction<Event>, gigabytes: number, queueRequests = 0): void {
    const invoke = lambda.invoke.bind(lambda);
    lambda.invoke = async (event) => {
      const startedAt = parts.clock.now();
      usage.invocations += 1;
      usage.queueRequests += queueRequests;
      try {
        return await invoke(event);
      } finally {
        usage.gigabyteSeconds += (gigabytes * (parts.clock.now() - startedAt)) / 1_000;
      }
    };
  }
  watch(parts.relay, 0.5);
  watch(parts.sweeper, 0.5);
  watch(parts.timer, 0.25);
  watch(parts.waker, 0.25, 2);
  for (const { lambda } of parts.queueWorkers.values())
    if ('invoke' in lambda) watch(lambda, 0.5, 2);
}
