// The state of one attempt of a tenant's action, and the fenced write that saves its progress in the tenant's row.

import { commitWithRetry, outageError } from '../../core/ports/commit.ts';
import type { StoreWrite } from '../../core/ports/store.ts';
import { tables } from '../../core/stored/names.ts';
import { tenantRowKey } from '../../core/stored/tenant-keys.ts';
import { addDuration, type Instant, multiply } from '../../core/time.ts';
import type { AttemptState } from '../attempt/attempt.ts';
import type { Engine } from '../engine/engine.ts';
import { interpretRow } from '../fencing.ts';
import type { AttemptInternals } from '../handler/attempt-internals.ts';
import type { JobRow, RunningJob } from '../row/job-row.ts';
import type { TenantRow } from '../row/tenant-row.ts';
import { buildCommitWrite } from '../steps/commit-step.ts';
import { noFailures } from '../transitions.ts';

/** A save is refused if the job's version has changed, for example because an earlier copy of the save succeeded. */
const maxTries = 4;

export class ActionRun {
  readonly tenant: string;
  /** Its writes stop when the attempt is over. */
  readonly engine: Engine;
  readonly #attempt: AttemptState;
  readonly #stopAt: Instant;

  constructor({ attempt, engine }: AttemptInternals, tenant: string) {
    this.tenant = tenant;
    this.engine = { ...engine, scope: attempt };
    this.#attempt = attempt;
    // The last quarter of the attempt is for finishing the current page of jobs, and for saving the progress.
    this.#stopAt = addDuration(engine.clock.now(), multiply(attempt.context.remaining(), 0.75));
  }

  /** Tells this action from the tenant's other actions. */
  get incarnation(): string {
    return this.#attempt.job.incarnation;
  }

  /** Whether a job is a child of the parent that waits for this action. */
  isSiblingOf({ parent }: JobRow): boolean {
    return parent !== undefined && parent.incarnation === this.#attempt.job.parent?.incarnation;
  }

  /** Whether to stop, and leave the remaining work to the next attempt. That includes a request to cancel the action. */
  mustPause(): boolean {
    return this.engine.clock.now() >= this.#stopAt || this.#attempt.context.signal.aborted;
  }

  /** Records that the attempt has got further, so that a timeout doesn't count as a failure. */
  noteProgress(): void {
    this.#attempt.hasProgressed = true;
  }

  /**
   * Replaces the tenant's row, or deletes it if `row` is `undefined`. The write is fenced like a `job.commit`. Otherwise:
   * 1. The action `close` sends the status `closing`, and the request is delayed.
   * 2. The action ends, and the action `reopen` deletes the row.
   * 3. The delayed request arrives, and closes the tenant for good.
   *
   * Like a saved step, the write also resets the counts of failures and crashes, because an erasure has many attempts.
   */
  async save(row: TenantRow | undefined): Promise<void> {
    const target = { table: tables.jobs, key: tenantRowKey(this.tenant), when: [] };
    const write: StoreWrite = row
      ? { ...target, kind: 'put', fields: { ...row } }
      : { ...target, kind: 'delete' };
    for (let tries = 0; tries < maxTries; tries++)
      if (await this.#attempt.sendInTurn(() => this.#tryToCommit(write))) return;
    throw outageError(
      `DynamoDB did not confirm the progress of job ${this.#attempt.job.id}. The job will be retried automatically`,
    );
  }

  async #tryToCommit(write: StoreWrite): Promise<boolean> {
    const attempt = this.#attempt;
    const { job } = attempt;
    const writes = [buildCommitWrite(job, noFailures), write];
    const commit = await attempt.saveWork(() => commitWithRetry(attempt.backend, writes, attempt));
    if (commit.kind === 'refused')
      attempt.onResponse(interpretRow(job, 'running', commit.row), 'step');
    if (commit.kind !== 'committed') return false;
    attempt.onNewRow({ ...job, ...noFailures, version: job.version + 1 } as RunningJob);
    this.noteProgress();
    return true;
  }
}
