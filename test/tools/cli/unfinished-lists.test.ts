import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { defineJob, defineQueue, hours, minutes, permanent } from '../../../lib/index.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { formatText } from '../../../lib/tools/operations/text.ts';
import { createCli } from '../../support/cli.ts';
import { listLetters, previewLetters } from '../operations/dead-letter-calls.ts';
import { startOperator } from './on-call.ts';

const warning = /has not finished submitting a list of jobs\. .*#a-list-of-jobs-stops-halfway/;

// The bills start late, so that the tests don't spend their time on running them.
const startAt = new Date('2100-01-01');
const bill = defineJob({ name: 'bill', input: z.number(), async run() {} });
const bills = Array.from({ length: 22 }, (_, i) => ({ key: `k${i}`, input: 1, startAt }));

type Operator = ReturnType<typeof startOperator>;
type Obstacle = (operator: Operator) => unknown;

const takeKey =
  (key: string): Obstacle =>
  ({ local }) =>
    local.jobs.submit(bill, { key, input: 2, startAt });

/** Answers the write of the last bill with `answer`. */
const stopLastBill =
  (answer: () => Promise<never>): Obstacle =>
  ({ local: { backend } }) => {
    const commit = backend.store.commit.bind(backend.store);
    vi.spyOn(backend.store, 'commit').mockImplementation((writes, ...rest) =>
      JSON.stringify(writes).includes('"k21"') ? answer() : commit(writes, ...rest),
    );
  };

const refuseLastBill = stopLastBill(() =>
  Promise.reject(Object.assign(new Error('refused'), { name: 'ValidationException' })),
);

async function print(source: Source, line: string): Promise<string> {
  const { stdout, stderr } = await createCli(source)(line);
  return stdout + stderr;
}

describe('a job that submits a list', () => {
  const commands = [
    'jobs show billing a',
    'jobs retry billing a --dry-run',
    'jobs retry billing --status failed',
    'jobs cancel billing a',
    'jobs cancel billing --status failed',
    'groups show billing ada',
    'groups skip billing ada',
  ];

  async function fail(obstacle: Obstacle, { maxAttempts = 1, hasGroup = true } = {}) {
    const billing = defineJob({
      name: 'billing',
      input: z.null(),
      uses: [bill],
      ...(hasGroup && { group: { key: () => 'ada', onFailure: 'block' } as const }),
      retry: { maxAttempts },
      async run(job) {
        await job.submit('bills', bill, bills);
        throw new TypeError('a later bug');
      },
    });
    const operator = startOperator({ jobs: [billing, bill] });
    await obstacle(operator);
    await operator.local.jobs.submit(billing, { key: 'a', input: null });
    await operator.settle();
    return operator.source;
  }

  it.each([
    ['a conflict at its start', takeKey('k1')],
    ['a conflict at its end', takeKey('k21')],
    ['another error', refuseLastBill],
  ])('has a warning in every command if %s has stopped the list', async (_, obstacle) => {
    const source = await fail(obstacle);

    for (const line of commands) expect(await print(source, line), line).toMatch(warning);
  });

  it('gets no advice to cancel it, which the guide forbids', async () => {
    const source = await fail(takeKey('k21'));

    expect(await print(source, 'jobs show billing a')).not.toContain('To give up on the job');
    expect(await print(await fail(() => {}), 'jobs show billing a')).toContain(
      'To give up on the job',
    );
  });

  it('has the warning while it waits for a retry', async () => {
    const source = await fail(refuseLastBill, { maxAttempts: 3 });

    expect(await print(source, 'jobs show billing a')).toMatch(warning);
  });

  it('has the warning before it is erased, because it can then never be retried', async () => {
    const source = await fail(refuseLastBill, { hasGroup: false });

    expect(await print(source, 'jobs erase billing a --reason asked')).toMatch(warning);
  });

  it('has no warning if the list is complete', async () => {
    const source = await fail(() => {});

    for (const line of commands) expect(await print(source, line), line).not.toMatch(warning);
  });
});

