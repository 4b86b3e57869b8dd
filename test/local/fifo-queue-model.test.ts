import type { SQSRecord } from 'aws-lambda';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Duration, Instant } from '../../lib/core/time.ts';
import { hours, minutes, seconds, zero } from '../../lib/core/time.ts';
import { advanceSync, createQueue, messageNamed } from './queues.ts';

/** The expected state of one message. */
interface ExpectedMessage {
  readonly name: string;
  count: number;
  visibleAt: number;
  receivedAt: number;
  handle: string | undefined;
}

/** The expected state of the queue. */
interface Model {
  readonly groups: Map<string, ExpectedMessage[]>;
  readonly acceptedAt: Map<string, number>;
  /** All receipt handles so far, with the names of their messages. */
  readonly handles: { readonly handle: string; readonly name: string }[];
  deleted: number;
  dead: number;
  stored: number;
}

const maxReceiveCount = 3;
const visibilityTimeout = minutes(1);

const createQueuePair = (seed: number) => {
  const dead = createQueue({ name: 'dead.fifo' });
  const { clock } = dead;
  const redrive = { deadLetters: dead.queue, maxReceiveCount };
  return { ...createQueue({ clock, seed, visibilityTimeout, redrive }), dead };
};
type Real = ReturnType<typeof createQueuePair>;
type Command = fc.Command<Model, Real>;

/** Returns the visible messages at the head of a group. */
function findAvailable(
  group: readonly ExpectedMessage[],
  now: Instant,
): readonly ExpectedMessage[] {
  const end = group.findIndex(({ visibleAt }) => visibleAt > now);
  return end < 0 ? group : group.slice(0, end);
}

const belongsTo = (group: readonly ExpectedMessage[], name: string): boolean =>
  group[0]?.name[0] === name[0];

const getGroup = (model: Model, name: string): ExpectedMessage[] =>
  model.groups.get(name[0] ?? '') ?? [];

/** Returns the message of a receipt handle, unless the handle has expired or was replaced. */
function findByHandle(model: Model, handle: string, now: number): ExpectedMessage | undefined {
  const all = [...model.groups.values()].flat();
  return all.find((entry) => entry.handle === handle && entry.visibleAt > now);
}

function expectSameState(model: Model, { queue, dead }: Real): void {
  const found = queue.messages();
  for (const [name, group] of model.groups)
    expect(
      found
        .filter((entry) => entry.group === name)
        .map(({ body, receiveCount }) => ({ name: body, count: receiveCount })),
    ).toEqual(group.map(({ name, count }) => ({ name, count })));
  expect(dead.queue.messages()).toHaveLength(model.dead);
  expect(found.length + model.deleted + model.dead).toBe(model.stored);
}

