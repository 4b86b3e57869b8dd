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
import { Picker, repeatCommits } from '../scenario/actions.ts';
import { type JobName, maxWait, quiet, type Update } from './jobs.ts';

/** One step of a client or an operator. `wait` is the time until the next step. */
export type Action = { readonly wait: Duration } & (
  | SubmitAction
  | OperatorAction
  /** The first two apply from the start of the run. With `use-retention`, all jobs have a retention of a day. */
  | { readonly kind: 'use-containers' | 'use-retention' | 'idle' }
);

/** Several updates are submitted as one list. */
export interface SubmitAction {
  readonly kind: 'submit';
  readonly job: JobName;
  readonly updates: readonly KeyedUpdate[];
}

interface KeyedUpdate extends Omit<Update, 'padding'> {
  readonly key: string;
  /** The input is too large for the row. */
  readonly isLarge?: true;
}

export interface OperatorAction {
  readonly kind: 'cancel' | 'force-cancel' | 'retry' | 'force-retry' | 'erase' | 'reset-version';
  readonly job: JobName;
  readonly key: string;
}

type Submission = SubmitAction & { readonly wait: Duration };

/** The generators take turns, so that chance can't leave one out of a range of seeds. */
const generators: readonly ((source: Source) => readonly Action[])[] = [
  generateBurst,
  generateStream,
  generateBacklog,
  generateInterventions,
  generateOutdatedRetry,
  generateCloseStart,
  generateReset,
  generateBacklog,
  generateBurst,
];

/** Generates the actions of one run, and two faults that aim at them. The plan adds random faults to these. */
export function generateWorkload(random: Random, seed: number) {
  const pick = new Picker(random);
  const source = new Source(pick);
  // Few runs last until their jobs expire, because a day is costly to simulate.
  const generate = seed % 25 === 0 ? generateExpiry : generators[seed % generators.length];
  const settings: Action[] = seed % 5 === 4 ? [{ kind: 'use-containers', wait: zero }] : [];
  const deployments: PlannedFault[] =
    seed % 10 === 9
      ? [{ kind: 'shutdown', target: { at: 'claim', when: 'before', times: 2 } }]
      : [];
  return {
    actions: [...settings, ...(generate?.(source) ?? [])],
    faults: [...pickFaults(pick, source.job), ...pickFaults(pick, source.job), ...deployments],
  };
}

/** Picks the updates of one run, most of which are for the same job and product. */
class Source {
  readonly pick: Picker;
  readonly job: JobName;
  readonly #submissions: Submission[] = [];
  #count = 0;

  constructor(pick: Picker) {
    this.pick = pick;
    this.job = pick.oneOf([
      'versioned',
      'versioned',
      'unversioned',
      'shared',
      'limited',
      'limited',
      'held',
    ]);
  }

  /** Submits one update. Unless `fields` say otherwise, the versions rise on the whole, but are shuffled and repeat. */
  submit(wait: Duration, fields: Partial<KeyedUpdate> = {}, job = this.job): Submission {
    return this.#record({ kind: 'submit', job, updates: [this.#pickUpdate(fields)], wait });
  }

