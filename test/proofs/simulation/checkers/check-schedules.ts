/*
 * The invariants of dynamic schedules. They hold for any config.
 *
 * For each schedule, the checker keeps a *ledger* with the last accepted settings, and with the time up to which each run
 * has become a job or a skip. The ledger decides which run comes next, and the progress in the row is compared with it.
 */

import type { Row, StoreWrite } from '../../../../lib/core/ports/store.ts';
import { durations } from '../../../../lib/core/resources/timeouts-and-sizes.ts';
import { createJobId } from '../../../../lib/core/stored/job-keys.ts';
import { tenantJobName } from '../../../../lib/core/stored/names.ts';
import { isDynamicScheduleRow } from '../../../../lib/core/stored/schedule-keys.ts';
import { days, formatIsoTime, type Instant, minutes } from '../../../../lib/core/time.ts';
import { toFields } from '../../../../lib/core/values/fields.ts';
import { getDefinition } from '../../../../lib/jobs/definition/job-definition.ts';
import type { DynamicSchedules } from '../../../../lib/jobs/definition/schedule-settings.ts';
import { hasEnded, type JobRow } from '../../../../lib/jobs/row/job-row.ts';
import { findNextRunTime, type Timing } from '../../../../lib/jobs/schedules/cron.ts';
import type { DynamicRow, ReplacedTimes } from '../../../../lib/jobs/schedules/dynamic-row.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import type { Effect, EffectOf } from '../../../../lib/local/recorder.ts';
import {
  isScheduleRemoval,
  isScheduleSave,
  toRecordedJob,
} from '../../../../lib/local/simulation/recorded-writes.ts';
import { findStatusChange } from './check-tenants.ts';
import { type Checker, hadFault, type JobChange, readJob } from './checker.ts';
import { type SkipReason, SkipReports, skipCases } from './skip-reports.ts';

/** The cases that this checker counts. A long run of the scenario `schedules` must reach each of them. */
export const scheduleCases = [
  'created',
  'replaced-with-new-times',
  'replaced-with-same-times',
  'replaced-while-overdue',
  'removed',
  'removed-by-erasure',
  'changed-in-writes',
  'runs-submitted',
  'runs-skipped',
  'runs-refused-after-change',
  ...skipCases,
] as const;

export type FindNextRun = (timing: Timing, after: Instant) => Instant;

interface Ledger {
  /** It is `undefined` while the schedule is removed. */
  settings?: DynamicRow | undefined;
  /** When the last save or removal was accepted. */
  changedAt: number;
  /** The time of the last run that was submitted or skipped, and the time from which the current times count. */
  handledUntil: number;
  startsAt: number;
  /** The schedule's earlier times. Each of their runs that was due before their replacement must be reported too. */
  replaced: readonly ReplacedTimes[];
  /** The job of the last submitted run, and when that job first ended. */
  lastJob?: { readonly id: JobRow['id']; endedAt: number };
}

type Commit = EffectOf<'commit'>;

/** A worker's clock can be wrong, and a transaction's rows can take three seconds to become visible. */
const tolerance = durations.clockSkew + 3_000;

/** A run can be a minute late after a save. The rest is for slow requests. */
const maxHealthyDelay = minutes(2);

export class DynamicScheduleChecker implements Checker {
  readonly #parts: LocalParts;
  readonly #count: (name: (typeof scheduleCases)[number]) => void;
  readonly #findNext: FindNextRun;
  readonly #reports: SkipReports;
  /** By the partition key of the schedule's row. */
  readonly #ledgers = new Map<unknown, Ledger>();
  readonly #incarnations = new Set<unknown>();
  /** By tenant, the last period in which it was not open. */
  readonly #closures = new Map<string | undefined, { start: number; end: number }>();
  readonly #erasedTenants = new Set<string | undefined>();
  readonly #failedSchedules = new Set<string>();

  constructor(parts: LocalParts, count: (name: string) => void, findNext = findNextRunTime) {
    this.#parts = parts;
    this.#count = (name) => count(`schedules ${name}`);
    this.#findNext = findNext;
    this.#reports = new SkipReports(parts, (name) => count(`schedules ${name}`));
  }

