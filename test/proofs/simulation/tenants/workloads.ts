import type { Random } from '../../../../lib/core/ports/clock.ts';
import { tenantJobName } from '../../../../lib/core/stored/names.ts';
import { add, type Duration, hours, minutes, seconds, zero } from '../../../../lib/core/time.ts';
import type { TenantActionInput } from '../../../../lib/index.ts';
import type { PlannedFault } from '../../../../lib/local/simulation/planned-fault.ts';
import { Picker, repeatCommits } from '../scenario/actions.ts';
import { behaviours, type Input, type Tenant, tenants } from './jobs.ts';

/** One step of a client or an operator. `wait` is the time until the next step. */
export type Action = { readonly wait: Duration } & (
  | Submission
  | ({ readonly kind: 'act'; readonly key: string } & TenantActionInput)
  /** These are for an order and for a plain job. */
  | { readonly kind: 'retry' | 'notify'; readonly key: string }
  | { readonly kind: 'cancel-group'; readonly tenant: string; readonly number: number }
  | { readonly kind: 'campaign'; readonly key: string }
  /** `use-containers` applies from the start of the run. `await-erasure` waits until no tenant is being erased. */
  | { readonly kind: 'use-containers' | 'await-erasure' }
);

/** Submits a list of jobs, whose keys are `key` followed by `/0`, `/1` and so on. Only the first has the `behaviour`. */
export interface Submission extends Omit<Input, 'padding'> {
  readonly kind: 'submit';
  readonly job: 'plain' | 'order' | 'limited' | 'product' | 'bundle';
  readonly key: string;
  readonly count: number;
  /** The input is too large for the row. */
  readonly isLarge: boolean;
}

/** The tenant that every run closes or erases. */
const leaving: Tenant = 'shop-acme';

/** What happens once the tenants have some work. They take turns, so that chance can't leave one out. */
const stories: readonly ((source: Source) => readonly Action[])[] = [
  (source) => source.race('close'),
  (source) => source.race('erase'),
  (source) => [...source.race('close'), ...source.race('reopen'), ...source.repeatEarlierWork()],
  (source) => [
    ...source.race('erase'),
    source.campaign(hours(1)),
    { kind: 'await-erasure', wait: zero },
    source.act('reopen', leaving, minutes(5)),
    ...source.repeatEarlierWork(),
  ],
  (source) => [...source.race('close'), ...source.race('reopen'), ...source.race('close')],
  (source) => [
    ...source.race('close'),
    source.act('erase', 'shop-birch', seconds(1)),
    ...source.race('erase'),
    source.act('reopen', leaving, zero),
  ],
];

/** Generates the actions of one run, and faults that aim at its first closing. The plan adds random faults to these. */
export function generateWorkload(random: Random, seed: number) {
  const pick = new Picker(random);
  const source = new Source(pick);
  const settings: Action[] = seed % 5 === 4 ? [{ kind: 'use-containers', wait: zero }] : [];
  const withdraws = seed % 7 === 2;
  const work = [...(withdraws ? source.withdrawOrders() : []), ...source.startWork()];
  const closingAt = work.map(({ wait }) => wait).reduce((a, b) => add(a, b), zero);
  return {
    actions: [...settings, ...work, ...(stories[seed % stories.length]?.(source) ?? [])],
    faults: [
      ...pickFaults(pick, closingAt),
      ...pickFaults(pick, closingAt),
      ...(withdraws ? slowCancellations : []),
      ...(seed % 10 === 9 ? [deployment] : []),
    ],
    // Closing must find some jobs running, but a job that timed out all the time would hide the rest of its story.
    jobDelay: { probability: pick.oneOf([0, 0.5, 1]), maxMs: pick.oneOf([300, 5_000, 40_000]) },
  };
}

/** These give a group time to move on between the cancellations of `withdrawOrders`. */
const slowCancellations: readonly PlannedFault[] = Array(4).fill({
  kind: 'slow',
  point: 'complete',
  start: seconds(59),
  delay: seconds(2),
});

const deployment: PlannedFault = {
  kind: 'shutdown',
  target: { functionName: `job-${tenantJobName}`, at: 'commit', when: 'after', nth: 2 },
};

class Source {
  readonly #pick: Picker;
  readonly #submissions: (Submission & { readonly wait: Duration })[] = [];
  #count = 0;

  constructor(pick: Picker) {
    this.#pick = pick;
  }

