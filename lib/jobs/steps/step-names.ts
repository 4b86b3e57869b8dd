/*
 * Checks the names of the steps and waits that a job's code calls, for the step runner.
 *
 * Each attempt runs the code from the beginning, and finds the results of earlier attempts by their names. So no two
 * steps may have the same name, and no two waits. The code must also call every saved step and wait again before it
 * starts new work. If it doesn't, a deployment has probably changed it, and the attempt fails with `steps-changed`.
 */

import { type Failure, fatal, transient } from '../../core/failures/failure.ts';
import { checkKeyText } from '../../core/ids.ts';
import type { JobRow } from '../row/job-row.ts';
import { listRecords, type WaitRecord } from '../row/records.ts';
import type { OpenWait } from './waits/waits.ts';

export class StepNames {
  /** The steps and waits that the code has called in this attempt, as labels such as `step "charge"`. */
  readonly #called = new Set<string>();
  /**
   * The saved steps and waits that the code has not called yet. Each label maps to a *rank*, which is its number in the
   * order in which the job's steps and waits have ended. A wait that hasn't ended counts as `Infinity`.
   */
  readonly #missing = new Map<string, number>();

  constructor(job: JobRow) {
    for (const kind of ['step', 'wait'] as const)
      for (const [name, { rank = Number.POSITIVE_INFINITY }] of listRecords(job, kind))
        this.#missing.set(`${kind} "${name}"`, rank);
  }

  get hasCalledAllSaved(): boolean {
    return this.#missing.size === 0;
  }

  /**
   * Returns the lowest rank among the saved results that the code has not asked for yet, or `Infinity` if there are
   * none. The runner holds back results with a higher rank, so that every attempt gets them in the same order.
   */
  findFirstMissingRank(): number {
    return Math.min(...this.#missing.values());
  }

  /**
   * Records that the code has called a step or a wait.
   *
   * @param outerStep - the step inside whose function the call was made, if any
   * @throws Failure `step-name-invalid`, `nested-step` or `duplicate-step`
   */
  add(kind: 'step' | 'wait', name: string, outerStep: string | undefined): void {
    checkKeyText(name, 'step-name-invalid', `the name of a ${kind}`);
    const label = `${kind} "${name}"`;
    if (outerStep !== undefined)
      throw fatal(
        'nested-step',
        `${label} was called inside step "${outerStep}": call it before or after that step`,
      );
    if (this.#called.has(label))
      throw fatal(
        'duplicate-step',
        `${label} was called twice in one run: add something to its name, such as an item's id. job.waitFor(…) takes a name in the option "as". To retry a step, throw an error inside it instead, because a new name gets a new idempotency key`,
      );
    this.#called.add(label);
    this.#missing.delete(label);
  }

  /**
   * Throws if the code has skipped a saved step or wait. The runner checks this before it starts new work, because a
   * step that was renamed would otherwise run a second time under its new name.
   *
   * @throws Failure `steps-changed`. The job is retried, since the next worker may have the right code.
   */
  requireAllSavedCalled(): void {
    const missing = [...this.#missing.keys()];
    if (missing.length === 0) return;
    const rest = missing.length > 3 ? ` and ${missing.length - 3} more` : '';
    throw stepsChangedFailure(
      `the job has saved ${missing.slice(0, 3).join(', ')}${rest}, but its code now starts other work first. A deployment has probably inserted, renamed or removed a step`,
    );
  }
}

/**
 * Compares a saved wait (the first argument) with what the code now waits for under the same name (the second).
 * `waitsFor` is set for a `job.waitFor`, `children` for a `job.all` or `job.call`, and neither for a `job.sleep`.
 *
 * @throws Failure `steps-changed` if they differ
 */
export function requireSameWait(
  { name, record }: OpenWait,
  { waitsFor, children }: Pick<WaitRecord, 'waitsFor' | 'children'>,
): void {
  if (record.waitsFor === waitsFor && record.children === children) return;
  const other = record.children === undefined ? 'job.sleep' : 'job.all or job.call';
  const call = record.waitsFor === undefined ? other : `job.waitFor("${record.waitsFor}")`;
  throw stepsChangedFailure(
    `the job has already used the name "${name}" for ${call}, but its code has changed and now uses that name for a different wait`,
  );
}

function stepsChangedFailure(mismatch: string): Failure {
  return transient(
    'steps-changed',
    `${mismatch}. Deploy code that has the job's original steps, then retry the job, which keeps its saved steps. To change the steps for new jobs only, raise codeVersion and branch on job.codeVersion`,
  );
}
