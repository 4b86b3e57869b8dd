import type { Row, StoreCondition } from '../../../../lib/core/ports/store.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import type { Effect } from '../../../../lib/local/recorder.ts';
import type { Inspector } from '../../../../lib/local/simulation/plan.ts';
import {
  findFailedConditions,
  toRecordedJob,
} from '../../../../lib/local/simulation/recorded-writes.ts';
import { createChildrenChecker, createErasedChildChecker } from './check-children.ts';
import { createDebounceChecker } from './check-debounce.ts';
import { checkEndState } from './check-end.ts';
import { createErasedFilesChecker, createResultChecker } from './check-files.ts';
import * as jobs from './check-jobs.ts';
import { createLeaseChecker, createOutageChecker } from './check-leases.ts';
import * as outbox from './check-outbox.ts';
import { createDeletionChecker, createExpiryChecker } from './check-retention.ts';
import { rowChecker } from './check-rows.ts';
import { DynamicScheduleChecker, type FindNextRun } from './check-schedules.ts';
import * as semaphores from './check-semaphores.ts';
import { createStepChecker } from './check-steps.ts';
import { createTenantCheckers } from './check-tenants.ts';
import { createScheduleChecker, createWakeUpChecker } from './check-timer.ts';
import type { Checker, JobChange } from './checker.ts';

/**
 * Passes the effects and telemetry of a run to all checkers, and counts the effects to show which paths the run covered.
 *
 * @param findNextRun - computes the expected times of dynamic schedules. By default, lanekeeper's own function does
 */
export function createRunChecker(
  parts: LocalParts,
  count: (name: string) => void,
  findNextRun?: FindNextRun,
): Inspector {
  const checkers: readonly Checker[] = [
    rowChecker,
    createDebounceChecker(parts, count),
    ...createTenantCheckers(parts, count),
    jobs.createOwnerChecker(parts),
    jobs.createWinnerChecker(parts),
    createResultChecker(parts),
    createErasedFilesChecker(),
    createLeaseChecker(parts),
    createOutageChecker(parts),
    createStepChecker(parts),
    createWakeUpChecker(parts),
    ...parts.schedules.map((schedule) => createScheduleChecker(parts, schedule)),
    ...(parts.dueSchedulesMapping ? [new DynamicScheduleChecker(parts, count, findNextRun)] : []),
    createExpiryChecker(parts),
    createDeletionChecker(parts),
    semaphores.createGroupLockChecker(parts),
    semaphores.createOrderChecker(parts),
    semaphores.createConcurrencyChecker(parts),
    semaphores.createRateChecker(parts),
    semaphores.createStartTimeChecker(),
    semaphores.createRoomChecker(parts),
    createChildrenChecker(),
    createErasedChildChecker(parts),
    outbox.createPublicationChecker(),
    outbox.createGroupEventChecker(),
    outbox.createJobMessageChecker(),
    outbox.createEventDelayChecker(parts),
    outbox.createAlarmChecker(parts),
    jobs.createCostChecker(parts),
  ];
  return {
    checkEffect(effect) {
      for (const name of listCounterNames(effect)) count(name);
      const changes = findJobChanges(effect);
      let violation: string | undefined;
      for (const checker of checkers) {
        violation ??= checker.checkEffect?.(effect);
        for (const change of changes) violation ??= checker.checkJobChange?.(change);
      }
      return violation;
    },
    checkTelemetry(event) {
      let violation: string | undefined;
      for (const checker of checkers) violation ??= checker.checkTelemetry?.(event);
      return violation;
    },
    checkCaughtUp: (end) => checkers.map((checker) => checker.checkCaughtUp?.(end)).find(Boolean),
    checkIdle: () => semaphores.findStalledSemaphore(parts),
    checkEnd: async (hasWaitedForSweep) =>
      (await checkEndState(parts, hasWaitedForSweep))[0] ??
      checkers.map((checker) => checker.checkEnd?.()).find(Boolean),
  };
}

/** Names the responses of a call, and the guards of the conditions that refused it. */
function listCounterNames(effect: Effect): readonly string[] {
  if (effect.kind === 'create') return [`response create ${effect.result}`];
  if (effect.kind === 'send') return effect.results.map(({ kind }) => `response send ${kind}`);
  if (effect.kind === 'change-visibility')
    return effect.results.map((result) => `response visibility ${result}`);
  if (effect.kind !== 'commit') return [];

  const { result, writes, oldRows } = effect;
  const response = `response commit ${result.kind}`;
  if (result.kind !== 'refused') return [response];
  return [response, ...listFailedGuards(writes[result.index]?.when, oldRows[result.index])];
}

function listFailedGuards(conditions?: readonly StoreCondition[], row?: Row): readonly string[] {
  return findFailedConditions(conditions, row).flatMap((condition) => [
    `guard ${condition.guard}`,
    ...(condition.kind === 'any' ? listFailedGuards(condition.alternatives.flat(), row) : []),
  ]);
}

function findJobChanges(effect: Effect): readonly JobChange[] {
  if (effect.kind !== 'commit' || effect.result.kind !== 'committed') return [];
  const { actor, oldRows, newRows } = effect;
  return newRows.flatMap((newRow, index) => {
    const before = toRecordedJob(oldRows[index]);
    const after = toRecordedJob(newRow);
    return before && after && oldRows[index] !== newRow ? [{ actor, before, after }] : [];
  });
}
