import { type Failure, fatal, transient } from '../../core/failures/failure.ts';
import { checkKeyText } from '../../core/ids.ts';
import type { JobRow } from '../row/job-row.ts';
import { listRecords, type WaitRecord } from '../row/records.ts';
import type { OpenWait } from './waits/waits.ts';

/** Compares the steps and waits that one run calls with each other, and with those that earlier runs saved. */
export class StepNames {
  /** Labels such as `step "charge"`. */
  readonly #called = new Set<string>();
  /** The saved ones that were not called yet, with their ranks. A wait that has not ended has the rank infinity. */
  readonly #missing = new Map<string, number>();

  constructor(job: JobRow) {
    for (const kind of ['step', 'wait'] as const)
      for (const [name, { rank = Number.POSITIVE_INFINITY }] of listRecords(job, kind))
        this.#missing.set(`${kind} "${name}"`, rank);
  }

  get hasCalledAllSaved(): boolean {
    return this.#missing.size === 0;
  }

  /** Returns the lowest rank of a saved result that the code has not asked for yet. */
  findFirstMissingRank(): number {
    return Math.min(...this.#missing.values());
  }

  /** @throws Failure `step-name-invalid`, `nested-step` or `duplicate-step` */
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
        `${label} was called twice in one run: add something to its name, such as an item's id. job.waitFor(…) takes a name in the option "as"`,
      );
    this.#called.add(label);
    this.#missing.delete(label);
  }

  /**
   * Call this before any new work, because a step that was renamed would run a second time.
   *
   * @throws Failure `steps-changed`. It is retried, since the next worker may have the right code.
   */
  requireAllSavedCalled(): void {
    const missing = [...this.#missing.keys()];
    if (missing.length === 0) return;
    const rest = missing.length > 3 ? ` and ${missing.length - 3} more` : '';
    throw stepsChangedFailure(
      `${missing.slice(0, 3).join(', ')}${rest}, but its code now starts other work first, as after a step was inserted, renamed or removed`,
    );
  }
}

/** @throws Failure `steps-changed` if the code uses the name of a saved wait to wait for something else */
export function requireSameWait(
  { name, record }: OpenWait,
  { waitsFor, children }: Pick<WaitRecord, 'waitsFor' | 'children'>,
): void {
  if (record.waitsFor === waitsFor && record.children === children) return;
  const other = record.children === undefined ? 'job.sleep' : 'job.all or job.call';
  const call = record.waitsFor === undefined ? other : `job.waitFor("${record.waitsFor}")`;
  throw stepsChangedFailure(`wait "${name}", for which its code no longer calls ${call}`);
}

function stepsChangedFailure(saved: string): Failure {
  return transient(
    'steps-changed',
    `the job has saved ${saved}. Deploy code that begins with what is saved, then retry the job, which keeps its saved steps. To change steps, raise codeVersion and branch on job.codeVersion`,
  );
}