describe('a message whose handler submits a list', () => {
  const commands = ['groups show runs ada', 'groups skip runs ada'];
  const letterCommands = [
    'dead-letters list runs',
    'dead-letters purge runs --all',
    'dead-letters purge runs --all --dry-run',
  ];

  /** The handler hides the cause of each error, and also fails after a complete list. */
  async function fail(obstacle: Obstacle, poison: 'block' | 'dead-letter', requests = bills) {
    const world = { failsEarly: false };
    const runs = defineQueue({
      name: 'runs',
      schema: z.string(),
      uses: [bill],
      poison,
      retry: { maxAttempts: 1 },
      async handle(_, { jobs }) {
        if (!world.failsEarly) await jobs.submitMany(bill, requests).catch(() => {});
        throw permanent('broken', 'the run has failed');
      },
    });
    const operator = startOperator({ jobs: [bill], queues: [runs] });
    await obstacle(operator);
    await operator.local.queue(runs).send('may', { group: 'ada' });
    await operator.local.clock.advance(minutes(2));
    return { ...operator, world };
  }

  describe.each([
    ['a conflict', takeKey('k21')],
    ['another error', refuseLastBill],
    ['a timeout', stopLastBill(() => new Promise(() => {}))],
  ])('which %s has stopped', (_, obstacle) => {
    it('has a warning while it blocks its group, and after it was skipped', async () => {
      const { source, settle } = await fail(obstacle, 'block');
      for (const line of commands) expect(await print(source, line), line).toMatch(warning);

      await print(source, 'groups skip runs ada --yes');
      await settle();

      for (const line of letterCommands) expect(await print(source, line), line).toMatch(warning);
    });

    it('has a warning as a dead letter, in the console too', async () => {
      const { source } = await fail(obstacle, 'dead-letter');
      const purge = { kind: 'purge', queue: 'runs' } as const;

      const { items: letters } = await listLetters(source, 'runs');
      const { effects } = await previewLetters(source, purge);

      expect(formatText(letters[0]?.warning ?? [])).toMatch(warning);
      expect(formatText(effects[0] ?? [])).toMatch(warning);
    });
  });

  it("has the advice only once in the console if it is part of the dead letter's error", async () => {
    const runs = defineQueue({
      name: 'runs',
      schema: z.string(),
      uses: [bill],
      handle: async (_, { jobs }) => void (await jobs.submitMany(bill, bills)),
    });
    const operator = startOperator({ jobs: [bill], queues: [runs] });
    await takeKey('k21')(operator);
    await operator.local.queue(runs).send('may', { group: 'ada' });
    await operator.settle();

    const { items: letters } = await listLetters(operator.source, 'runs');

    expect(letters).toMatchObject([
      { warning: undefined, reason: expect.stringContaining('#a-list-of-jobs-stops-halfway') },
    ]);
  });

  it('keeps the warning until an attempt has finished the list', async () => {
    const { source, local, world } = await fail(refuseLastBill, 'block');
    async function showAfterRetries(failsEarly: boolean) {
      world.failsEarly = failsEarly;
      await local.clock.advance(hours(0.25));
      return print(source, 'groups show runs ada');
    }

    expect(await showAfterRetries(true)).toMatch(warning);
    vi.mocked(local.backend.store.commit).mockRestore();
    expect(await showAfterRetries(false)).not.toMatch(warning);
  });

  it.each([
    ['is complete', bills],
    ['was refused as a whole', [...bills, { key: 'k1', input: 2, startAt }]],
  ])('has no warning if the list %s', async (_, requests) => {
    const { source, settle } = await fail(() => {}, 'block', requests);
    for (const line of commands) expect(await print(source, line), line).not.toMatch(warning);

    await print(source, 'groups skip runs ada --yes');
    await settle();

    for (const line of letterCommands) expect(await print(source, line), line).not.toMatch(warning);
  });
});
