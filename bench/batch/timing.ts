import {
  type Measurement,
  measureDuration,
  measureInterleaved,
  type Repetitions,
} from '../measure.ts';
import type { BatchHandler, Work } from '../peers/work.ts';
import { type ContestantName, contestantNames, contestants } from './contestants.ts';
import { type BatchShape, context, createBatch } from './events.ts';

/** Milliseconds per batch. */
export type Durations = Readonly<Record<ContestantName, number>>;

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

async function measureInvocation(handler: BatchHandler, shape: BatchShape): Promise<number> {
  // Some handlers modify their event, so each invocation gets a new one.
  const event = createBatch(shape);
  await handler.waitForPoll?.();
  return measureDuration(() => handler(event, context));
}

export function toMicrosecondsPerMessage(batchMs: number, shape: BatchShape): number {
  return (batchMs * 1_000) / (shape.groups * shape.messagesPerGroup);
}
