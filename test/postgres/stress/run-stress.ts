// Runs producers and relays as processes, and kills and freezes them. This process plays their queue and the table of jobs. In the end it
// compares the order in which messages first arrived with the order of the commits in PostgreSQL's write-ahead log.
import { type ChildProcess, fork } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Pool, PoolClient } from 'pg';
import { onTestFinished } from 'vitest';
import { createMemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';
import { createTestBackend } from '../../support/backend.ts';
import { openPool } from '../support/database.ts';
import { startServer } from '../support/server.ts';
import { answerStoreCall, listAppliedCalls, type StoreCall } from './jobs.ts';
import { type OutboxName, outboxes } from './outboxes.ts';

export type Role = 'producer' | 'relay';

export type Question =
  | { readonly kind: 'sent'; readonly ids: readonly string[] }
  | { readonly kind: 'store'; readonly call: StoreCall };

export type Report = { readonly kind: 'rolled-back' } | (Question & { readonly request: number });

const messagesPerFault = 500;

/** Runs until `messages` are committed and the outbox is empty. Faults follow the commits, so the machine's speed doesn't matter. */
export async function runStress(name: OutboxName, messages: number) {
  const outbox = outboxes[name];
  const server = await startServer({ wal_level: 'logical' });
  onTestFinished(() => server.stop());
  const pool = openPool(server.url);
  await pool.query(`${outbox.schema}; create table orders (customer text, id text)`);
  await pool.query(`select pg_create_logical_replication_slot('commits', 'test_decoding')`);

  const roles = [...Array<Role>(8).fill('producer'), ...Array<Role>(outbox.relays).fill('relay')];
  const fleet = new Fleet(roles, [name, server.url]);
  onTestFinished(() => fleet.stop(['producer', 'relay']));
  const waitUntil = async (condition: string) => {
    while (
      !(await pool.query(`select ${condition} as holds`).then(
        ({ rows }) => rows[0].holds,
        () => false,
      ))
    ) {
      fleet.throwIfCrashed();
      await sleep(100);
    }
  };

  let restarts = 0;
  for (let fault = 1; fault * messagesPerFault < messages; fault++) {
    await waitUntil(`(select count(*) from orders) >= ${fault * messagesPerFault}`);
    if (fault % 15 === 2) await server.restart().then(() => restarts++);
    else if (fault % 4 === 0) fleet.freeze('relay');
    else await fleet.replace(fault % 4 === 1 ? 'relay' : 'producer');
  }
  await waitUntil(`(select count(*) from orders) >= ${messages}`);
  await fleet.stop(['producer']);
  // The server may still be working on the last commit of a killed producer.
  await waitUntil(`not exists (select from pg_stat_activity where application_name = 'producer')`);
  const waitForRelays = () => waitUntil(`not exists (${outbox.selectUnsent})`);
  await commitLate(
    outbox.open(pool, async () => {}),
    waitForRelays,
  );
  await waitForRelays();
  const calls = listAppliedCalls(fleet.store);
  for (const id of calls) fleet.arrivals.set(id, fleet.arrivals.size);
  const cancellations = calls.filter((id) => id.startsWith('cancel')).length;
  const result = compare(await readCommits(pool), fleet.arrivals);
  return { ...result, ...fleet.counts, restarts, cancellations };
}

/** Keeps a transaction open until the relays have sent a later one. By chance, that happens only while they keep up. */
function commitLate(
  { transaction, send }: ReturnType<(typeof outboxes)[OutboxName]['open']>,
  waitForRelays: () => Promise<void>,
): Promise<void> {
  async function placeOrder(tx: PoolClient, id: string): Promise<void> {
    await tx.query('insert into orders values ($1, $2)', ['customer-0', id]);
    await send(tx, 'customer-0', id);
  }
  return transaction(async (late) => {
    await placeOrder(late, 'late');
    await transaction((early) => placeOrder(early, 'early'));
    await waitForRelays();
  });
}

class Fleet {
  /** The place at which each message first arrived. */
  readonly arrivals = new Map<string, number>();
  readonly store = createMemoryStore(createTestBackend().stream, []);
  readonly counts = { rollbacks: 0, duplicates: 0, kills: 0, freezes: 0 };
  readonly #children = new Map<ChildProcess, Role>();
  readonly #args: readonly string[];

  constructor(roles: readonly Role[], args: readonly string[]) {
    this.#args = args;
    for (const role of roles) this.#start(role);
  }

  async replace(role: Role): Promise<void> {
    await this.#kill(this.#pick(role));
    this.counts.kills++;
    this.#start(role);
  }

  /** A relay that wakes up still holds rows that others have long sent. */
  freeze(role: Role): void {
    const child = this.#pick(role);
    child.kill('SIGSTOP');
    this.counts.freezes++;
    setTimeout(() => child.kill('SIGCONT'), 1_500);
  }

  async stop(roles: readonly Role[]): Promise<void> {
    await Promise.all(roles.flatMap((role) => this.#list(role)).map((child) => this.#kill(child)));
  }

  throwIfCrashed(): void {
    for (const [child, role] of this.#children)
      if (hasExited(child)) throw new Error(`A ${role} has ended by itself. See its output above`);
  }

  #start(role: Role): void {
    const child = fork(new URL('process-main.ts', import.meta.url), [role, ...this.#args], {
      serialization: 'advanced',
      execArgv: ['--conditions=lanekeeper-source'],
      env: { ...process.env, NODE_COMPILE_CACHE: 'node_modules/.cache/stress' },
    });
    this.#children.set(child, role);
    child.on('message', async (report: Report) => {
      if (report.kind === 'rolled-back') return void this.counts.rollbacks++;
      const answer = await this.#answer(report);
      // The relay may have been killed meanwhile.
      child.send([report.request, answer], () => {});
    });
  }

  async #answer(question: Question): Promise<unknown> {
    if (question.kind === 'store') return answerStoreCall(this.store, question.call);
    for (const id of question.ids)
      if (this.arrivals.has(id)) this.counts.duplicates++;
      else this.arrivals.set(id, this.arrivals.size);
    return undefined;
  }

  async #kill(child: ChildProcess): Promise<void> {
    this.#children.delete(child);
    if (!hasExited(child)) await Promise.all([once(child, 'exit'), child.kill('SIGKILL')]);
  }

  #list(role: Role): ChildProcess[] {
    return [...this.#children.keys()].filter((child) => this.#children.get(child) === role);
  }

  #pick(role: Role): ChildProcess {
    const children = this.#list(role);
    return children[randomInt(children.length)] as ChildProcess;
  }
}

function hasExited(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

/** Logical decoding lists transactions in the order of their commits, and leaves out those that rolled back. */
async function readCommits(pool: Pool): Promise<readonly { group: string; id: string }[]> {
  const { rows } = await pool.query(`
    select split_part(data, '''', 2) as "group", split_part(data, '''', 4) as id
    from pg_logical_slot_get_changes('commits', null, null) where data like 'table public.orders:%'`);
  return rows;
}

function compare(
  commits: readonly { group: string; id: string }[],
  arrivals: ReadonlyMap<string, number>,
) {
  const latestArrivals = new Map<string, number>();
  let [lost, overtaking] = [0, 0];
  for (const { group, id } of commits) {
    const place = arrivals.get(id);
    if (place === undefined) lost++;
    else if (place < (latestArrivals.get(group) ?? 0)) overtaking++;
    else latestArrivals.set(group, place);
  }
  const uncommitted = arrivals.size - (commits.length - lost);
  return { committed: commits.length, lost, uncommitted, overtaking };
}
