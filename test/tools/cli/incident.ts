import { setImmediate } from 'node:timers/promises';
import * as z from 'zod';
import type { Row } from '../../../lib/core/ports/store.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { tables } from '../../../lib/core/stored/names.ts';
import { defineConsumer, defineJob, defineQueue, minutes, seconds } from '../../../lib/index.ts';
import type { Shell } from '../../../lib/tools/cli/command.ts';
import { runCli } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';

/**
 * Starts a shop in which each risky command has something to do:
 * - The job `payout po-1` has failed, and blocks `po-2` in the group `ada`.
 * - The job `report may` has succeeded, and its consumer has handled its event.
 * - Ada's change to the bank account FR1 is a dead letter, and her newer change to DE2 is saved.
 * - The message `o-1` blocks `o-2` in the group `ada` of the queue `orders`.
 *
 * The jobs and messages in `broken` throw an error. Everything else adds its key or body to `handled`.
 */
export async function startIncident() {
  const broken = new Set(['po-1', 'FR1', 'o-1']);
  const handled: string[] = [];
  async function handle(name: string): Promise<void> {
    if (broken.has(name)) throw new TypeError('a bug');
    handled.push(name);
  }
  const retry = { maxAttempts: 1 };
  const payout = defineJob({
    name: 'payout',
    input: z.null(),
    retry,
    group: { key: () => 'ada', onFailure: 'block' },
    run: (job) => handle(job.key),
  });
  const report = defineJob({
    name: 'report',
    input: z.null(),
    retry,
    run: (job) => handle(job.key),
  });
  const mailer = defineConsumer({
    name: 'mailer',
    events: report,
    handle: ({ job }) => handle(`mail for ${job.key}`),
  });
  const defineTextQueue = (name: string, poison: 'block' | 'dead-letter') =>
    defineQueue({ name, schema: z.string(), retry, poison, handle: ({ body }) => handle(body) });
  const accounts = defineTextQueue('accounts', 'dead-letter');
  const orders = defineTextQueue('orders', 'block');
  const config = { jobs: [payout, report], queues: [accounts, orders], consumers: [mailer] };
  const { local, store, source } = startLocalSource(config);
  const settle = () => local.clock.advance(seconds(10));

  for (const key of ['po-1', 'po-2']) await local.jobs.submit(payout, { key, input: null });
  await local.jobs.submit(report, { key: 'may', input: null });
  for (const body of ['FR1', 'DE2']) await local.queue(accounts).send(body, { group: 'ada' });
  for (const body of ['o-1', 'o-2']) await local.queue(orders).send(body, { group: 'ada' });
  await settle();
  handled.length = 0;

  return {
    local,
    source,
    payout,
    report,
    accounts,
    broken,
    handled,
    settle,
    listDeadLetters: () => local.queue(accounts).deadLetters(),
    getStatus: async (key: string) => (await local.jobs.get(payout, key))?.status,
    /** Runs a command, as in a script unless you pass `ask`. The clock moves only after the question. */
    async run(line: string, ask?: Shell['ask']) {
      let isAsking = false;
      async function askWhileClockWaits(question: string) {
        isAsking = true;
        const answer = (await ask?.(question)) ?? '';
        isAsking = false;
        return answer;
      }
      const result = runCli(line.split(' '), { source, ask: ask && askWhileClockWaits });
      // A redrive sleeps before each message.
      while (await Promise.race([result.then(() => false), setImmediate(true)]))
        if (!isAsking) await local.clock.advance(seconds(0.1));
      await settle();
      return result;
    },
    /** Lets the job `report june` succeed while its topic is down. */
    async makeEventLate() {
      local.faults.outage('events', minutes(60));
      await local.jobs.submit(report, { key: 'june', input: null });
      await local.clock.advance(minutes(4));
    },
    /** Gives the job `report may` an expiry time, although its definition has no retention. */
    async makeExpiryWrong() {
      const key = jobRowKey(createJobId('report', 'may'));
      await store.commit([{ table: tables.jobs, key, when: [], kind: 'update', set: { ttl: 1 } }]);
    },
    /** Deletes rows of the jobs table, as an incomplete restore would. */
    async deleteRows(isLost: (row: Row) => boolean) {
      for (const { pk, sk } of [...store.rawRows(tables.jobs)].filter(isLost)) {
        const key = { pk: String(pk), sk: String(sk) };
        await store.commit([{ table: tables.jobs, key, when: [], kind: 'delete' }]);
      }
    },
    /** Returns everything that one of the commands could change. */
    readState() {
      const jobs = [...store.rawRows(tables.jobs)].map((row) => [row['version'], row['ttl']]);
      const deadLetters = [accounts, orders].map(
        (queue) => local.queue(queue).deadLetters().length,
      );
      return { jobs, deadLetters, handled: [...handled] };
    },
    [Symbol.asyncDispose]: () => local[Symbol.asyncDispose](),
  };
}

export type Incident = Awaited<ReturnType<typeof startIncident>>;
