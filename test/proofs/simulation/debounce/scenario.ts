/*
 * The scenario of `npm run simulate -- --scenario debounce`, in which every run has debounced jobs.
 *
 * A plan aims its random faults at the scenario's queues. If the mixed scenario had these jobs too, they would take a
 * share of its faults and change the plan of each of its seeds.
 */

import { assertNever } from '../../../../lib/core/assert-never.ts';
import { createJobId, jobRowKey } from '../../../../lib/core/stored/job-keys.ts';
import { minutes } from '../../../../lib/index.ts';
import { isDebounced, readDebounceRow } from '../../../../lib/jobs/debounce/debounce-row.ts';
import { resetVersion } from '../../../../lib/jobs/debounce/reset-version.ts';
import { createEngine } from '../../../../lib/jobs/engine/create-engine.ts';
import type { JobRow } from '../../../../lib/jobs/row/job-row.ts';
import type {
  Scenario,
  ScenarioInstance,
  SimulatedEnvironment,
} from '../../../../lib/local/simulation/plan.ts';
import { toRecordedJob } from '../../../../lib/local/simulation/recorded-writes.ts';
import { allFaults } from '../../../../lib/local/simulation/simulate.ts';
import { enforceRoles, planRoles } from '../../../project/aws-rules/planned-roles.ts';
import { createRunChecker } from '../checkers/run-checker.ts';
import { appTable } from '../scenario/app-table.ts';
import { formatAction, PendingActions } from '../scenario/pending-actions.ts';
import { expiringJobs, indexKey, type JobName, jobs } from './jobs.ts';
import {
  type Action,
  generateWorkload,
  type OperatorAction,
  type SubmitAction,
} from './workloads.ts';

const has = (actions: readonly Action[], ...kinds: readonly Action['kind'][]) =>
  actions.some(({ kind }) => kinds.includes(kind));

export const debounceScenario: Scenario<Action> = {
  getSettings(actions) {
    const definitions = Object.values(has(actions, 'use-retention') ? expiringJobs : jobs);
    if (!has(actions, 'use-containers')) return { jobs: definitions };
    return {
      jobs: definitions.map((job) => ({ ...job, timeout: minutes(15) })),
      runOn: 'container',
    };
  },
  faults: allFaults,
  hasClientFaults: true,
  generate: generateWorkload,
  formatAction,
  start: (local) => new DebounceRun(local),
  inspect: createRunChecker,
  watchCalls: (config, fail) => enforceRoles(planRoles(config), fail),
};

/** A job may fail because of its code, its workers or an outdated retry, but never because of an outage. */
const allowedFailureCodes = [
  'requested',
  'handler-threw',
  'timed-out',
  'crashed-too-often',
  'job-superseded',
];

class DebounceRun implements ScenarioInstance<Action> {
  readonly #local: SimulatedEnvironment;
  readonly #pending: PendingActions;
  readonly #actions: Action[] = [];

  constructor(local: SimulatedEnvironment) {
    this.#local = local;
    this.#pending = new PendingActions(local);
  }

  async perform(action: Action): Promise<void> {
    this.#actions.push(action);
    this.#pending.track(this.#execute(action));
    await this.#local.clock.advance(action.wait);
  }

  /** Waits for all actions, and retries the failed jobs that block their groups. */
  async cleanUp(): Promise<void> {
    await this.#pending.finish();
    await this.#pending.advanceWhile(() => {
      const holders = this.#listUpdates().filter(
        ({ row }) => row.status === 'failed' && row.groupLock,
      );
      for (const { job, key } of holders)
        this.#pending.track(this.#local.jobs.retry(jobs[job], key));
      return holders.length > 0;
    });
  }

  async check(): Promise<void> {
    for (const { row } of this.#listUpdates()) {
      const code = row.status === 'failed' && row.erasedAt === undefined && row.failure.code;
      if (code && !allowedFailureCodes.includes(code))
        throw new Error(`job ${row.id} failed with the code ${code}`);
    }
    // check-debounce.ts covers the runs in which the highest version may rightly lose.
    if (!has(this.#actions, 'cancel', 'force-cancel', 'reset-version', 'use-retention'))
      this.#checkIndex();
  }

  /** Checks the result as a user sees it: the jobs' own table has each product's highest version, unless its job failed. */
  #checkIndex(): void {
    const versioned = this.#listUpdates().filter(
      ({ job }) => job !== 'unversioned' && job !== 'undebounced',
    );
    for (const { job, product } of versioned) {
      const ofKey = versioned.filter((each) => each.job === job && each.product === product);
      const highest = Math.max(...ofKey.map(({ version }) => version));
      if (ofKey.some(({ version, row }) => version === highest && row.status === 'failed'))
        continue;
      const indexed = this.#local.row(appTable.name, indexKey(job, product))?.['version'];
      if (indexed !== highest)
        throw new Error(
          `${job} has indexed ${product} at version ${indexed} instead of ${highest}`,
        );
    }
  }

  async #execute(action: Action): Promise<unknown> {
    switch (action.kind) {
      case 'submit':
        return this.#submit(action);
      case 'use-containers':
      case 'use-retention':
      case 'idle':
        return;
      default:
        return this.#operate(action);
    }
  }

  #submit({ job, updates }: SubmitAction): Promise<unknown> {
    const requests = updates.map(({ key, isLarge, ...input }) => ({
      key,
      input: isLarge ? { ...input, padding: 'x'.repeat(17_000) } : input,
    }));
    const [first] = requests;
    if (first && requests.length === 1) return this.#local.jobs.submit(jobs[job], first);
    return this.#local.jobs.submitMany(jobs[job], requests);
  }

  #operate({ kind, job, key }: OperatorAction): Promise<unknown> {
    const client = this.#local.jobs;
    switch (kind) {
      case 'cancel':
      case 'force-cancel':
        return client.cancel(jobs[job], key, { force: kind === 'force-cancel' });
      case 'retry':
      case 'force-retry':
        return client.retry(jobs[job], key, { force: kind === 'force-retry' });
      case 'erase':
        return client.erase(jobs[job], key);
      case 'reset-version':
        return this.#resetVersion(this.#read(job, key));
      default:
        return assertNever(kind);
    }
  }

  async #resetVersion(job: JobRow | undefined): Promise<void> {
    if (job === undefined || !isDebounced(job)) return;
    const engine = createEngine(this.#local.backend);
    const row = await readDebounceRow(engine.store, job);
    if (row !== undefined) await resetVersion(engine, job, row);
  }

  /** Lists the updates that have a job. A submission can fail in an outage, and the client doesn't repeat it. */
  #listUpdates() {
    const submissions = this.#actions.filter((action) => action.kind === 'submit');
    return submissions.flatMap(({ job, updates }) =>
      updates.flatMap((update) => {
        const row = this.#read(job, update.key);
        return row ? [{ ...update, job, row }] : [];
      }),
    );
  }

  #read(job: JobName, key: string): JobRow | undefined {
    return toRecordedJob(this.#local.row('jobs', jobRowKey(createJobId(job, key))));
  }
}
