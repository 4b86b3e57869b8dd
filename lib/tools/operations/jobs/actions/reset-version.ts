/*
 * The action that makes a debounce key forget its highest version. An operator needs it after a job was submitted with
 * a version that is far too high, because every later job of that key would be superseded.
 */

import type { Store } from '../../../../core/ports/store.ts';
import {
  type DebouncedJob,
  type DebounceRow,
  isDebounced,
  isPending,
  readDebounceRow,
  readJobOfKey,
} from '../../../../jobs/debounce/debounce-row.ts';
import { findDebounceRow } from '../../../../jobs/debounce/find-row.ts';
import { resetVersion } from '../../../../jobs/debounce/reset-version.ts';
import type { Engine } from '../../../../jobs/engine/engine.ts';
import { readJobOrThrow } from '../../../../jobs/engine/malformed-rows.ts';
import type { JobRow } from '../../../../jobs/row/job-row.ts';
import type { ActionOutcome } from '../../action.ts';
import { listPresent, say, type Text } from '../../text.ts';
import { linkJobWithKey } from '../phrases.ts';
import { missing } from './outcomes.ts';
import type { ActionOf } from './requests.ts';

type Reset = ActionOf<'reset-version'>;

type Decision =
  | { readonly kind: 'reset'; readonly job: DebouncedJob; readonly row: DebounceRow }
  | { readonly kind: 'stop'; readonly outcome: ActionOutcome };

/** Our write is refused if another job with the same version becomes the newest just before it. */
const maxTries = 5;

/** @throws Failure `outage` if DynamoDB never responded, and the key still remembers the version */
export async function applyReset(engine: Engine, action: Reset): Promise<ActionOutcome> {
  const { store } = engine;
  const namedJob = await readJobOrThrow(store, action.job.id);
  for (let tries = 0; tries < maxTries; tries++) {
    const decision = await decideReset(store, action, namedJob);
    if (decision.kind === 'stop') return decision.outcome;
    if (await tryToReset(engine, decision.job, decision.row)) return describeReset(decision.row);
  }
  const message = say`The version was not reset, because further jobs with that version keep arriving. Stop them at their source, and try again.`;
  return { kind: 'refused', message };
}

/** Says what `applyReset` would do. The most harmful effect comes first. */
export async function forecastReset(
  store: Store,
  action: Reset,
  namedJob: JobRow | undefined,
): Promise<{ readonly outcome: ActionOutcome; readonly effects: readonly Text[] }> {
  const decision = await decideReset(store, action, namedJob);
  if (decision.kind === 'stop') return { outcome: decision.outcome, effects: [] };
  const { job, row } = decision;
  const newest = await readJobOfKey(store, job, row.key);
  const newestLink = linkJobWithKey(job, row.key);
  const effects = listPresent(
    say`The next job with this debounce key counts as the newest, whatever its version is. So an old update that arrives late could run too, and overwrite newer data.`,
    say`The debounce key forgets version ${String(row.version)}, which it remembers from the job ${newestLink}.`,
    newest &&
      isPending(newest) &&
      say`The job ${newestLink} has not started yet, and still runs unless you cancel it or a later job supersedes it.`,
    say`If the job has sent that version to another system that refuses older versions, reset it there too.`,
    resubmitAdvice,
  );
  return { outcome: describeReset(row), effects };
}

async function decideReset(
  store: Store,
  { version: seen }: Reset,
  job: JobRow | undefined,
): Promise<Decision> {
  const stop = (kind: ActionOutcome['kind'], message: Text) =>
    ({ kind: 'stop', outcome: { kind, message } }) as const;
  if (job === undefined) return { kind: 'stop', outcome: missing };
  if (!isDebounced(job))
    return stop('refused', say`The job is not debounced, so there is no version to reset.`);
  // Another tenant may use the same debounce key. `owner` selects the row that applies to this job's tenant.
  const { job: owner, row } = await findDebounceRow(store, job);
  if (row?.version === undefined)
    return stop(
      'refused',
      say`The job's debounce key remembers no version, so there is nothing to reset. Its next job counts as the newest, whatever its version is.`,
    );
  if (row.version !== seen)
    return stop(
      'stale',
      say`The job's debounce key has changed since you saw it: it now remembers version ${String(row.version)}. Look at the job again.`,
    );
  return { kind: 'reset', job: owner, row };
}

/**
 * Returns whether the key has forgotten the version. A refusal or an error doesn't prove that it hasn't:
 * 1. DynamoDB applies our write, but its response is lost.
 * 2. A new job becomes the newest.
 * 3. We send the write again, and DynamoDB refuses it because of that job.
 */
async function tryToReset(engine: Engine, job: DebouncedJob, row: DebounceRow): Promise<boolean> {
  async function isForgotten(): Promise<boolean> {
    const current = await readDebounceRow(engine.store, job);
    // Without a reset, a key's version only rises.
    return current?.version === undefined || current.version < Number(row.version);
  }
  try {
    if (await resetVersion(engine, job, row)) return true;
  } catch (error) {
    if (!(await isForgotten().catch(() => false))) throw error;
    return true;
  }
  return isForgotten();
}

const resubmitAdvice = say`Superseded jobs don't come back, so submit the current version under a new job key.`;

function describeReset({ version }: DebounceRow): ActionOutcome {
  const message = say`The debounce key has forgotten version ${String(version)}. ${resubmitAdvice}`;
  return { kind: 'done', message };
}
