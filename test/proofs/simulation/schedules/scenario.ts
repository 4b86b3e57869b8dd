/*
 * The scenario of `npm run simulate -- faults --scenario schedules`, in which clients create, replace and remove dynamic
 * schedules around a change of daylight saving time. checkers/check-schedules.ts watches the runs, and this file checks
 * that each schedule ends with the settings that its callers expect.
 */

import { assertNever } from '../../../../lib/core/assert-never.ts';
import { durations } from '../../../../lib/core/resources/timeouts-and-sizes.ts';
import { tenantAction } from '../../../../lib/index.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import type {
  Inspector,
  Scenario,
  ScenarioInstance,
  SimulatedEnvironment,
} from '../../../../lib/local/simulation/plan.ts';
import { allFaults } from '../../../../lib/local/simulation/simulate.ts';
import { enforceRoles, planRoles } from '../../../project/aws-rules/planned-roles.ts';
import { findWrittenJobs } from '../checkers/checker.ts';
import { createRunChecker } from '../checkers/run-checker.ts';
import { formatAction, PendingActions } from '../scenario/pending-actions.ts';
import { clockChanges, findExpectedRun } from './calendar.ts';
import { type Change, editor, scheduled } from './jobs.ts';
import { type Action, generateWorkload, slots } from './workloads.ts';

export const scheduleScenario: Scenario<Action> = {
  getSettings(actions) {
    const start = actions.find((action) => action.kind === 'start-at');
    const now = new Date(start?.time ?? '2026-01-01T00:00Z');
    return { jobs: [...Object.values(scheduled), editor], now };
  },
  faults: allFaults.filter((fault) => fault !== 'shutdown'),
  hasClientFaults: true,
  generate: generateWorkload,
  formatAction,
  start: (local) => new ScheduleRun(local),
  inspect: inspectSchedules,
  watchCalls: (config, fail) => enforceRoles(planRoles(config), fail),
};

/** Counts the runs that have jobs on both sides of a clock change, from schedules in the zone of that change. */
function inspectSchedules(parts: LocalParts, count: (name: string) => void): Inspector {
  const general = createRunChecker(parts, count, findExpectedRun);
  const start = parts.clock.now();
  const changeAt = Math.min(...clockChanges.map(({ time }) => time).filter((time) => time > start));
  const sides = new Set<boolean>();
  return {
    ...general,
    checkEffect(effect) {
      const row = effect.kind === 'commit' ? effect.oldRows[0] : undefined;
      const hasClockChanges = (row?.['timeZone'] ?? 'UTC') !== 'UTC';
      if (hasClockChanges && findWrittenJobs(effect).length > 0) sides.add(effect.time >= changeAt);
      return general.checkEffect(effect);
    },
    checkEnd(hasWaitedForSweep) {
      if (sides.size === 2) count('schedules seeds-across-clock-change');
      return general.checkEnd(hasWaitedForSweep);
    },
  };
}

/** A request to change a schedule. */
interface Call extends Change {
  readonly startedAt: number;
  /** The key of the job that makes the change, unless the client makes it directly. */
  readonly editorKey?: string;
  /** When the caller learned that the change had been made. Without that, the change may or may not have been made. */
  confirmedAt?: number;
}

class ScheduleRun implements ScenarioInstance<Action> {
  readonly #local: SimulatedEnvironment;
  readonly #pending: PendingActions;
  readonly #calls: Call[] = [];
  readonly #erasedTenants = new Set<string | undefined>();

  constructor(local: SimulatedEnvironment) {
    this.#local = local;
    this.#pending = new PendingActions(local);
  }

  async perform(action: Action): Promise<void> {
    this.#pending.track(this.#execute(action));
    await this.#local.clock.advance(action.wait);
  }

  cleanUp(): Promise<void> {
    return this.#pending.finish();
  }

  async check(): Promise<void> {
    // A fault that hasn't triggered yet can still delay these reads.
    for (const slot of slots) this.#pending.track(this.#checkSchedule(slot));
    await this.#pending.finish();
  }

  async #execute(action: Action): Promise<unknown> {
    const { jobs: client, clock } = this.#local;
    switch (action.kind) {
      case 'start-at':
        return;
      case 'call': {
        const { job, key, settings } = action;
        const call: Call = { ...action, startedAt: clock.now() };
        this.#calls.push(call);
        if (settings) await client.schedule(scheduled[job], { key, ...settings });
        else await client.unschedule(scheduled[job], key);
        call.confirmedAt = clock.now();
        return;
      }
      case 'edit': {
        const { key, changes, isStep } = action;
        for (const change of changes)
          this.#calls.push({ ...change, startedAt: clock.now(), editorKey: key });
        return client.submit(editor, { key, input: { changes, isStep } });
      }
      case 'act': {
        const input = { tenant: action.tenant, action: action.action };
        if (input.action === 'erase') this.#erasedTenants.add(input.tenant);
        return client.submit(tenantAction, { key: action.key, input });
      }
      default:
        return assertNever(action);
    }
  }

  /** A schedule must not end as a call left it if another call began after that one, and has succeeded. */
  async #checkSchedule({ job, key }: Pick<Change, 'job' | 'key'>): Promise<void> {
    const client = this.#local.jobs;
    const calls = this.#calls.filter((call) => call.job === job && call.key === key);
    for (const call of calls) {
      const view = call.editorKey && (await client.get(editor, call.editorKey));
      if (view && view.status === 'succeeded')
        call.confirmedAt = view.endedAt + durations.clockSkew;
    }
    const confirmed = calls.filter(({ confirmedAt }) => confirmedAt !== undefined);
    const lastStart = Math.max(...confirmed.map(({ startedAt }) => startedAt));
    const latest = calls.filter(({ confirmedAt = lastStart }) => confirmedAt >= lastStart);

    const view = await client.getSchedule(scheduled[job], key);
    const revision = view?.input.revision;
    const mayBeMissing =
      confirmed.length === 0 ||
      latest.some(({ settings }) => this.#erasedTenants.has(settings?.input.tenant));
    const isLatest = latest.some(({ settings }) => settings?.input.revision === revision);
    if (!isLatest && !(view === undefined && mayBeMissing))
      throw new Error(`schedule ${job}/@${key} has ended with the outdated revision ${revision}`);

    const listed = await Array.fromAsync(client.listSchedules(scheduled[job]));
    if (listed.find((each) => each.key === key)?.input.revision !== revision)
      throw new Error(`the list of schedules is wrong about ${job}/@${key}`);
  }
}
