import type { JobId } from '../../core/ids.ts';
import { tables } from '../../core/resources.ts';
import type { TelemetryEvent } from '../../core/telemetry-event.ts';
import type { Instant } from '../../core/time.ts';
import { jobRowKey, parseJobRow } from '../../jobs/job-row.ts';
import type { MemoryStore } from '../../local/dynamodb/memory-store.ts';
import type { TriggeredFault } from '../../local/faults/faults.ts';

type Tone = 'grey' | 'green' | 'amber' | 'red';
type Description = readonly [tone: Tone, text: string];

export interface ActivityLine {
  readonly number: number;
  readonly time: Instant;
  readonly tone: Tone;
  readonly text: string;
  readonly jobId: JobId | undefined;
}

const maxLines = 100;

/** Tells in sentences what has happened. It skips routine telemetry, such as each run of the timer. */
export class ActivityLog {
  /** The newest line comes first. */
  lines: readonly ActivityLine[] = [];
  readonly #getStore: () => MemoryStore;

  constructor(getStore: () => MemoryStore) {
    this.#getStore = getStore;
  }

  addEvent(event: TelemetryEvent): void {
    if ('job' in event) {
      const row = this.#getStore().rawRow(tables.jobs, jobRowKey(event.job));
      const jobKey = (row && parseJobRow(row)?.jobKey) ?? event.job;
      this.add(event.at, describeJobEvent(event, jobKey), event.job);
    } else this.add(event.at, describeOtherEvent(event));
  }

  addFault({ kind, target, time }: TriggeredFault): void {
    this.add(time, ['amber', `${target} ${faultTexts[kind] ?? `had the fault ${kind}`}`]);
  }

  add(time: Instant, description: Description | undefined, jobId?: JobId): void {
    if (description === undefined) return;
    const [tone, text] = description;
    const number = (this.lines[0]?.number ?? 0) + 1;
    this.lines = [{ number, time, tone, text, jobId }, ...this.lines].slice(0, maxLines);
  }
}

function describeJobEvent(
  event: Extract<TelemetryEvent, { readonly job: unknown }>,
  job: string,
): Description | undefined {
  switch (event.kind) {
    case 'job-submitted':
      return ['grey', `${job} was submitted`];
    case 'job-claimed':
      return ['grey', `A worker claimed ${job} as generation ${event.generation}`];
    case 'job-taken-over':
      return ['amber', `The lease of ${job} had expired, so another worker took it over`];
    case 'job-succeeded':
      return ['green', `${job} succeeded in generation ${event.generation}`];
    case 'attempt-failed':
      return ['amber', `An attempt of ${job} failed: ${event.failure.message}`];
    case 'job-failed':
      return ['red', `${job} failed: ${event.failure.message}`];
    case 'job-cancelled':
      return ['amber', `${job} was cancelled`];
    case 'step-saved':
      return ['grey', `${job} saved its step "${event.step}"`];
    case 'job-waiting':
      return ['grey', `${job} is waiting (${event.reason})`];
    case 'job-notified':
      return ['grey', `${job} received the notification "${event.notification}"`];
    case 'write-refused':
      return [
        'red',
        `DynamoDB refused a late write of generation ${event.generation}: ${job} is already at generation ${event.currentGeneration}`,
      ];
    case 'gap-seen':
      return ['amber', `The projection "${event.projection}" has missed an event of ${job}`];
    case 'gap-filled':
    case 'gap-resynced':
      return ['green', `The projection "${event.projection}" has caught up on ${job}`];
    default:
      return undefined;
  }
}

function describeOtherEvent(event: TelemetryEvent): Description | undefined {
  switch (event.kind) {
    case 'group-parked':
      return ['amber', `The group ${event.groupId} was parked, and its messages wait in order`];
    case 'group-released':
      return ['green', `The group ${event.groupId} was released`];
    case 'message-duplicate':
      return ['grey', `A message of ${event.groupId} arrived again, and had no effect`];
    case 'message-dead-lettered':
      return ['red', `A message of ${event.groupId} is a dead letter: ${event.failure.message}`];
    case 'message-parked':
      if (event.failure.code === 'behind-parked') return undefined;
      return ['red', `A message of ${event.groupId} failed: ${event.failure.message}`];
    case 'timer-failed':
      return ['red', `The timer failed: ${event.failure.message}`];
    default:
      return undefined;
  }
}

/** The faults that the page can inject. Each text follows the name of a worker, queue or service. */
const faultTexts: Readonly<Partial<Record<TriggeredFault['kind'], string>>> = {
  freeze: 'froze',
  thaw: 'resumed where it had stopped',
  crash: 'crashed',
  loseResponse: 'got no response, although its write succeeded',
  deliverTwice: 'delivered a message twice',
  outage: 'is unavailable',
};