  /** Submits one update or a list, or repeats an earlier submission. */
  submitAny(wait: Duration): Submission {
    const { pick, job } = this;
    if (this.#submissions.length > 0 && pick.boolean(0.15))
      return { ...pick.oneOf(this.#submissions), wait };
    if (pick.boolean(0.85)) return this.submit(wait);
    const updates = Array.from({ length: 3 }, () => this.#pickUpdate({}));
    return this.#record({ kind: 'submit', job, updates, wait });
  }

  /** Acts on the first job of a submission, by default a recent one. */
  operate(
    kind: OperatorAction['kind'],
    wait: Duration,
    { job, updates } = this.pick.oneOf(this.#submissions.slice(-3)),
  ): Action {
    return { kind, job, key: updates[0]?.key ?? '', wait };
  }

  #pickUpdate(fields: Partial<KeyedUpdate>): KeyedUpdate {
    const { pick } = this;
    this.#count += 1;
    const update: Omit<KeyedUpdate, 'key'> = {
      product: pick.boolean(0.85) ? 'p' : 'q',
      version: Math.max(0, this.#count + pick.oneOf([-4, -2, -1, -1, 0, 0, 0, 1, 2])),
      behaviour: pick.boolean(0.5) ? 'complete' : pick.oneOf(['steps', 'steps', 'throw', 'fail']),
      ...(pick.boolean(0.03) && { isLarge: true }),
      ...fields,
    };
    return { ...update, key: `${update.product}:${update.version}:${this.#count}` };
  }

  #record(submission: Submission): Submission {
    this.#submissions.push(submission);
    return submission;
  }
}

/** Updates arrive almost together, and a few more arrive after the run. */
function generateBurst(source: Source): readonly Action[] {
  const { pick } = source;
  const submit = () => source.submitAny(milliseconds(pick.oneOf([0, 0, 1, 300, 1_000])));
  return [
    ...Array.from({ length: pick.oneOf([3, 6, 10]) }, submit),
    { kind: 'idle', wait: pick.oneOf([quiet, minutes(5)]) },
    ...Array.from({ length: pick.oneOf([0, 1, 3]) }, submit),
  ];
}

/** Updates keep arriving, so that the key is rarely quiet. */
function generateStream(source: Source): readonly Action[] {
  return Array.from({ length: 12 }, () =>
    source.submitAny(seconds(source.pick.oneOf([4, 7, 9, 11]))),
  );
}

/** Updates arrive for longer than `maxWait`, while sleeping jobs occupy their group and other jobs use their limit. */
function generateBacklog(source: Source): readonly Action[] {
  const { pick, job } = source;
  const hasNeighbours = job === 'shared' || job === 'limited';
  const submit = () =>
    hasNeighbours && pick.boolean(0.25)
      ? source.submit(zero, {}, 'undebounced')
      : source.submitAny(seconds(pick.oneOf([1, 9, 20, 35])));
  return [
    source.submit(seconds(12), { product: 'p', behaviour: 'sleep' }),
    ...Array.from({ length: 10 }, submit),
    ...(pick.boolean(0.2) ? [source.operate('cancel', zero)] : []),
  ];
}

/** An operator acts on the jobs while they arrive. */
function generateInterventions(source: Source): readonly Action[] {
  const { pick } = source;
  const pickWait = () => milliseconds(pick.oneOf([0, 1, 300, 3_000, 11_000, 40_000]));
  const pickKind = () =>
    pick.oneOf([
      'cancel',
      'force-cancel',
      'retry',
      'retry',
      'force-retry',
      'erase',
      'reset-version',
    ]);
  return Array.from({ length: 6 }).flatMap(() => [
    source.submitAny(pickWait()),
    ...(pick.boolean(0.7) ? [source.operate(pickKind(), pickWait())] : []),
  ]);
}

/** A job fails, and an operator retries it before, during or after the run of a later update. */
function generateOutdatedRetry(source: Source): readonly Action[] {
  const { pick } = source;
  const pickWait = () => seconds(pick.oneOf([0, 5, 12, 60, 300]));
  const failing = source.submit(minutes(pick.oneOf([1, 5])), { product: 'p', behaviour: 'fail' });
  return [
    failing,
    source.submit(pickWait(), { product: 'p' }),
    source.operate('retry', pickWait(), failing),
    source.submitAny(pickWait()),
    source.operate('retry', zero, failing),
  ];
}

/** Each update arrives just as the one before it is about to start. */
function generateCloseStart(source: Source): readonly Action[] {
  const pickWait = () => milliseconds(quiet + source.pick.oneOf([-300, -100, 0, 1, 100, 300, 900]));
  return Array.from({ length: 6 }, () => source.submit(pickWait(), { product: 'p' }));
}

/** A wrongly huge version suppresses the later updates, until an operator resets it. */
function generateReset(source: Source): readonly Action[] {
  const pickWait = () => source.pick.oneOf([zero, seconds(2), seconds(2), maxWait, minutes(3)]);
  const huge = source.submit(pickWait(), { product: 'p', version: 1e12 });
  return [
    huge,
    source.submit(pickWait()),
    source.operate('reset-version', pickWait(), huge),
    ...Array.from({ length: 3 }, () => source.submitAny(pickWait())),
  ];
}

/** Older updates arrive before, while and after the newest job expires, which deletes the debounce row. */
function generateExpiry(source: Source): readonly Action[] {
  const { pick } = source;
  const failing = source.submit(minutes(1), { product: 'p', behaviour: 'fail' });
  const newest = source.submit(minutes(5), { product: 'p', version: 50 });
  return [
    { kind: 'use-retention', wait: zero },
    failing,
    newest,
    source.operate('erase', hours(23), newest),
    source.submit(minutes(pick.oneOf([55, 115, 180]))),
    source.operate('retry', zero, failing),
    source.submitAny(hours(2)),
    source.submitAny(zero),
  ];
}

/** Aims at the functions that compare and start jobs, at a time when the updates arrive. */
function pickFaults(pick: Picker, job: JobName): readonly PlannedFault[] {
  const target = {
    functionName: pick.oneOf([`job-${job}`, `job-${job}`, 'relay', 'relay', 'wake-ups']),
    at: 'commit',
    when: pick.oneOf(['before', 'before', 'after']),
    nth: pick.oneOf([1, 1, 1, 5, 9]) + pick.oneOf([0, 1, 2, 3]),
  } as const;
  const start = seconds(pick.oneOf([0, 0, 0.3, 10, 20, 60, 130]));
  const thawAt = seconds(pick.oneOf([5, 20, 50, 150, 400]));
  const service = pick.oneOf(['dynamodb', 'sqs', 'lambda', 'stream', 'stream']);
  const delay = seconds(pick.oneOf([1, 3, 15]));
  return pick.oneOf<readonly PlannedFault[]>([
    [{ kind: 'crash', target }],
    [{ kind: 'crash', target: { ...target, times: 3 } }],
    [{ kind: 'freeze', target, thawAt }],
    [{ kind: 'freeze', target, thawAt }],
    [{ kind: 'outage', service, start, duration: seconds(pick.oneOf([5, 40, 200])) }],
    [{ kind: 'outage', service, start, duration: minutes(1) }],
    Array(10).fill({ kind: 'loseResponse', point: 'commit', start }),
    Array(4).fill({ kind: pick.oneOf(['slow', 'arriveLate']), point: 'commit', start, delay }),
    Array(8).fill({ kind: 'splitTransaction', point: 'commit', start, delay: seconds(2) }),
    repeatCommits(start, seconds(pick.oneOf([1, 40]))),
  ]);
}