  checkEffect(effect: Effect): string | undefined {
    if (effect.kind === 'invocation-lost') this.#reports.noteLostInvocation(effect.actor);
    if (effect.kind !== 'commit') return undefined;
    const violations = effect.writes.map((write, index) =>
      isDynamicScheduleRow(write.key) ? this.#checkWrite(effect, write, index) : undefined,
    );
    return violations.find(Boolean) ?? this.#checkTenantChange(effect);
  }

  checkJobChange({ after }: JobChange): undefined {
    if (!hasEnded(after)) return;
    for (const { lastJob } of this.#ledgers.values())
      if (lastJob?.id === after.id)
        lastJob.endedAt = Math.min(lastJob.endedAt, this.#parts.clock.now());
  }

  checkTelemetry: NonNullable<Checker['checkTelemetry']> = (event) => {
    if (event.kind === 'timer-failed') this.#failedSchedules.add(event.subject);
    if (event.kind === 'schedules-not-deployed')
      return `the schedules of ${event.jobName} were reported as not deployed`;
    const isDynamicSkip = event.kind === 'scheduled-runs-skipped' && event.schedule.includes('/@');
    return isDynamicSkip ? this.#reports.checkReport(event) : undefined;
  };

  checkCaughtUp(end: Instant): string | undefined {
    for (const ledger of this.#ledgers.values()) {
      const [runTime] = this.#listOpenRuns(ledger, end);
      if (ledger.settings && runTime !== undefined)
        return `schedule ${formatId(ledger.settings)} never handled its run at ${formatIsoTime(runTime)}`;
    }
    return undefined;
  }

  checkEnd(): string | undefined {
    return this.#reports.findUnreportedSkip();
  }

  #checkWrite(commit: Commit, write: StoreWrite, index: number): string | undefined {
    const [before, after] = [commit.oldRows[index], commit.newRows[index]];
    const isChange = isScheduleSave(write) || isScheduleRemoval(write);
    if (commit.result.kind !== 'committed' || after === undefined)
      return isChange ? undefined : this.#noteRefusedRun(commit, write, before);

    // DynamoDB deletes a tombstone after a day, and the schedule then starts from nothing.
    const known = before && this.#ledgers.get(write.key['pk']);
    const ledger = known ?? { changedAt: 0, handledUntil: 0, startsAt: 0, replaced: [] };
    this.#ledgers.set(write.key['pk'], ledger);
    if (!isChange) return this.#checkProgress(commit, ledger, before, after);

    const violation =
      this.#checkFence(commit, ledger, after) ??
      (isScheduleSave(write)
        ? this.#recordSave(commit, ledger, after as unknown as DynamicRow)
        : this.#recordRemoval(commit, ledger));
    ledger.changedAt = commit.time;
    return violation;
  }

  #noteRefusedRun({ actor }: Commit, write: StoreWrite, row: Row | undefined): undefined {
    const isOutdated = write.when.some(
      (each) => 'value' in each && each.field === 'incarnation' && each.value !== row?.[each.field],
    );
    if (isOutdated) this.#count('runs-refused-after-change');
    const count = write.kind === 'update' ? toFields(write.add)['skippedRuns'] : undefined;
    if (count !== undefined) this.#reports.noteRefusedSkip(actor, Number(count));
  }

  /** Checks that no change is applied twice, and that no delayed call undoes a change that it hasn't seen. */
  #checkFence({ writes, actor }: Commit, ledger: Ledger, row: Row): string | undefined {
    const subject = `a change of ${row['pk']} by ${actor}`;
    if (this.#incarnations.has(row['incarnation'])) return `${subject} was applied twice`;
    this.#incarnations.add(row['incarnation']);
    if (writes.length > 1) return void this.#count('changed-in-writes');
    const preparedAt = Number(row['savedAt'] ?? Number(row['ttl']) * 1_000 - days(1));
    if (preparedAt + tolerance >= ledger.changedAt) return undefined;
    return `${subject} arrived late, and undid a newer change`;
  }

  #recordSave({ writes, time }: Commit, ledger: Ledger, row: DynamicRow): undefined {
    const old = ledger.settings;
    const hasSameTimes = old?.cron === row.cron && old.timeZone === row.timeZone;
    if (old === undefined) this.#count('created');
    else this.#count(hasSameTimes ? 'replaced-with-same-times' : 'replaced-with-new-times');
    if (this.#listOpenRuns(ledger, time).length > 0) this.#count('replaced-while-overdue');

    // A save in `writes` reads the row, but doesn't require it to stay unchanged. If another change comes between that
    // read and the commit, the save's times start where they would have started without the other change.
    const hasReadEarlier =
      ledger.changedAt + tolerance >= row.savedAt || hadFault(this.#parts, 'freeze');
    if (writes.length > 1 && hasReadEarlier) adoptTimes(ledger, row);
    else if (!hasSameTimes) restartTimes(ledger, row.savedAt);
    ledger.settings = row;
  }

  #recordRemoval({ actor }: Commit, ledger: Ledger): string | undefined {
    const { settings } = ledger;
    ledger.settings = undefined;
    if (settings === undefined) return undefined;
    if (!actor.startsWith(`job-${tenantJobName} `)) return void this.#count('removed');
    this.#count('removed-by-erasure');
    if (this.#erasedTenants.has(settings.tenant)) return undefined;
    return `${actor} removed schedule ${formatId(settings)}, whose tenant was not being erased`;
  }

  /** Checks that each run that a write passes has become either a job or a skip. */
  #checkProgress(commit: Commit, ledger: Ledger, before: Row | undefined, after: Row) {
    const { settings } = ledger;
    if (settings === undefined) return `${commit.actor} advanced the removed ${after['pk']}`;
    const until = Number(after['handledUntil'] ?? 0) as Instant;
    const job = findNewJob(commit);
    const skipped = countSkippedRuns(after) - countSkippedRuns(before);
    if (until === ledger.handledUntil && job === undefined && skipped === 0) return undefined;

    const runTimes = this.#listOpenRuns(ledger, until);
    const isReplaced = this.#listReplacedRuns(ledger).includes(until);
    if (isReplaced && skipped === 0) return `${commit.actor} submitted a run of replaced times`;
    const handled = Math.max(1, skipped + (job ? 1 : 0));
    ledger.handledUntil = until;
    const problem =
      this.#checkTimes(commit, ledger, runTimes, handled) ??
      (skipped > 0
        ? this.#checkSkip(commit, ledger, settings, { runTimes, isReplaced })
        : this.#checkRun(ledger, settings, until, job));
    return problem && `schedule ${formatId(settings)} ${problem} (${formatIsoTime(until)})`;
  }

  /** @param handled - how many runs the write has submitted or skipped */
  #checkTimes({ time }: Commit, ledger: Ledger, runTimes: readonly Instant[], handled: number) {
    const { handledUntil, changedAt } = ledger;
    if (runTimes.at(-1) !== handledUntil || handledUntil > time + tolerance)
      return 'handled a run that was not due';
    if (runTimes.length !== handled) return `handled ${handled} of ${runTimes.length} due runs`;
    const isLate = time - Math.max(Number(runTimes[0]), changedAt) > maxHealthyDelay;
    const isExcused = this.#parts.faults.triggered.length > 0;
    return isLate && !isExcused ? 'was late in a run without faults' : undefined;
  }

  /** @param newJob - is `undefined` if the transaction has created no job, which is right if the job exists already */
  #checkRun(ledger: Ledger, settings: DynamicRow, runTime: Instant, newJob: JobRow | undefined) {
    this.#count('runs-submitted');
    const id = createJobId(settings.name, `@${settings.key}/${formatIsoTime(runTime)}`);
    const job = newJob ?? readJob(this.#parts, id);
    if (job?.id !== id) return 'submitted no job with the right key';
    const wasBusy = ledger.lastJob?.endedAt === Number.POSITIVE_INFINITY;
    ledger.lastJob = { id, endedAt: hasEnded(job) ? 0 : Number.POSITIVE_INFINITY };
    if (newJob === undefined) return undefined;

    if (job.input !== settings.input || job.tenant !== settings.tenant)
      return `submitted the input ${job.input} instead of ${settings.input}`;
    if (wasBusy && this.#getRules(settings).overlap === 'skip')
      return 'submitted a job although its last job was unfinished';
    const closure = this.#closures.get(settings.tenant);
    const wasClosed =
      closure?.end === Number.POSITIVE_INFINITY && closure.start + tolerance < runTime;
    return wasClosed ? 'submitted a job although its tenant was closed' : undefined;
  }

  #checkSkip(
    commit: Commit,
    ledger: Ledger,
    settings: DynamicRow,
    { runTimes, isReplaced }: { runTimes: readonly Instant[]; isReplaced: boolean },
  ) {
    for (const _ of runTimes) this.#count('runs-skipped');
    const { catchUp, overlap } = this.#getRules(settings);
    const schedule = formatId(settings);
    const last = runTimes.at(-1) as Instant;
    const now = commit.time + tolerance;
    // A worker decides at some time between the run and this commit, so a reason may have held at any such time.
    const heldUntil = (time = 0) => runTimes.length === 1 && time + tolerance >= last;
    const truths: Record<SkipReason, boolean> = {
      late: last + catchUp < now,
      missed: overlap === 'skip' && this.#findNext(settings, last) <= now,
      replaced: isReplaced,
      overlap: overlap === 'skip' && heldUntil(ledger.lastJob?.endedAt),
      'tenant-closed': heldUntil(this.#closures.get(settings.tenant)?.end),
      'input-invalid': this.#failedSchedules.has(schedule),
    };
    this.#reports.noteSkip({ schedule, count: runTimes.length, actor: commit.actor, truths });
    return Object.values(truths).includes(true) ? undefined : 'had no reason to skip';
  }

  #checkTenantChange(commit: Commit): string | undefined {
    const change = findStatusChange(commit);
    if (change === undefined) return undefined;
    const { before, after, tenant } = change;
    if (before === 'open')
      this.#closures.set(tenant, { start: commit.time, end: Number.POSITIVE_INFINITY });
    if (after === 'open') this.#closures.set(tenant, { start: 0, end: commit.time });
    if (after === 'erasing') this.#erasedTenants.add(tenant);
    if (after !== 'erased') return undefined;
    const left = [...this.#ledgers.values()].find(({ settings }) => settings?.tenant === tenant);
    return left?.settings && `tenant ${tenant} is erased, but has ${formatId(left.settings)}`;
  }

  /** Lists the runs up to `end` that have been neither submitted nor skipped. */
  #listOpenRuns(ledger: Ledger, end: number): readonly Instant[] {
    const { settings, handledUntil, startsAt } = ledger;
    if (settings === undefined) return [];
    const earlier = this.#listReplacedRuns(ledger);
    const current = this.#listRuns(settings, Math.max(handledUntil, startsAt, ...earlier), end);
    return [...earlier.filter((runTime) => runTime <= end), ...current];
  }

  #listReplacedRuns({ replaced, handledUntil }: Ledger): readonly Instant[] {
    const runTimes: Instant[] = [];
    for (const times of replaced) {
      const after = Math.max(handledUntil, times.startsAt, ...runTimes);
      runTimes.push(...this.#listRuns(times, after, times.replacedAt));
    }
    return runTimes;
  }

  #listRuns(timing: Timing, after: number, end: number): readonly Instant[] {
    const runTimes: Instant[] = [];
    let runTime = this.#findNext(timing, after as Instant);
    for (; runTime <= end; runTime = this.#findNext(timing, runTime)) runTimes.push(runTime);
    return runTimes;
  }

  #getRules({ name }: DynamicRow): DynamicSchedules {
    const jobs = (this.#parts.settings.jobs ?? []).map(getDefinition);
    return jobs.find((job) => job.name === name)?.dynamicSchedules as DynamicSchedules;
  }
}

function adoptTimes(ledger: Ledger, { startsAt, replaced = [] }: DynamicRow): void {
  Object.assign(ledger, { startsAt, replaced });
}

function restartTimes(ledger: Ledger, replacedAt: Instant): void {
  const { settings, replaced, startsAt } = ledger;
  const times = { startsAt: startsAt as Instant, replacedAt };
  ledger.replaced = settings ? [...replaced, { ...settings, ...times }] : [];
  ledger.startsAt = replacedAt;
}

function findNewJob({ oldRows, newRows }: Commit): JobRow | undefined {
  return newRows
    .map((row, index) => (oldRows[index] ? undefined : toRecordedJob(row)))
    .find(Boolean);
}

const countSkippedRuns = (row: Row | undefined): number => Number(row?.['skippedRuns'] ?? 0);

const formatId = ({ name, key }: DynamicRow): string => `${name}/@${key}`;
