import { type Duration, formatDuration } from '../../../../lib/core/time.ts';
import { isFailure, minutes } from '../../../../lib/index.ts';
import type { SimulatedEnvironment } from '../../../../lib/local/simulation/plan.ts';

/** The actions of a run that are under way. A scenario doesn't await one, because a fault may delay its response. */
export class PendingActions {
  readonly #local: SimulatedEnvironment;
  #count = 0;
  #unexpectedError: unknown;

  constructor(local: SimulatedEnvironment) {
    this.#local = local;
  }

  track(action: Promise<unknown>): void {
    this.#count += 1;
    void action
      .catch((error: unknown) => {
        if (!isExpectedError(error)) this.#unexpectedError ??= error;
      })
      .finally(() => {
        this.#count -= 1;
      });
  }

  /** Waits for all actions, and throws the first error that a client wouldn't expect. */
  async finish(): Promise<void> {
    await this.advanceWhile(() => this.#count > 0);
    if (this.#unexpectedError !== undefined) throw this.#unexpectedError;
  }

  async advanceWhile(condition: () => boolean): Promise<void> {
    for (let steps = 0; steps < 100 && condition(); steps++) {
      await this.#local.clock.advance(minutes(10));
      await this.#local.runUntilIdle();
    }
  }
}

/** A client must expect errors from lanekeeper and the AWS SDK, for example in an outage. This one does not retry. */
function isExpectedError(error: unknown): boolean {
  return isFailure(error) || (error instanceof Error && '$metadata' in error);
}

export function formatAction({ kind, wait, ...fields }: { kind: string; wait: Duration }): string {
  const details = Object.keys(fields).length > 0 ? ` ${JSON.stringify(fields)}` : '';
  return `${kind}${details}${wait > 0 ? `, then wait ${formatDuration(wait)}` : ''}`;
}