class Send implements Command {
  readonly #name: string;
  constructor(name: string) {
    this.#name = name;
  }
  check = () => true;
  run(model: Model, real: Real): void {
    const now = real.clock.now();
    const acceptedAt = model.acceptedAt.get(this.#name);
    real.queue.send(messageNamed(this.#name));
    if (acceptedAt === undefined || now >= acceptedAt + minutes(5)) {
      model.acceptedAt.set(this.#name, now);
      model.stored += 1;
      const group = model.groups.get(this.#name[0] ?? '') ?? [];
      const fresh = { name: this.#name, count: 0, receivedAt: 0, handle: undefined };
      group.push({ ...fresh, visibleAt: now });
      model.groups.set(this.#name[0] ?? '', group);
    }
    expectSameState(model, real);
  }
  toString = () => `send ${this.#name}`;
}

class Receive implements Command {
  readonly #count: number;
  constructor(count: number) {
    this.#count = count;
  }
  check = () => true;
  run(model: Model, real: Real): void {
    const now = real.clock.now();
    const before = model.dead;
    const records = real.receive(this.#count);
    for (const { body } of real.dead.queue.messages().slice(before))
      this.#recordDeadLetter(model, body, now);
    this.#checkBatch(
      model,
      records.map(({ body }) => body),
      now,
    );
    for (const record of records) this.#recordReceive(model, record, now);
    expectSameState(model, real);
  }
  /** Expects as many messages as possible from the heads of the groups, with at most one group cut short. */
  #checkBatch(model: Model, bodies: readonly string[], now: Instant): void {
    const runs = [...model.groups.values()].map((group) => {
      const run = findAvailable(group, now).filter(({ count }) => count < maxReceiveCount);
      return {
        names: run.map(({ name }) => name),
        received: bodies.filter((body) => belongsTo(group, body)),
      };
    });
    for (const { names, received } of runs)
      expect(received).toEqual(names.slice(0, received.length));
    const available = runs.reduce((sum, { names }) => sum + names.length, 0);
    expect(bodies).toHaveLength(Math.min(this.#count, available));
    const partialGroups = runs.filter(
      ({ names, received }) => received.length > 0 && received.length < names.length,
    );
    expect(partialGroups.length).toBeLessThanOrEqual(1);
  }
  #recordReceive(model: Model, { body, receiptHandle, attributes }: SQSRecord, now: Instant): void {
    const message = getGroup(model, body).find(
      ({ name, visibleAt }) => name === body && visibleAt <= now,
    );
    if (message === undefined)
      throw new Error(`${body} was received although it was not available`);
    message.count += 1;
    expect(attributes.ApproximateReceiveCount).toBe(String(message.count));
    message.receivedAt = now;
    message.visibleAt = now + visibilityTimeout;
    message.handle = receiptHandle;
    model.handles.push({ handle: receiptHandle, name: body });
  }
  #recordDeadLetter(model: Model, name: string, now: Instant): void {
    const group = getGroup(model, name);
    expect(findAvailable(group, now)[0]).toMatchObject({ name, count: maxReceiveCount });
    group.shift();
    model.dead += 1;
  }
  toString = () => `receive ${this.#count}`;
}

class Delete implements Command {
  readonly #index: number;
  constructor(index: number) {
    this.#index = index;
  }
  check = (model: Readonly<Model>) => model.handles.length > 0;
  run(model: Model, real: Real): void {
    const { handle, name } = pickHandle(model, this.#index);
    const message = findByHandle(model, handle, real.clock.now());
    expect(real.queue.delete(handle)).toBe(message === undefined ? 'expired' : 'deleted');
    if (message !== undefined) {
      const group = getGroup(model, name);
      group.splice(group.indexOf(message), 1);
      model.deleted += 1;
    }
    expectSameState(model, real);
  }
  toString = () => `delete ${this.#index}`;
}

class ChangeVisibility implements Command {
  readonly #index: number;
  readonly #duration: Duration;
  constructor(index: number, duration: Duration) {
    this.#index = index;
    this.#duration = duration;
  }
  check = (model: Readonly<Model>) => model.handles.length > 0;
  run(model: Model, real: Real): void {
    const { handle } = pickHandle(model, this.#index);
    const now = real.clock.now();
    const message = findByHandle(model, handle, now);
    const until = now + this.#duration;
    const allowed = message !== undefined && until <= message.receivedAt + hours(12);
    expect(real.queue.changeVisibility(handle, this.#duration)).toBe(allowed ? 'hidden' : 'lost');
    if (allowed) message.visibleAt = until;
    expectSameState(model, real);
  }
  toString = () => `changeVisibility ${this.#index} for ${this.#duration}`;
}

class AdvanceTime implements Command {
  readonly #duration: Duration;
  constructor(duration: Duration) {
    this.#duration = duration;
  }
  check = () => true;
  run(model: Model, real: Real): void {
    advanceSync(real.clock, this.#duration);
    expectSameState(model, real);
  }
  toString = () => `advance ${this.#duration}`;
}

/** Picks one of the most recent receipt handles. */
function pickHandle(model: Model, index: number): Model['handles'][number] {
  const found = model.handles.at(-1 - (index % model.handles.length));
  if (found === undefined) throw new Error('no handle was given yet');
  return found;
}

const durations = [zero, seconds(1), seconds(30), minutes(1), minutes(5), hours(12)];
const names = ['A1', 'A2', 'A3', 'A4', 'B1', 'B2', 'B3', 'C1', 'C2'];
const index = fc.nat({ max: 5 });
const commands = fc.commands(
  [
    fc.constantFrom(...names).map((name) => new Send(name)),
    fc.integer({ min: 1, max: 10 }).map((count) => new Receive(count)),
    index.map((offset) => new Delete(offset)),
    fc.tuple(index, fc.constantFrom(...durations)).map((change) => new ChangeVisibility(...change)),
    fc.constantFrom(...durations).map((duration) => new AdvanceTime(duration)),
  ],
  { maxCommands: 60, size: 'max' },
);

describe('a FIFO queue under random commands', () => {
  it('keeps the same messages, order and receive counts as a model of SQS', async () => {
    const totals = { deleted: 0, dead: 0, redelivered: 0 };
    await fc.assert(
      fc.property(commands, fc.nat({ max: 1_000 }), (sequence, seed) => {
        const model: Model = {
          groups: new Map(),
          acceptedAt: new Map(),
          handles: [],
          deleted: 0,
          dead: 0,
          stored: 0,
        };
        fc.modelRun(() => ({ model, real: createQueuePair(seed) }), sequence);
        totals.deleted += model.deleted;
        totals.dead += model.dead;
        totals.redelivered += [...model.groups.values()]
          .flat()
          .filter(({ count }) => count > 1).length;
      }),
      { numRuns: 200, seed: 5 },
    );

    // The commands must have covered deletions, dead letters and redeliveries.
    expect(Math.min(totals.deleted, totals.dead, totals.redelivered)).toBeGreaterThan(10);
  });
});
