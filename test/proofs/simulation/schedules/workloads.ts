/*
 * A run begins 45 minutes before a clock change, and has six *rounds*, a quarter of an hour apart. Most schedules are due
 * at the start of a round, so we aim the changes and the faults at those moments.
 */

import type { Random } from '../../../../lib/core/ports/clock.ts';
import { targets } from '../../../../lib/core/stored/names.ts';
import { type Duration, hours, milliseconds, minutes, seconds } from '../../../../lib/core/time.ts';
import type { TenantActionInput } from '../../../../lib/index.ts';
import type { PlannedFault } from '../../../../lib/local/simulation/planned-fault.ts';
import { Picker, repeatCommits } from '../scenario/actions.ts';
import { type ClockChange, clockChanges } from './calendar.ts';
import type { Change } from './jobs.ts';

type Step =
  /** It applies from the start of the run, and sets the clock. */
  | { readonly kind: 'start-at'; readonly time: string }
  | ({ readonly kind: 'call' } & Change)
  | {
      readonly kind: 'edit';
      readonly key: string;
      readonly changes: Change[];
      readonly isStep: boolean;
    }
  | ({ readonly kind: 'act'; readonly key: string } & TenantActionInput);

/** One step of a client or an operator. `wait` is the time until the next step. */
export type Action = Step & { readonly wait: Duration };

export const slots = [
  { job: 'report', key: 'a' },
  { job: 'report', key: 'b' },
  { job: 'sync', key: 'a' },
  { job: 'sync', key: 'b' },
] as const;

type Slot = (typeof slots)[number];

/** The tenant that some runs close or erase, and the tenant that stays open. */
const [leaving, staying] = ['shop-acme', 'shop-birch'];

const rounds = 6;
const roundLength = minutes(15);

/** An erasure takes more than a day. */
const erasureTime = hours(30);

/** Generates the actions of one run, and faults that aim at its rounds. The plan adds random faults to these. */
export function generateWorkload(random: Random, seed: number) {
  const pick = new Picker(random);
  const source = new Source(pick, clockChanges[seed % clockChanges.length] as ClockChange);
  source.addRounds();
  // The stories take turns. Seven has no common divisor with the number of clock changes, so all pairs occur.
  if ([1, 4].includes(seed % 7)) source.addClosing();
  if (seed % 7 === 2) source.addErasure();
  const faultCount = seed % 11 === 0 ? 0 : 3;
  return {
    actions: source.listActions(),
    faults: Array.from({ length: faultCount }, () => pickFaults(pick, source.pickRound())).flat(),
    jobDelay: { probability: pick.oneOf([0, 0.5]), maxMs: pick.oneOf([300, 5_000]) },
  };
}

class Source {
  readonly #pick: Picker;
  readonly #clockChange: ClockChange;
  /** The time from the start of the run to its first round, which decides at which second the scheduler runs. */
  readonly #lead: number;
  /** `at` counts from the start of the run. */
  readonly #steps: { readonly at: number; readonly step: Step }[] = [];
  readonly #lastSettings = new Map<Slot, NonNullable<Change['settings']>>();
  #count = 0;

