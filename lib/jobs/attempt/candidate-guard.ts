import { AsyncLocalStorage } from 'node:async_hooks';
import { type Failure, fatal } from '../../core/failures/failure.ts';
import { findUnpromoted, notPromotedFailure } from '../candidates.ts';
import type { StepRunner } from '../steps/step-runner.ts';
import type { AttemptState } from './attempt.ts';

/** Invocations share no state through this: each value ends with the code that it was stored for. */
const currentGuard = new AsyncLocalStorage<CandidateGuard>();

/** Returns the guard of the job whose code is calling. `postgres.send` needs this, because it gets no job. */
export const findCandidateGuard = (): CandidateGuard | undefined => currentGuard.getStore();

/**
 * Keeps a running job from handing out the key of a candidate file. Otherwise:
 * 1. The job uploads a file, and saves its key in the user's table with `job.commit`.
 * 2. The worker crashes. The next attempt uploads a new file, skips the saved commit, and promotes the new file.
 * 3. The sweeper deletes the first file, at which the table still points.
 *
 * A refusal fails the job even if its code catches the error, which it could take for a failed condition.
 */
export class CandidateGuard {
  readonly #attempt: AttemptState;
  readonly #steps: StepRunner;
  /** The name of each file of this attempt, with the step that wrote it, if any. */
  readonly #writers = new Map<string, string | undefined>();

  constructor(attempt: AttemptState, steps: StepRunner) {
    this.#attempt = attempt;
    this.#steps = steps;
  }

  /** Runs the job's code, in which {@link findCandidateGuard} finds this guard. */
  run<T>(code: () => T): T {
    return currentGuard.run(this, code);
  }

  noteFile(name: string): void {
    this.#writers.set(name, this.#steps.runningStep);
  }

  /** @throws Failure `file-not-promoted` if a value that others will read names a candidate */
  checkValue(subject: string, value: unknown): void {
    const name = findUnpromoted(this.#attempt.job, value);
    if (name !== undefined) this.#refuse(notPromotedFailure(subject, name));
  }

  /**
   * We can't see what the user's own SQL stores. So it may commit only if each file was written by another step, and
   * therefore stays the same in the next attempt.
   *
   * @throws Failure `file-not-promoted`
   */
  checkSqlStep(step: string): void {
    for (const [name, writer] of this.#writers)
      if (writer === undefined || writer === step) this.#refuse(unsavedFileFailure(step, name));
  }

  #refuse(failure: Failure): void {
    // Once the attempt is over, the file may have been promoted.
    if (!this.#attempt.isOpen()) return;
    this.#steps.fail(failure);
    throw failure;
  }
}

function unsavedFileFailure(step: string, name: string): Failure {
  return fatal(
    'file-not-promoted',
    `the SQL of step "${step}" could store the key of the file "${name}", which the cleanup deletes if this attempt crashes. Write the file after this step, and return job.complete({ file }). To store its key, use a consumer of the job's event`,
  );
}
