import { Logger } from '@aws-lambda-powertools/logger';
import { Metrics } from '@aws-lambda-powertools/metrics';
import { fifoHandler, type Observer } from 'lanekeeper';
import { tracingObserver } from 'lanekeeper/opentelemetry';
import {
  combineObservers,
  correlationReplacer,
  logObserver,
  metricsObserver,
} from 'lanekeeper/telemetry';
import {
  type Measurement,
  measureDuration,
  measureInterleaved,
  median,
  muteStdout,
  type Repetitions,
  roundTo,
} from '../measure.ts';
import type { BatchHandler, Work } from '../peers/work.ts';
import { type ContestantName, contestantNames, contestants } from './contestants.ts';
import { type BatchShape, context, createBatch } from './events.ts';

/** Milliseconds per batch. */
export type Durations = Readonly<Record<ContestantName, number>>;

const telemetryWarmUpRuns = 2_000;
const telemetryRuns = 5_000;

/**
 * Measures how long each contestant takes for a batch.
 *
 * Contestants that poll are measured separately. The CPU idles while they wait, which would slow down the next one.
 */
export async function measureContestants(
  shape: BatchShape,
  work: Work,
  repetitions: Repetitions,
): Promise<Durations> {
  const lambdaHandlers: Record<string, Measurement> = {};
  const pollers: Record<string, Measurement> = {};
  for (const name of contestantNames) {
    const handler = contestants[name](work);
    const measurements = handler.waitForPoll === undefined ? lambdaHandlers : pollers;
    measurements[name] = () => measureInvocation(handler, shape);
  }
  return {
    ...(await measureInterleaved(lambdaHandlers, repetitions)),
    ...(await measureInterleaved(pollers, repetitions)),
  } as Durations;
}

/** Measures a batch with one request per message, and with one per group. Returns milliseconds. */
export function measureBulkWrites(shape: BatchShape, request: () => Promise<void>) {
  const single = fifoHandler({ parse: String, handle: request });
  const bulk = fifoHandler({ parse: String, handleBatch: request });
  return measureInterleaved(
    {
      handle: () => measureInvocation(single, shape),
      handleBatch: () => measureInvocation(bulk, shape),
    },
    { rounds: 5, runsPerRound: 1 },
  );
}

async function measureInvocation(handler: BatchHandler, shape: BatchShape): Promise<number> {
  // Some handlers modify their event, so each invocation gets a new one.
  const event = createBatch(shape);
  await handler.waitForPoll?.();
  return measureDuration(() => handler(event, context));
}

/** Measures the time that logs, metrics and traces add to a message. */
export async function measureTelemetry(shape: BatchShape) {
  const off = await measureWithObserver(shape, () => {});
  const on = await muteStdout(() => measureWithObserver(shape, createFullObserver()));
  return {
    'off (µs)': roundTo(off, 2),
    'on (µs)': roundTo(on, 2),
    'added (µs)': roundTo(on - off, 2),
    ratio: roundTo(on / off, 1),
  };
}

async function measureWithObserver(shape: BatchShape, observe: Observer): Promise<number> {
  const event = createBatch(shape);
  const handler = fifoHandler({ parse: String, observe, handle: async () => {} });
  const samples: number[] = [];
  for (let run = 0; run < telemetryWarmUpRuns + telemetryRuns; run++)
    samples.push(await measureDuration(() => handler(event, context)));
  return toMicrosecondsPerMessage(median(samples.slice(telemetryWarmUpRuns)), shape);
}

/** Uses Powertools for logs and metrics, and OpenTelemetry's API without an SDK for traces. */
function createFullObserver(): Observer {
  const logger = new Logger({ serviceName: 'bench', jsonReplacerFn: correlationReplacer });
  const metrics = new Metrics({ namespace: 'bench', serviceName: 'bench' });
  return combineObservers(tracingObserver(), logObserver(logger), metricsObserver(metrics));
}

export function toMicrosecondsPerMessage(batchMs: number, shape: BatchShape): number {
  return (batchMs * 1_000) / (shape.groups * shape.messagesPerGroup);
}
