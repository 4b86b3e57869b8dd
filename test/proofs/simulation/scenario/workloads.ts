import type { Random } from '../../../../lib/core/ports/clock.ts';
import type { RandomDelay } from '../../../../lib/local/simulation/plan.ts';
import type { PlannedFault } from '../../../../lib/local/simulation/planned-fault.ts';
import { type Action, Picker } from './actions.ts';
import { generateBrokenTarget, generateLossAtBrokenTarget } from './broken-target.ts';
import { generateBurst, generateOrderedBurst, generateWideBurst } from './bursts.ts';
import * as containers from './container-workloads.ts';
import { generateEarlySends, sendEarly } from './early-sends.ts';
import * as erasure from './erasure-workloads.ts';
import * as jobs from './job-workloads.ts';
import { generateCrashingJob, generateFewReceives } from './neighbours.ts';
import * as outbox from './outbox-workloads.ts';
import * as queues from './queue-workloads.ts';
import * as retention from './retention-workloads.ts';
import * as semaphores from './semaphore-workloads.ts';
import * as steps from './step-workloads.ts';

/** The actions of one run, and the faults that they need. The plan adds random faults to these. */
export interface Workload {
  readonly actions: readonly Action[];
  readonly faults?: readonly PlannedFault[];
  readonly jobDelay?: RandomDelay;
}

/** A round has this many seeds however many workloads there are, so a new workload takes no seed from another. */
export const seedsPerRound = 100;

/**
 * Generates either a random mix of actions, or a variation of a race that such a mix would rarely hit.
 *
 * The generators take turns, so that chance can't leave one out of a range of seeds. The turns that are left in a round
 * get a mix. Every fifth round runs in containers, in every fifth the submitters send early, and in every fifth the jobs
 * have several files.
 */
export function generateWorkload(random: Random, seed: number): Workload {
  const pick = new Picker(random);
  const workload = findTurn(seed)?.generate(pick) ?? generateMix(pick, { jobShare: 0.5 });
  const round = Math.floor(seed / seedsPerRound);
  if (round % 5 === 2) return erasure.useFilesAndErase(workload);
  if (round % 5 === 3) return sendEarly(workload);
  return round % 5 === 4 ? containers.moveToContainers(workload) : workload;
}

export const findTurn = (seed: number) => turns[seed % seedsPerRound];

type Generator = (pick: Picker) => Workload;

/**
 * Each line has a workload's turns per round, and the mutants that it must catch.
 *
 * The round is full, so a new line takes a turn from the line above it. Any other change moves the seeds of later lines.
 */
