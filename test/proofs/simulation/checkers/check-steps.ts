import { durations } from '../../../../lib/core/resources/timeouts-and-sizes.ts';
import { elapsed, type Instant } from '../../../../lib/core/time.ts';
import type { JobRow } from '../../../../lib/jobs/row/job-row.ts';
import { findRecord, type WaitRecord } from '../../../../lib/jobs/row/records.ts';
import { hasOutcome } from '../../../../lib/jobs/steps/waits/waits.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import type { EffectOf } from '../../../../lib/local/recorder.ts';
import { type Checker, readJob } from './checker.ts';
import { listForgotten } from './step-rules.ts';

/**
 * Checks that no saved step runs again, that each step has its own key, and that all runs get the same saved results.
 * After a retry has forgotten a step or wait, that counts as another one, except that a step that failed keeps its key.
 */
export function createStepChecker(parts: LocalParts): Checker {
  const keysByStep = new Map<string, string>();
  const stepsByKey = new Map<string, string>();
  const resultsByCall = new Map<string, string>();
  const forgotten: { label: string; generation: number; keepsKey: boolean }[] = [];

  const listRetries = (label: string) => forgotten.filter((each) => each.label === label);

  function checkStart(job: JobRow, { name, attempt, idempotencyKey }: EffectOf<'step-started'>) {
    const label = `step "${name}" of job ${attempt.idempotencyKey}`;
    const repeats = listRetries(label).filter(
      ({ generation, keepsKey }) => generation < attempt.generation && !keepsKey,
    );
    const step = `${label} (run ${repeats.length + 1})`;
    const saved = findRecord(job, 'step', name);
    // A worker that has lost its job can't know what later ones have saved.
    if (saved !== undefined && saved.generation <= attempt.generation)
      return `${step} ran again, although generation ${saved.generation} had saved it`;
    if (!matchesFirst(keysByStep, step, idempotencyKey))
      return `${step} got a second idempotency key`;
    if (!matchesFirst(stepsByKey, idempotencyKey, step))
      return `${step} got the idempotency key of another step`;
    return undefined;
  }

  function checkReturn(
    job: JobRow,
    { call, name, attempt, json, time }: EffectOf<'call-returned'>,
  ) {
    const label = `${call} "${name}" of job ${attempt.idempotencyKey}`;
    // A worker that has lost its job may still return what a retry has forgotten since.
    if (listRetries(label).some(({ generation }) => generation >= attempt.generation))
      return undefined;
    const wait = call === 'wait' ? findRecord(job, call, name) : undefined;
    if (!isSaved(job, call, name)) return `${label} returned before it was saved`;
    if (isEarly(wait, time)) return `${label} ended before its time`;
    return matchesFirst(resultsByCall, label, json)
      ? undefined
      : `${label} returned another result than before`;
  }

  return {
    checkJobChange({ before, after }) {
      for (const { kind, name } of listForgotten({ before, after })) {
        const label = `${kind} "${name}" of job ${before.id}:${before.incarnation}`;
        const keepsKey = findRecord(before, 'step', name)?.failure !== undefined;
        forgotten.push({ label, generation: before.generation, keepsKey });
        resultsByCall.delete(label);
      }
      return undefined;
    },
    checkEffect(effect) {
      if (effect.kind !== 'step-started' && effect.kind !== 'call-returned') return undefined;
      const { id, idempotencyKey } = effect.attempt;
      const job = readJob(parts, id);
      // An attempt can outlive the data of its job.
      if (
        job === undefined ||
        job.erasedAt !== undefined ||
        !idempotencyKey.endsWith(job.incarnation)
      )
        return undefined;
      return effect.kind === 'step-started' ? checkStart(job, effect) : checkReturn(job, effect);
    },
  };
}

function isSaved(job: JobRow, call: 'step' | 'wait', name: string): boolean {
  return call === 'wait' ? hasOutcome(job, name) : findRecord(job, call, name) !== undefined;
}

/** A timeout may come early by the clock skew, and the worker's clock may be ahead by as much. */
function isEarly(wait: WaitRecord | undefined, now: Instant): boolean {
  if (wait === undefined || wait.notificationId !== undefined) return false;
  return elapsed(now, wait.until) > 2 * durations.clockSkew;
}

/** Remembers the first value of each key, and compares later ones with it. */
function matchesFirst(values: Map<string, string>, key: string, value: string): boolean {
  if (!values.has(key)) values.set(key, value);
  return values.get(key) === value;
}
