import { type FailureText, restoreFailure } from '../../core/failures/failure-text.ts';
import type { Call } from '../../core/invocation/call.ts';
import { rejectWith, type Settle } from './call.ts';
import type { StepStore } from './step-store.ts';

type FailedStep = Call & {
  readonly name: string;
  readonly rank: number;
  readonly failure: FailureText;
};

/** The steps of an attempt that have no retry left. Their errors are saved only if the code catches one and goes on. */
export class FailedSteps {
  readonly #steps: FailedStep[] = [];

  /** Returns the function that hands the error to the code. */
  add(step: FailedStep): Settle {
    this.#steps.push(step);
    return rejectWith(step, step.failure);
  }

  /** Call this only if the code has gone on: an error that it awaited was then caught. */
  hasCaught(): boolean {
    return this.#steps.some(({ promise }) => promise.isAwaited);
  }

  /** @throws the first error, unless the code has caught one */
  throwDroppedError(): void {
    const [failed] = this.#steps;
    if (failed && !this.hasCaught()) throw restoreFailure(failed.failure);
  }

  /** The code acts on an error, for example with a refund, so the failed steps must not succeed in a later run. */
  async save(store: StepStore): Promise<void> {
    const steps = this.#steps.splice(0);
    await Promise.all(
      steps.map(({ name, rank, failure }) => store.saveFailure(name, rank, failure)),
    );
  }
}
