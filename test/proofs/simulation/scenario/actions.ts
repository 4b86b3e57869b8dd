import type { Random } from '../../../../lib/core/ports/clock.ts';
import {
  type Duration,
  hours,
  milliseconds,
  minutes,
  seconds,
  zero,
} from '../../../../lib/core/time.ts';
import type { PlannedFault } from '../../../../lib/local/simulation/planned-fault.ts';
import { type Behaviour, behaviours, type JobName } from './jobs.ts';
import type { Body, QueueName } from './queues.ts';

/** One step of a client or an operator. `wait` is the time until the next step. */
export type Action = { readonly wait: Duration } & (
  | JobAction
  | SubmitAction
  | SubmitManyAction
  | {
      readonly kind: 'send';
      readonly queue: QueueName;
      readonly group: string;
      readonly body: Omit<Body, 'number'>;
    }
  /** Poison messages succeed while the bug is fixed. */
  | { readonly kind: 'fix-bug' | 'restore-bug' }
  /** With this action, the job `task` has a schedule from the start of the run. */
  | { readonly kind: 'use-schedule' }
  /** With this action, all handlers run in containers from the start of the run. */
  | { readonly kind: 'use-containers' }
  /** With this action, the queues have `handleBatch` from the start of the run. */
  | { readonly kind: 'use-batches' }
  /** With this action, all jobs have a retention of a day. */
  | { readonly kind: 'use-retention' }
  /** With this action, the queues of messages have a low `maxReceiveCount`. */
  | { readonly kind: 'use-few-receives'; readonly maxReceiveCount: number }
  | { readonly kind: 'idle' }
);

export interface SubmitAction extends JobReference {
  readonly kind: 'submit';
  /** The jobs `task` and `child` have no group, and ignore this. */
  readonly group: string;
  readonly behaviour: Behaviour;
  readonly startIn?: Duration;
  /** Without this, the submitter leaves the job's message to the relay. */
  readonly sendsEarly?: true;
  /** The input is too large for the row. */
  readonly isLarge?: boolean;
  /** If the job promotes a file, it promotes a second one with it. */
  readonly hasSeveralFiles?: true;
}

/** Submits a list of jobs, whose keys start with `key`. */
export interface SubmitManyAction extends JobReference {
  readonly kind: 'submit-many';
  readonly group: string;
  readonly count: number;
}

export type JobAction = JobReference &
  (
    | { readonly kind: 'notify'; readonly name: 'approval' | 'comment'; readonly id: string }
    | { readonly kind: 'cancel'; readonly force: boolean }
    | { readonly kind: 'retry-from'; readonly from: string }
    | { readonly kind: 'retry' | 'force-retry' | 'claim' | 'read' | 'erase' | 'expire' }
    /** Calls `jobs.erase` for the job and its first child, whereas `erase` plays the command line. */
    | { readonly kind: 'erase-from-code' }
  );

export interface JobReference {
  readonly job: JobName;
  readonly key: string;
}

export type SendAction = Extract<Action, { kind: 'send' }>;

export const idle = (wait: Duration): Action => ({ kind: 'idle', wait });

/** Makes the first messages arrive in one batch. */
export const delayFirstPoll = {
  kind: 'outage',
  service: 'sqs',
  start: zero,
  duration: seconds(1),
} as const;

/** Makes each of the next 20 commits arrive a second time. */
export const repeatCommits = (start: Duration, delay: Duration): readonly PlannedFault[] =>
  Array(20).fill({ kind: 'arriveTwice', point: 'commit', start, delay });

const jobActionKinds = [
  ...Array<'submit'>(7).fill('submit'),
  'cancel',
  'cancel',
  'retry',
  'force-retry',
  'claim',
  'read',
  'read',
  'erase',
  'notify',
  'notify',
] as const;

const waits = [
  zero,
  zero,
  zero,
  milliseconds(1),
  milliseconds(300),
  seconds(1),
  seconds(20),
  minutes(2),
  minutes(10),
  hours(1),
];

/**
 * Picks random actions and values.
 *
 * Values are repeated to make them more likely. Changing the order of the picks changes the plan of every seed.
 */
export class Picker {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  oneOf<const T>(values: readonly T[]): T {
    return values[Math.floor(this.#random.fraction() * values.length)] as T;
  }

  /** Returns `true` with this probability. */
  boolean(probability: number): boolean {
    return this.#random.fraction() < probability;
  }

  jobName(): JobName {
    return this.oneOf(['task', 'task', 'task', 'other', 'ordered', 'ordered', 'limited', 'held']);
  }

  jobAction(
    { job, key }: JobReference = { job: this.jobName(), key: this.oneOf(['a', 'b', 'c', 'd']) },
  ): Action {
    const wait = this.oneOf(waits);
    const kind = this.oneOf(jobActionKinds);
    if (kind === 'submit')
      return {
        ...this.submitAction(key, wait),
        job,
        ...(this.boolean(0.15) && { startIn: this.oneOf(waits) }),
      };
    if (kind === 'notify')
      return { kind, job, key, name: 'approval', id: this.oneOf(['1', '2']), wait };
    if (kind === 'cancel') return { kind, job, key, force: this.boolean(0.5), wait };
    return { kind, job, key, wait };
  }

  submitAction(key: string, wait = this.oneOf(waits)): Extract<Action, { kind: 'submit' }> {
    const group = this.oneOf(['A', 'A', 'B']);
    const job = this.jobName();
    return { kind: 'submit', job, key, group, behaviour: this.oneOf(behaviours), wait };
  }

  queueAction(): Action {
    if (this.boolean(0.75)) return this.sendAction();
    const wait = this.oneOf(waits);
    return { kind: this.oneOf(['fix-bug', 'restore-bug']), wait };
  }

  sendAction(wait = this.oneOf(waits)): SendAction {
    const group = this.oneOf(['A', 'A', 'B']);
    const queue = this.oneOf(['blocking.fifo', 'blocking.fifo', 'dead-lettering.fifo']);
    const body = {
      ...(this.boolean(0.25) && { poison: this.oneOf(['throws', 'refused-write', 'crashes']) }),
      failures: this.oneOf([0, 0, 1, 2]),
      durationMs: this.oneOf([0, 0, 0, 10, 5_000, 50_000]),
      isDeferred: this.boolean(0.25),
    };
    return { kind: 'send', queue, group, body, wait };
  }
}
