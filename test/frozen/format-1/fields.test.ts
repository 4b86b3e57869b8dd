/*
 * The dump can't hold every rare field, such as the reason for a skip that is still pending. So this file lists the
 * names in the types that format 1 stores. If a type moves, follow it here, but never remove one of its names.
 */

import { expect, it } from 'vitest';
import { listStoredNames } from '../support/stored-fields.ts';

it.each([
  [
    'JobState',
    'jobs/row/job-row.ts',
    `id name key groupId incarnation trace status queued running waiting succeeded failed cancelled generation
    version queuedVersion submittedAt changedAt reason wakeAt startAt retriedAt crashes group onFailure block
    limit waiterKey earlierPositions groupLock slot slotsToRelease lastEvent published`,
  ],
  [
    'JobRowFields',
    'jobs/row/job-row.ts',
    `schema input inputKey originalInputHash result events publishError attemptId leaseUntil renewsLease
    startedAt worker progress noteNumber codeVersion waitsFor waitsForChildren receivedBytes parent failures
    firstOutageAt unavailableSince failure errorKey errorAt error id expected replaysFailure givenUp steps
    attempts groupWait slotWait rateWait retryReason retriedFrom time count names cancelRequestedAt
    cancelReason erasedAt eraseReason expiredAt mayHaveOrphans sweptAt needsRelay dueKey dueAt listKey ttl`,
  ],
  ['WaitReason', 'jobs/row/job-row.ts', 'time notification children retry group limit rate'],
  ['JobLimit', 'jobs/row/job-row.ts', 'pk key concurrency interval'],
  ['Slot', 'jobs/row/job-row.ts', 'pk number version position'],
  ['Parent', 'jobs/row/nested-fields.ts', 'id incarnation step batch index groups'],
  ['PastAttempt', 'jobs/row/nested-fields.ts', 'generation startedAt endedAt worker code step'],
  [
    'StepRecord',
    'jobs/row/records.ts',
    'startedAt time rank generation json uploadedBy files partlyRead failure',
  ],
  ['WaitRecord', 'jobs/row/records.ts', 'time until waitsFor children endedAt rank notificationId'],
  ['NotificationRecord', 'jobs/row/records.ts', 'time id name json position'],
  ['ChildrenRecord', 'jobs/row/records.ts', 'time count hash isAwaited endedAt'],
  ['ChildBatch', 'jobs/row/child-batches.ts', 'cancelledIn'],
  ['ScheduleRow', 'jobs/schedules/schedule-rows.ts', 'handledUntil lastRunTime skippedRuns lost'],
  ['LostRuns', 'jobs/schedules/schedule-rows.ts', 'first last skippedAt reason late input-invalid'],
  ['WakeUp', 'jobs/engine/messages.ts', 'id wakeAt'],
  [
    'FailureRow',
    'queues/failure-rows.ts',
    'failures crashes startedIn unavailableSince failing skipReason',
  ],
  [
    'Failing',
    'queues/failure-rows.ts',
    `groupId key failure stack requestId attempts since nextAttemptAt runsUntil blocksGroup body
    receiptHandles`,
  ],
  ['SavedBody', 'queues/failure-rows.ts', 'text isCut'],
  ['FailureText', 'core/failures/failure-text.ts', 'code message facts expected'],
  ['StoredEvent', 'core/cloud-event.ts', 'id sequence type version generation time data'],
  ['PromotedFile', 'core/cloud-event.ts', 'name key size checksum contentType'],
  ['TraceContext', 'core/cloud-event.ts', 'trace traceState'],
  [
    'Envelope',
    'core/cloud-event.ts',
    `specversion 1.0 id source type subject time datacontenttype application/json sequence version generation
    incarnation groupid key traceparent tracestate replay replayfor replayas resultkey resultsize
    resultchecksum resulttype resultfiles data`,
  ],
])('%s has every name that format 1 stores', (type, file, names) => {
  const today = listStoredNames(`lib/${file}`, type);

  expect(names.split(/\s+/).filter((name) => !today.includes(name))).toEqual([]);
});