  /** Cancels a group that its first job has blocked for about a minute. */
  withdrawOrders(): readonly Action[] {
    const group = { tenant: this.#pickTenant(), number: 9, wait: minutes(1) };
    return [
      this.#submit({ ...group, job: 'order', behaviour: 'fail', count: 4 }),
      { kind: 'cancel-group', ...group },
    ];
  }

  /** Every run has a blocked group, and a debounce key that two tenants share. */
  startWork(): readonly Action[] {
    const order = { job: 'order', tenant: leaving, behaviour: 'fail', count: 4 } as const;
    return [
      this.#submit(order),
      this.#submit({ job: 'plain' }),
      ...[leaving, this.#pickTenant(), 'shop-cedar'].map((tenant) =>
        this.#submit({ job: 'product', tenant }),
      ),
      ...Array.from({ length: 7 }, () => this.#pickWork()),
    ];
  }

  /** Submits an action while other work arrives, and a job that ends just as the action begins. */
  race(action: TenantActionInput['action']): readonly Action[] {
    const pickWait = () => seconds(this.#pick.oneOf([0, 0, 0.01, 0.3, 2]));
    return [
      { ...this.#submit({ job: 'plain', tenant: leaving, behaviour: 'complete' }), wait: zero },
      { ...this.#submit({ tenant: leaving }), wait: pickWait() },
      this.act(action, leaving, pickWait()),
      { ...this.#submit({ tenant: leaving }), wait: pickWait() },
      ...Array.from({ length: 3 }, () => this.#pickWork()),
    ];
  }

  /** A tenant that returns uses its old job keys, and lower versions. */
  repeatEarlierWork(): readonly Action[] {
    const product = this.#submit({ job: 'product', tenant: leaving, number: 0 });
    return [...this.#submissions.slice(0, 3), product, this.#pickWork()];
  }

  act(action: TenantActionInput['action'], tenant: Tenant, wait: Duration): Action {
    return { kind: 'act', key: `${action}-${++this.#count}`, tenant, action, wait };
  }

  campaign(wait: Duration): Action {
    return { kind: 'campaign', key: `campaign-${++this.#count}`, wait };
  }

  #pickWork(): Action {
    const pick = this.#pick;
    const wait = this.#pickWait();
    const kind = pick.oneOf(['retry', 'notify', 'cancel-group', 'campaign', ...submits] as const);
    if (kind === 'submit') return this.#submit({});
    if (kind === 'campaign') return this.campaign(wait);
    const name = kind === 'notify' ? 'plain' : 'order';
    const earlier = this.#submissions.filter(({ job }) => job === name);
    const { key, tenant, number } = pick.oneOf(earlier);
    if (kind === 'cancel-group') return { kind, tenant, number, wait };
    return { kind, key: `${key}/0`, wait };
  }

  #submit(fields: Partial<Submission>) {
    const pick = this.#pick;
    const {
      tenant = this.#pickTenant(),
      job = pick.oneOf(['plain', 'order', 'order', 'limited', 'limited', 'product', 'bundle']),
    } = fields;
    const submission = {
      kind: 'submit',
      job,
      tenant,
      key: `${tenant}/${++this.#count}`,
      count: job === 'order' || job === 'limited' ? pick.oneOf([1, 3]) : 1,
      behaviour: pick.oneOf(behaviours),
      number: pick.oneOf([1, 2, 3]),
      isLarge: pick.boolean(0.2),
      wait: this.#pickWait(),
      ...fields,
    } as const;
    this.#submissions.push(submission);
    return submission;
  }

  #pickTenant(): Tenant {
    return this.#pick.oneOf([leaving, ...tenants]);
  }

  #pickWait(): Duration {
    return seconds(this.#pick.oneOf([0, 0, 0.3, 1, 5, 20, 70]));
  }
}

const submits = ['submit', 'submit', 'submit', 'submit', 'submit', 'submit'] as const;

/** Aims at the built-in job and at the writes that race with it. */
function pickFaults(pick: Picker, closingAt: Duration): readonly PlannedFault[] {
  const target = {
    functionName: pick.oneOf([`job-${tenantJobName}`, `job-${tenantJobName}`, 'cleanup']),
    at: 'commit',
    when: pick.oneOf(['before', 'after']),
    nth: pick.oneOf([1, 2, 3, 4, 6, 9, 14, 25]),
  } as const;
  const start = add(closingAt, seconds(pick.oneOf([0, 0, 0, 1, 60])));
  const thawAt = add(closingAt, minutes(pick.oneOf([1, 8, 40])));
  const service = pick.oneOf(['dynamodb', 'sqs', 's3', 'lambda', 'stream']);
  const delay = seconds(pick.oneOf([1, 15, 100]));
  const delayed = pick.oneOf(['slow', 'arriveLate']);
  const lagStart = pick.oneOf([zero, closingAt]);
  return pick.oneOf<readonly PlannedFault[]>([
    [{ kind: 'crash', target }],
    [{ kind: 'freeze', target, thawAt }],
    [{ kind: 'outage', service, start, duration: seconds(pick.oneOf([5, 40, 200])) }],
    [{ kind: 'outage', service: 'index', start: lagStart, duration: hours(pick.oneOf([0.2, 5])) }],
    Array(10).fill({ kind: 'loseResponse', point: 'commit', start }),
    Array(4).fill({ kind: delayed, point: pick.oneOf(['commit', 'submit']), start, delay }),
    Array(8).fill({ kind: delayed, point: 'mark-reconciled', start, delay }),
    Array(6).fill({ kind: 'slow', point: 'complete', start, delay: seconds(2) }),
    Array(8).fill({ kind: 'splitTransaction', point: 'commit', start, delay: seconds(2) }),
    repeatCommits(start, seconds(pick.oneOf([1, 40, 600]))),
  ]);
}
