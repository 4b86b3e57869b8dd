// A producer or a relay of run-stress.ts. It runs until it is killed.
import { randomInt, randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool } from 'pg';
import { classifyError } from '../../../lib/core/failures/classify-error.ts';
import { createRemoteStore } from './jobs.ts';
import { type OutboxName, outboxes } from './outboxes.ts';
import type { Question, Report, Role } from './run-stress.ts';

const [role, name, connectionString] = process.argv.slice(2) as [Role, OutboxName, string];
const pool = new Pool({ connectionString, application_name: role });
const outbox = outboxes[name].open(
  pool,
  deliver,
  createRemoteStore((call) => ask({ kind: 'store', call })),
);
const rollback = new Error('the application has changed its mind');
const answers = new EventEmitter().setMaxListeners(0);
let requests = 0;

process.on('message', ([request, answer]: [number, unknown]) =>
  answers.emit(String(request), answer),
);
process.on('disconnect', () => process.exit());
if (role === 'producer') await Promise.all([produce, produce, produce, changeJob].map(repeat));
else await repeat(() => outbox.relay().then(() => sleep(20)));

/** Any error other than an outage ends the process, and with it the test. */
async function repeat(work: () => Promise<unknown>): Promise<never> {
  for (;;)
    await work().catch(async (error) => {
      if (error === rollback) return report({ kind: 'rolled-back' });
      const { failure } = Object(classifyError(error));
      if (failure?.action !== 'wait' || error.code === '40P01') throw error;
      await sleep(100);
    });
}

/** Sends to 1 to 3 of 20 groups in any order. Some transactions stay open for long, and some roll back. */
function produce(): Promise<void> {
  return outbox.transaction(async (tx) => {
    for (let left = randomInt(1, 4); left > 0; left--) {
      const [group, id] = [`customer-${randomInt(20)}`, randomUUID()];
      await tx.query('insert into orders values ($1, $2)', [group, id]);
      await outbox.send(tx, group, id);
    }
    await sleep(randomInt(50) === 0 ? 1_000 : randomInt(8));
    if (randomInt(20) === 0) throw rollback;
  });
}

/** Submits a job, notifies it twice and cancels it, each as soon as the call before it has committed. */
async function changeJob(): Promise<void> {
  const { key, calls = [] } = outbox.planCalls?.() ?? {};
  for (const call of calls)
    await outbox.transaction(async (tx) => {
      await tx.query('insert into orders values ($1, $2)', [key, await call(tx)]);
      if (randomInt(20) === 0) throw rollback;
    });
  await sleep(200);
}

/** Resolves when the queue has the messages. */
async function deliver(ids: readonly string[]): Promise<void> {
  await sleep(randomInt(4));
  await ask({ kind: 'sent', ids });
}

async function ask(question: Question): Promise<never> {
  const request = requests++;
  const [[answer]] = await Promise.all([
    once(answers, String(request)),
    report({ ...question, request }),
  ]);
  return answer as never;
}

function report(message: Report): void {
  process.send?.(message);
}
