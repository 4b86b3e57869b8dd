/*
 * Pairs the skips that DynamoDB has accepted with the events `scheduled-runs-skipped`, for check-schedules.ts.
 *
 * An event isn't part of the write, so two faults can break the pairing. A worker can die between the write and the
 * event. And a worker whose response was lost reports its skip even if the second copy of the write is refused.
 */

import type { TelemetryEvents } from '../../../../lib/core/telemetry/telemetry-event.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';

type Report = TelemetryEvents['scheduled-runs-skipped'];

export type SkipReason = Report['reason'];

/** The input of a dynamic schedule becomes invalid only through a deployment, which no scenario has. */
export const skipCases = [
  'reported-late',
  'reported-missed',
  'reported-replaced',
  'reported-overlap',
  'reported-tenant-closed',
] as const;

interface Skip {
  readonly schedule: string;
  readonly count: number;
  readonly actor: string;
  /** Says for each reason whether it would be true. */
  readonly truths: Readonly<Record<SkipReason, boolean>>;
}

export class SkipReports {
  readonly #parts: LocalParts;
  readonly #count: (name: string) => void;
  readonly #unreported = new Set<Skip>();
  /** The refused skips of workers that have lost a response. */
  readonly #doubtful = new Set<Pick<Skip, 'count'>>();
  readonly #lostWorkers = new Set<string>();

  constructor(parts: LocalParts, count: (name: string) => void) {
    this.#parts = parts;
    this.#count = count;
  }

  noteSkip(skip: Skip): void {
    this.#unreported.add(skip);
  }

  noteRefusedSkip(actor: string, count: number): void {
    if (this.#hadFault(actor, 'loseResponse', 'arriveLate')) this.#doubtful.add({ count });
  }

  noteLostInvocation(actor: string): void {
    this.#lostWorkers.add(actor);
  }

  checkReport({ schedule, count, reason }: Report): string | undefined {
    const skip = [...this.#unreported].findLast(
      (each) => each.schedule === schedule && each.count === count && each.truths[reason],
    );
    if (skip !== undefined) {
      this.#unreported.delete(skip);
      return this.#countRuns(`reported-${reason}`, count);
    }
    const doubtful = [...this.#doubtful].find((each) => each.count === count);
    if (doubtful === undefined)
      return `schedule ${schedule} reported ${count} runs as ${reason}, but made no such skip`;
    this.#doubtful.delete(doubtful);
    return this.#countRuns('extra-reports-after-lost-response', count);
  }

  findUnreportedSkip(): string | undefined {
    for (const { schedule, count, actor } of this.#unreported) {
      const isExcused =
        this.#lostWorkers.has(actor) ||
        this.#hadFault(actor, 'crash', 'freeze', 'loseResponse', 'arriveLate');
      if (!isExcused) return `schedule ${schedule} skipped ${count} runs without a report`;
      this.#countRuns('unreported-after-fault', count);
    }
    return undefined;
  }

  #hadFault(actor: string, ...kinds: readonly string[]): boolean {
    const { triggered } = this.#parts.faults;
    return triggered.some(({ kind, target }) => target === actor && kinds.includes(kind));
  }

  #countRuns(name: string, count: number): undefined {
    for (let run = 0; run < count; run++) this.#count(name);
  }
}
