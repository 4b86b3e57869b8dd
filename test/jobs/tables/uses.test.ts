import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { type Attempt, defineJob, defineQueue, type QueueContext } from '../../../lib/index.ts';
import type { Usable } from '../../../lib/jobs/tables/uses.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { accounts, ada, readAccount, setBalance } from './helpers.ts';

const request = { key: 'a', input: null };
const invoice = defineJob({ name: 'invoice', input: z.null(), run: async () => {} });
const submission = { submit: invoice, ...request };
const deletion = { delete: accounts, key: ada };
const check = { check: accounts, key: ada, when: 'exists' } as const;

/** Returns the code with which the job fails, if it does. */
async function runJob(
  uses: readonly Usable[],
  run: (job: Attempt<null, Usable>) => Promise<unknown>,
) {
  const ship = defineJob({ name: 'ship', input: z.null(), uses, run });
  const owner = defineJob({
    name: 'owner',
    input: z.null(),
    uses: [accounts],
    run: async () => {},
  });
  await using local = await startLocal({ jobs: [ship, invoice, owner] });
  await setBalance(local, 1);
  await local.jobs.submit(ship, request);
  await local.runUntilIdle();
  const hasChanged =
    !(await readAccount(local)) || (await local.jobs.get(invoice, 'a')) !== undefined;
  return { code: local.telemetry('job-failed')[0]?.failure.code, hasChanged };
}

const refused = { code: 'not-in-uses', hasChanged: false };

type Case<Context> = [string, Usable, (context: Context) => Promise<unknown>];

describe('a job', () => {
  it.each<Case<Attempt<null, Usable>>>([
    ['tables.get', accounts.readOnly, (job) => job.tables.get(accounts, ada)],
    ['tables.query', accounts.readOnly, (job) => job.tables.query(accounts, ada).toArray()],
    ['tables.scan', accounts.readOnly, (job) => job.tables.scan(accounts).toArray()],
    ['commit with a write', accounts, (job) => job.commit('a', [deletion])],
    ['commit with a submission', invoice, (job) => job.commit('a', [submission])],
    ['complete with a write', accounts, async (job) => job.complete({ writes: [deletion] })],
    ['complete with a submission', invoice, async (job) => job.complete({ writes: [submission] })],
    ['submit', invoice, (job) => job.submit('a', invoice, request)],
    ['call', invoice, (job) => job.call('a', invoice, request)],
    ['all', invoice, async (job) => (await job.all('a', invoice, [request])).failed],
    ['jobs.get', invoice, (job) => job.jobs.get(invoice, 'a')],
    ['jobs.list', invoice, (job) => job.jobs.list(invoice).toArray()],
  ])('can call %s only for what it uses', async (_, used, run) => {
    expect(await runJob([], run)).toEqual(refused);
    expect(await runJob([used], run)).toMatchObject({ code: undefined });
  });

  it.each([deletion, check])(
    'can not write to a table that it may only read (%#)',
    async (write) => {
      const run = (job: Attempt<null, Usable>) => job.commit('a', [write]);

      expect(await runJob([accounts.readOnly], run)).toEqual(refused);
      expect(await runJob([accounts.readOnly, accounts], run)).toMatchObject({ code: undefined });
    },
  );

  it('does not take a table for the job with the same name', async () => {
    const table = { ...accounts, name: 'invoice' };

    expect(await runJob([table], (job) => job.commit('a', [submission]))).toEqual(refused);
  });
});

describe('a queue', () => {
  async function runQueue(uses: readonly Usable[], run: Case<QueueContext<Usable>>[2]) {
    const handle = (_: unknown, context: QueueContext<Usable>) => run(context) as Promise<void>;
    const queue = defineQueue({ name: 'orders', schema: z.null(), uses, handle });
    await using local = await startLocal({ jobs: [invoice], queues: [queue] });
    await local.queue(queue).send(null, { group: 'a' });
    await local.runUntilIdle();
    return local.telemetry('message-dead-lettered')[0]?.failure.code;
  }

  it.each<Case<QueueContext<Usable>>>([
    ['tables.get', accounts.readOnly, ({ tables }) => tables.get(accounts, ada)],
    ['done with a write', accounts, async ({ done }) => done({ writes: [deletion] })],
    ['done with a submission', invoice, async ({ done }) => done({ writes: [submission] })],
    ['jobs.submit', invoice, async ({ jobs }) => void (await jobs.submit(invoice, request))],
  ])('can call %s only for what it uses', async (_, used, run) => {
    expect(await runQueue([], run)).toBe('not-in-uses');
    expect(await runQueue([used], run)).toBeUndefined();
  });

  it('can not write to a table that it may only read', async () => {
    const code = await runQueue([accounts.readOnly], async ({ done }) =>
      done({ writes: [deletion] }),
    );

    expect(code).toBe('not-in-uses');
  });
});

it.each([
  [invoice, 'the setting "uses" of job "ship" must be a list'],
  [
    ['invoice'],
    'uses[0] of job "ship" must be the result of defineTable, defineJob, declareJob or createPostgres, got the name "invoice"',
  ],
  [
    [accounts, undefined],
    'uses[1] of job "ship" is undefined, probably because two files import each other',
  ],
  [
    [defineQueue({ name: 'mails', schema: z.null(), handle: async () => {} })],
    // Jobs with one key would run only once, and jobs without a group would run in any order.
    /uses\[0] of job "ship" is queue "mails", but the setting "uses" can't list a queue.* job key .* give the job a "group".* 'block'/,
  ],
])('refuses a wrong uses (%#)', (uses, message) => {
  const settings = { name: 'ship', input: z.null(), uses: uses as never, run: async () => {} };

  expect(() => defineJob(settings)).toThrow(message);
});
