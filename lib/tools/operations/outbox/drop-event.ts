/*
 * Gives up on a job's first unpublished event. A job's events are numbered by their `sequence`. The row's `lastEvent`
 * is the number of its newest event, and `published` is the number up to which the events count as sent.
 */

import type { StoredEvent } from '../../../core/cloud-event.ts';
import { createEngine } from '../../../jobs/engine/create-engine.ts';
import { updateJob } from '../../../jobs/engine/engine.ts';
import { buildTransition } from '../../../jobs/engine/job-writes.ts';
import { findGroupLockToRelease, type JobRow } from '../../../jobs/row/job-row.ts';
import type { ActionOutcome } from '../action.ts';
import { findUnpublished } from '../events.ts';
import { findJob } from '../jobs/find-job.ts';
import type { ActionPreview } from '../operation.ts';
import type { JobSource } from '../source.ts';
import { code, listPresent, say, type Text } from '../text.ts';

export interface DropRequest {
  readonly name: string;
  readonly key?: string | undefined;
  /** The id of the event that the operator has seen. No other event is dropped. */
  readonly event?: string | undefined;
}

const noLongerWaits = say`The event no longer waits, so nothing was dropped.`;

export async function previewDropEvent(
  source: JobSource,
  request: DropRequest,
): Promise<ActionPreview<DropRequest>> {
  const job = await findJob(source, [request.name, request.key]);
  const event = findShownEvent(job, request);
  const button = 'Drop';
  if (event === undefined) {
    const effects = [request.event ? noLongerWaits : say`The job has no unpublished event.`];
    return { title: 'Drop the event?', button, effects, isPossible: false, would: 'unchanged' };
  }
  const title = `Drop the event ${event.type}?`;
  const effects = listEffects(job, event);
  return { title, button, effects, isPossible: true, pins: { event: event.id } };
}

export async function applyDropEvent(
  source: JobSource,
  request: DropRequest,
): Promise<ActionOutcome> {
  const { id } = await findJob(source, [request.name, request.key]);
  return updateJob<ActionOutcome>(createEngine(source.backend), id, (job, now) => {
    const event = job && findShownEvent(job, request);
    if (!job || !event) return { result: { kind: 'unchanged', message: noLongerWaits } };
    // We drop the event by counting it as published. `buildTransition` also raises the job's version. Otherwise a
    // process that is trying to publish the event right now could write the old value of `published` back.
    const transition = buildTransition(job, { set: { published: event.sequence } }, now);
    const message = say`Dropped the event ${code(event.type)}.`;
    return { result: { kind: 'done', message }, transition };
  });
}

function findShownEvent(job: JobRow, { event: shown }: DropRequest): StoredEvent | undefined {
  const event = findUnpublished(job);
  return shown === undefined || shown === event?.id ? event : undefined;
}

function listEffects(job: JobRow, event: StoredEvent): readonly Text[] {
  return listPresent(
    say`lanekeeper stops trying to publish the job's event ${code(event.type)}, so your consumers don't receive it now. The event stays in the job's row, so a replay can still send it.`,
    say`If the job publishes another event later, consumers see a gap before it. A consumer that is set to block at a gap, with ${code('onGap')}, then stops at that later event.`,
    // If the job's group is only waiting for the job's events, then dropping the last event lets the group continue.
    findGroupLockToRelease(job) &&
      event.sequence === job.lastEvent &&
      say`The later jobs of the group ${job.groupId} no longer wait for the dropped event.`,
    job.publishError !== undefined &&
      say`The last attempt to publish the event failed with ${code(job.publishError)}.`,
  );
}