  constructor(pick: Picker, clockChange: ClockChange) {
    this.#pick = pick;
    this.#clockChange = clockChange;
    this.#lead = seconds(pick.oneOf([120, 137, 179.5]));
    const time = new Date(clockChange.time - minutes(45) - this.#lead).toISOString();
    this.#add(0, { kind: 'start-at', time });
  }

  addRounds(): void {
    const pick = this.#pick;
    for (const slot of slots) this.#add(0, { kind: 'call', ...this.#save(slot) });
    for (let round = 0; round < rounds; round++) {
      const slot = pick.oneOf(slots);
      // Two changes of one schedule in the same round race with each other, as well as with the run.
      for (let left = pick.oneOf([1, 1, 2, 3]); left > 0; left--) {
        const offset = pick.oneOf([-30_000, -500, 0, 0, 1, 500, 3_000, 10_000, 70_000, 400_000]);
        this.#add(this.#lead + round * roundLength + offset, this.#pickChange(slot));
      }
    }
  }

  addClosing(): void {
    const at = this.pickRound() + this.#pick.oneOf([-100_000, 0, 1_000]);
    this.#act(at, 'close');
    this.#act(at + minutes(this.#pick.oneOf([5, 30, 50])), 'reopen');
  }

  /** Daily schedules keep the long wait cheap, and show the first runs on the day after the clock change. */
  addErasure(): void {
    const end = this.#lead + rounds * roundLength;
    this.#act(this.pickRound() + this.#pick.oneOf([0, minutes(5)]), 'erase');
    for (const slot of slots) {
      // These saves come twice, because a fault may defeat one of them.
      for (const at of [end, end + hours(1)]) {
        const daily = this.#save(slot, { cron: this.#listDailyCrons()[0] as string });
        this.#add(at, { kind: 'call', ...daily });
      }
      this.#add(end + erasureTime + hours(2), { kind: 'call', ...this.#save(slot) });
    }
    this.#act(end + erasureTime, 'reopen');
  }

  /** Returns the start of a round, counted from the start of the run. */
  pickRound(): Duration {
    return milliseconds(this.#lead + this.#pick.oneOf([0, 1, 2, 3, 4]) * roundLength);
  }

  listActions(): readonly Action[] {
    const steps = this.#steps.toSorted((a, b) => a.at - b.at);
    return steps.map(({ at, step }, index) => {
      const nextAt = steps[index + 1]?.at ?? at + roundLength;
      return { ...step, wait: milliseconds(nextAt - at) };
    });
  }

  #pickChange(slot: Slot): Step {
    const pick = this.#pick;
    const change = pick.boolean(0.25) ? slot : this.#save(slot);
    if (pick.boolean(0.6)) return { kind: 'call', ...change };
    const other = pick.oneOf(slots.filter((each) => each !== slot));
    const changes = pick.boolean(0.3) ? [change, this.#save(other)] : [change];
    return { kind: 'edit', key: `edit-${++this.#count}`, changes, isStep: pick.boolean(0.5) };
  }

  #save(slot: Slot, fixed: { readonly cron?: string } = {}): Change {
    const pick = this.#pick;
    const last = this.#lastSettings.get(slot);
    const { cron, timeZone } = last && pick.boolean(0.4) ? last : this.#pickTiming();
    const tenant = slot.key === 'a' ? leaving : staying;
    const sleepMinutes = pick.oneOf(slot.job === 'sync' ? [0, 7, 20] : [0, 0, 7]);
    const input = { tenant, revision: ++this.#count, sleepMinutes };
    const settings = { cron, timeZone, input, ...fixed };
    this.#lastSettings.set(slot, settings);
    return { ...slot, settings };
  }

  #pickTiming() {
    const { timeZone } = this.#clockChange;
    const frequent = ['*/5 * * * *', '*/15 * * * *', '*/15 * * * *', '0,30 * * * *', '45 * * * *'];
    return {
      cron: this.#pick.oneOf([...frequent, ...this.#listDailyCrons()]),
      timeZone: this.#pick.boolean(0.85) ? timeZone : 'UTC',
    };
  }

  /** These name times that the clock change skips or repeats. */
  #listDailyCrons(): readonly string[] {
    const { time, before, after } = this.#clockChange;
    const wall = new Date(time + (Math.min(before, after) + 15) * minutes(1));
    const [minute, hour] = [wall.getUTCMinutes(), wall.getUTCHours()];
    return [
      `${minute} ${hour} * * *`,
      `0,15,45 ${hour},${(hour + 1) % 24} * * *`,
      `*/15 ${hour} * * *`,
    ];
  }

  #act(at: number, action: TenantActionInput['action']): void {
    this.#add(at, { kind: 'act', key: `${action}-${++this.#count}`, tenant: leaving, action });
  }

  #add(at: number, step: Step): void {
    this.#steps.push({ at, step });
  }
}

function pickFaults(pick: Picker, round: Duration): readonly PlannedFault[] {
  const target = {
    functionName: pick.oneOf([targets.dueSchedules, targets.dueSchedules, 'job-editor']),
    at: 'commit',
    when: pick.oneOf(['before', 'after']),
    nth: pick.oneOf([1, 2, 3, 4, 6, 9, 14]),
  } as const;
  const search = { ...target, functionName: 'schedules', at: 'publish' } as const;
  const start = milliseconds(round - seconds(pick.oneOf([0.001, 1, 40])));
  const thawAt = milliseconds(round + minutes(pick.oneOf([1, 8, 40])));
  const service = pick.oneOf(['timer', 'timer', 'sqs', 'index', 'dynamodb', 'lambda']);
  const outage = {
    kind: 'outage',
    service,
    start,
    duration: minutes(pick.oneOf(service === 'dynamodb' ? [0.1, 3, 12] : [1, 12, 25, 50])),
  } as const;
  const delay = seconds(pick.oneOf([1, 15, 100, 1_000]));
  const point = pick.oneOf(['commit', 'commit', 'submit', 'publish']);
  return pick.oneOf<readonly PlannedFault[]>([
    [{ kind: 'crash', target: pick.oneOf([target, target, search]) }],
    [{ kind: 'freeze', target: pick.oneOf([target, target, search]), thawAt }],
    [outage],
    [outage],
    Array(pick.oneOf([3, 10])).fill({ kind: 'loseResponse', point, start }),
    Array(4).fill({ kind: 'slow', point, start, delay }),
    Array(3).fill({ kind: 'arriveLate', point, start, delay }),
    Array(4).fill({ kind: 'arriveTwice', point: 'publish', start, delay }),
    Array(6).fill({ kind: 'splitTransaction', point: 'commit', start, delay: seconds(2) }),
    repeatCommits(start, delay),
  ]);
}
