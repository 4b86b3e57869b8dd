import { ChangeMessageVisibilityCommand, SQSClient } from '@aws-sdk/client-sqs';
import type { SQSRecord } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import type { Envelope } from '../../../lib/core/cloud-event.ts';
import { createJobs, type Duration, minutes } from '../../../lib/index.ts';
import { defineAccountJobs, getKind, mishaps } from '../support/account-jobs.ts';
import { createJobStack, type JobStack } from '../support/job-stack.ts';
import { deleteMessage, drainQueue } from '../support/queues.ts';
import { WorkerProcess } from '../support/worker-process.ts';

const accounts = ['ada', 'grace', 'linus'];

/** Its length has no factor in common with the number of accounts, so each account meets every mishap. */
const pattern = [...mishaps, 'sleep', 'error', 'none'] as const;

/** Eight jobs for each account, in the order of their submission. Six of them kill their worker. */
const requests = Array.from({ length: 24 }, (_, n) => {
  const mishap = pattern[n % pattern.length] ?? 'none';
  const key = `${n % 4 < 2 ? 'deposit' : 'payout'} ${n} ${mishap}`;
  return { key, mishap, account: accounts[n % accounts.length] ?? '' };
});

/** Longer than a lease, a sleep, and the time for which the timer leaves work to the relay. */
const minutesPerRound = 4;

/** Invokes worker processes, as an event source mapping does, and replaces those that die. */
class Workers implements Disposable {
  kills = 0;
  readonly #stack: JobStack;
  readonly #all: WorkerProcess[] = [];
  readonly #idle: WorkerProcess[] = [];

  constructor(stack: JobStack) {
    this.#stack = stack;
  }

  /** A job message that has not succeeded returns at once, because the visibility timeout would pass in real time. */
  async deliver(record: SQSRecord, clockOffset: Duration): Promise<void> {
    const worker = this.#idle.pop() ?? (await this.#start());
    worker.send({ kind: 'invoke', event: { Records: [record] }, timeoutMs: 60_000, clockOffset });
    const response = await worker.waitForResponse();
    if (response === 'killed') this.kills += 1;
    else this.#idle.push(worker);

    const [QueueUrl, ReceiptHandle] = [this.#stack.queues.jobMessages, record.receiptHandle];
    const hasSucceeded = response !== 'killed' && response.batchItemFailures.length === 0;
    if (hasSucceeded) await deleteMessage(QueueUrl, ReceiptHandle);
    else
      await new SQSClient({}).send(
        new ChangeMessageVisibilityCommand({ QueueUrl, ReceiptHandle, VisibilityTimeout: 0 }),
      );
  }

  async #start(): Promise<WorkerProcess> {
    const worker = new WorkerProcess(this.#stack.settings, 'account-worker-main.ts');
    this.#all.push(worker);
    await worker.waitFor('ready');
    return worker;
  }

  [Symbol.dispose](): void {
    for (const worker of this.#all) worker[Symbol.dispose]();
  }
}

/** Runs workers and the timer side by side until every job has published an event. */
async function collectEvents(stack: JobStack, workers: Workers): Promise<readonly Envelope[]> {
  const events: Envelope[] = [];
  for (let round = 1; round <= 100 && events.length < requests.length; round++) {
    const offset = minutes(round * minutesPerRound);
    const jobMessages = await stack.receiveJobMessages();
    await Promise.all([
      stack.runTimer(offset),
      ...jobMessages.map((record) => workers.deliver(record, offset)),
    ]);
    for (const { Body = '' } of await drainQueue(stack.queues.events))
      events.push(JSON.parse(Body));
  }
  return events;
}

describe('groups in real processes, without a relay', { timeout: 600_000 }, () => {
  it('end in the order of submission, across kinds, sleeps, retries and kills', async () => {
    const kinds = defineAccountJobs(async () => expect.unreachable());
    const stack = await createJobStack(Object.values(kinds));
    const jobs = createJobs(stack.backend);
    for (const [n, { key, account, mishap }] of requests.entries()) {
      const previous = requests[n - accounts.length]?.key;
      const input = { account, mishap, ...(previous && { previous }) };
      expect((await jobs.submit(kinds[getKind(key)], { key, input })).created).toBe(true);
    }
    using workers = new Workers(stack);

    const events = await collectEvents(stack, workers);

    for (const account of accounts)
      expect(
        events.filter(({ groupid }) => groupid === account).map(({ key, type }) => [key, type]),
      ).toEqual(
        requests
          .filter((request) => request.account === account)
          .map(({ key }) => [key, `${getKind(key)}.succeeded`]),
      );
    expect(workers.kills).toBe(6);
  });
});
