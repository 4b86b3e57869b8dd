// What the pages for queues show, and what an operator can ask for there.

import type { Instant } from '../../core/time.ts';
import type { Found, Section } from '../section.ts';
import type { CatalogQueue } from '../source.ts';

/** A queue with its counts, which SQS only estimates. */
export interface QueueView extends CatalogQueue {
  /** `inFlight` are those that are being processed, or wait for a retry. */
  readonly messages: Section<{ readonly waiting: number; readonly inFlight: number }>;
  /** The value is `null` if it has no dead-letter queue. */
  readonly deadLetters: Section<number | null>;
  /** Oldest first. */
  readonly parked: Section<readonly ParkedGroupView[]>;
  /** `unmapped` means that no Lambda function reads it, so it can't be paused. */
  readonly reading: Section<'active' | 'paused' | 'unmapped'>;
}

export interface ParkedGroupView {
  /** The queue's name in the catalog. */
  readonly queue: string;
  readonly group: string;
  readonly messages: number;
  readonly parkedAt: Instant;
  /** Of the last failure. */
  readonly code: string;
  /** Changes with each release, and with the first message. An action that carries an older one is refused. */
  readonly version: string;
}

/** The parts of a parked group that may hold personal data. */
export interface ParkedGroupData {
  /** It is missing if the group is open. */
  readonly parked: (ParkedGroupView & { readonly reason: string }) | undefined;
  /** The parked messages in order, and then those that were dropped in the last 36 days. */
  readonly messages: Found<readonly ParkedMessageView[]>;
}

export interface ParkedMessageView {
  readonly state: 'parked' | 'dropped';
  readonly messageId: string;
  readonly sequenceNumber: string;
  readonly attempts: number;
  readonly parkedAt: Instant;
  readonly dropReason?: string | undefined;
  /** Its start, if it is long. It is missing if the message is stored in the bucket. */
  readonly body?: string | undefined;
}

export interface DeadLetterView {
  readonly id: string;
  /** Empty for most messages of a standard queue. */
  readonly groupId: string;
  readonly sequenceNumber: string;
  readonly failedAt: Instant;
  readonly code: string;
  readonly reason: string;
  readonly attempt: number | undefined;
  readonly body: string;
}

/** `previewQueueAction` and `applyQueueAction` take the same request. `queue` is a name from the catalog. */
export type QueueAction =
  | GroupAction
  | DeadLetterAction
  | PauseAction
  | { readonly kind: 'resend' };

export interface GroupAction {
  readonly kind: 'release' | 'drop';
  readonly queue: string;
  readonly group: string;
  readonly messages: 'all' | 'first';
  /** As the page showed it. The command line has seen none. */
  readonly version?: string | undefined;
  /** `drop` requires it. */
  readonly reason?: string | undefined;
}

export interface DeadLetterAction {
  readonly kind: 'redrive' | 'purge';
  readonly queue: string;
  /** When the page was read. Later dead letters stay, including those that a redrive has just caused. */
  readonly until: number;
  /** @default all dead letters */
  readonly id?: string | undefined;
}

export interface PauseAction {
  readonly kind: 'pause' | 'resume';
  readonly queue: string;
}