const generators: readonly [weight: number, generator: Generator, ...mutants: string[]][] = [
  [
    2,
    (pick) => generateMix(pick, { jobShare: 1 }),
    'progress-raises-version',
    'event-in-second-write',
    'inbox-shared-by-consumers',
    'caught-step-runs-again',
    'timer-skips-shards',
  ],
  [
    1,
    erasure.generateErasedFiles,
    'file-of-step-swept',
    'only-first-file-protected',
    'only-first-file-promoted',
    'erased-files-go-at-once',
    'erased-files-stay',
    'early-erasure-is-fatal',
  ],
  [1, steps.generateCommits, 'commit-ignores-version', 'commit-throws-while-under-way'],
  [1, (pick) => generateMix(pick, { jobShare: 0.5 })],
  [1, (pick) => generateMix(pick, { jobShare: 0 })],
  [1, erasure.generateErasedFamily, 'erasure-ignores-parent'],
  [2, generateBurst, 'rest-of-group-acknowledged'],
  [2, jobs.generateZombieWorker],
  [1, jobs.generateStaleCompletion, 'unfenced-completion'],
  [1, jobs.generateEarlyClaims, 'lease-too-short'],
  [1, jobs.generateEndedWait],
  [1, outbox.generateFrozenTimer],
  [1, outbox.generateLateReconciledUpdate, 'unguarded-reconciled-update'],
  [1, outbox.generateLateCancel, 'ended-job-not-due'],
  [1, outbox.generateLostEvent],
  [1, outbox.generateFailedResend],
  [1, outbox.generateEarlyErasure],
  [1, jobs.generateOutage],
  [
    2,
    generateBrokenTarget,
    'unsent-event-counts-as-published',
    'group-lock-passed-after-failed-send',
    'reconciled-update-forgets-group-lock',
  ],
  [1, jobs.generateLostResponse, 'own-claim-not-recognized'],
  [1, jobs.generateLateCompletion],
  [2, jobs.generateCrashLoop, 'crash-keeps-attempt-id', 'crash-ignores-cancel'],
  [1, queues.generateCrashingMessage, 'crashes-not-counted', 'crash-suspect-not-isolated'],
  [1, retention.generateReusedKey],
  [1, retention.generateLateExpiry, 'expiry-ignores-retry'],
  [1, retention.generateRepeatedDeletion, 'deletion-leaves-result', 'unfenced-deletion'],
  [1, retention.generateDeletedInput],
  [1, retention.generateOverdueEvent, 'expiry-ignores-unpublished-event'],
  [1, jobs.generateCancelRequest],
  [1, outbox.generateRepeatedUpkeep],
  [1, generateLossAtBrokenTarget],
  [1, erasure.generateErasureByEvent, 'erasure-ignores-generation'],
  [2, queues.generateExhaustedBatch],
  [
    2,
    steps.generateBusyJob,
    'notification-taken-twice',
    'last-wait-decides',
    'caught-step-runs-again',
    'timer-skips-shards',
  ],
  [1, (pick) => steps.generateCloseNotification(pick, 'wait'), 'wait-misses-notification'],
  [1, (pick) => steps.generateCloseNotification(pick, 'save'), 'timeout-misses-notification'],
  [2, steps.generateRacingSenders, 'notification-accepted-twice'],
  [1, steps.generateLateNotification, 'notification-misses-wait'],
  [
    1,
    steps.generateLateSave,
    'unfenced-save',
    'step-returns-before-save',
    'key-changes-with-attempt',
  ],
  [1, steps.generateLateWakeUp, 'unguarded-wake-up'],
  [1, steps.generateTimerOutage],
  [
    2,
    steps.generateSchedule,
    'scheduled-run-keyed-by-clock',
    'scheduled-run-recorded-first',
    'schedule-moves-back',
  ],
  [1, jobs.generateFailedUpload, 'outage-counts-as-failure'],
  [1, generateOrderedBurst, 'last-waiter-goes-first'],
  [1, generateEarlySends, 'early-send-with-own-id'],
  [1, generateWideBurst],
  [
    1,
    queues.generateUnavailablePartner,
    'unavailable-counts-as-failure',
    'inbox-outside-transaction',
  ],
  [3, queues.generateGroupBatches, 'container-deletes-failed-batch'],
  [
    2,
    containers.generateLongJobsInOutage,
    'hidden-job-message-holds-nothing',
    'outcome-not-repeated',
    'visibility-never-extended',
  ],
  [1, containers.generateLateRenewals, 'renewal-shortens-lease'],
  [2, containers.generateFrozenContainer, 'step-starts-without-lease'],
  [
    1,
    containers.generateDeployments,
    'shutdown-counts-as-failure',
    'container-continues-failed-group',
    'container-deletes-failed-message',
  ],
  [
    2,
    semaphores.generateLimitedJobs,
    'limit-has-extra-slot',
    'rate-takes-no-start-time',
    'start-time-not-awaited',
    'counter-ignores-interval',
    'retry-keeps-slot',
  ],
  [1, semaphores.generateCancelUnderRate],
  [
    2,
    queues.generatePoisonInBatch,
    'batch-error-blames-first-message',
    'batch-results-outlive-failure',
  ],
  [1, queues.generateDeferredFailure, 'receives-count-as-failures'],
  [1, containers.generateContestedLease, 'lease-never-renewed', 'unfenced-renewal'],
  [1, outbox.generateRedeliveredEvent, 'projection-accepts-duplicates'],
  [1, retention.generateUnconfirmedExpiry],
  [1, retention.generateClaimAfterDeletion],
  [1, jobs.generateUnconfirmedClaim],
  [1, jobs.generateSlowCancel],
  [2, semaphores.generateSharedGroup, 'group-lock-passed-before-event'],
  [1, queues.generateCrashingMessage, 'crash-suspect-not-isolated'],
  [1, containers.generateLateRenewals, 'renewal-shortens-lease'],
  [2, generateFewReceives, 'later-messages-return-together', 'work-starts-without-time'],
  [1, generateCrashingJob, 'crashed-job-not-isolated'],
  [1, semaphores.generateBlockedGroup, 'failure-never-blocks'],
  [1, semaphores.generateSplitTransactions],
  [1, semaphores.generateSplitLists, 'earlier-waiters-unchecked'],
  [1, semaphores.generateCloseJoin],
  [2, semaphores.generateDeadStream, 'shortcut-ignores-waiters'],
  [3, semaphores.generateFamily, 'parent-woken-by-first-child', 'cancel-skips-children'],
  [2, steps.generateRetryFromStep, 'repeated-step-keeps-key', 'retry-keeps-later-steps'],
  [1, semaphores.generateCrashUnderRate, 'crash-keeps-slot'],
  [1, containers.generateExpiredLeases, 'timer-ends-container-attempt'],
  [1, queues.generateRepeatedFailure],
  [1, semaphores.generateSlowJobsUnderRate, 'start-never-recorded'],
  [
    1,
    (pick) =>
      pick.boolean(0.6) ? steps.generateNotifiedFailure(pick) : retention.generateOldFailure(pick),
    'replacement-drops-notification',
    'kept-notification-released',
    'unexpected-failure-expires',
  ],
];

export const turns = generators.flatMap(([weight, generate, ...mutants]) =>
  Array.from({ length: weight }, () => ({ generate, mutants })),
);

function generateMix(pick: Picker, { jobShare }: { readonly jobShare: number }): Workload {
  const pickAction = () => (pick.boolean(jobShare) ? pick.jobAction() : pick.queueAction());
  return { actions: Array.from({ length: pick.oneOf([3, 5, 8, 12]) }, pickAction) };
}
