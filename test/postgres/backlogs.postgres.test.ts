// The real passes of the relay and its real SQL, on a simulated clock, with a function in place of the targets.
import { setImmediate } from 'node:timers/promises';
import { type Duration, minutes, seconds } from 'lanekeeper';
import { fromPg } from 'lanekeeper/postgres';
import { describe, expect, it } from 'vitest';
import type { SendResult } from '../../lib/core/ports/sender.ts';
import { jobsTarget } from '../../lib/core/stored/names.ts';
import { addDuration, elapsed, maxTime, milliseconds } from '../../lib/core/time.ts';
import { Drain } from '../../lib/postgres/drain.ts';
import type { OutboxRow } from '../../lib/postgres/outbox-rows.ts';
import { postgresRelayLimits } from '../../lib/postgres/waker.ts';
import { createTestBackend } from '../support/backend.ts';
import { range } from '../support/tasks.ts';
import { createDatabase } from './support/database.ts';
import { createShop, shopSchema } from './support/shop.ts';

type Row = Readonly<Record<'target' | 'group' | 'body', string>>;

/** Each row has its own group. The rows named `failing` always fail with an outage. */
const jobs = (name: 'healthy' | 'failing', count: number, first = 0): Row[] =>
  range(count).map((n) => ({ target: jobsTarget, group: `${name}-${first + n}`, body: '{}' }));

const message = (group: string): Row => ({ target: 'notes', group, body: '{}' });

describe('behind a backlog of jobs, the relay', () => {
  it('deletes rows before its timeout, although all jobs share a slow CPU', async () => {
    let jobsBegun = 0;
    const relay = await startRelay(() => milliseconds(70 * ++jobsBegun));
    await relay.commit(jobs('healthy', 500));

    await relay.runPass();

    expect(relay.getTime()).toBeLessThan(postgresRelayLimits.timeout);
    expect(await relay.countRows()).toBeLessThan(500);
  });

  it('sends a new message without waiting for all the slow jobs of a read', async () => {
    const relay = await startRelay(() => seconds(1.5));
    await relay.commit(jobs('healthy', 400));

    await relay.runPass();
    await relay.commit([message('new')]);
    await relay.runPass();

    expect(relay.sent).toContain('new');
    expect(relay.getTime()).toBeLessThan(seconds(10));
  });

  it('sends all messages of a read in one pass', async () => {
    const relay = await startRelay(() => seconds(3));
    await relay.commit([...jobs('healthy', 100), ...range(400).map((n) => message(`note-${n}`))]);

    await relay.runPass();

    expect(relay.sent.filter((group) => group.startsWith('note'))).toHaveLength(400);
  });
});

it('submits the jobs of up to 30 groups in the order of their commits', async () => {
  const relay = await startRelay(() => milliseconds(50));
  const rows = jobs('healthy', 30);
  await relay.commit(rows);

  await relay.runPass();

  expect(relay.sent).toEqual(rows.map(({ group }) => group));
});

describe('while some jobs keep failing, the relay', () => {
  it('submits the healthy jobs in the middle of a full read', async () => {
    const relay = await startRelay(() => seconds(3));
    await relay.commit([
      ...jobs('failing', 30),
      ...jobs('healthy', 440),
      ...jobs('failing', 30, 30),
    ]);

    await relay.runFor(minutes(5));

    expect(relay.sent).toHaveLength(440);
  });

  it('blocks only the groups that have failed, if it had no time to try the others', async () => {
    const relay = await startRelay(() => seconds(3));
    await relay.commit(jobs('failing', 100));

    await relay.runPass();

    expect(await relay.listBlocks()).toEqual(
      range(30).map(() => expect.stringMatching(/^failing/)),
    );
  });

  it('blocks all jobs if it has tried every group in vain', async () => {
    const relay = await startRelay(() => milliseconds(100));
    await relay.commit(jobs('failing', 100));

    await relay.runPass();

    expect(await relay.listBlocks()).toEqual(['']);
  });

  it.each<[string, Row[]]>([
    ['500 rows', jobs('failing', 3_000)],
    ['4 MB', jobs('failing', 100).map((row) => ({ ...row, body: `"${'x'.repeat(50_000)}"` }))],
    ['a busy group', [...jobs('failing', 300), ...range(10).map(() => message('new'))]],
  ])(
    'blocks all jobs after a read that is full with %s, and sends the next message',
    async (_, rows) => {
      const relay = await startRelay(() => seconds(15));
      await relay.commit([...rows, message('new')]);

      await relay.runPass();
      expect(await relay.listBlocks()).toEqual(['']);
      await relay.runFor(seconds(1));

      expect(await relay.countRows('notes')).toBe(0);
    },
  );
});

/** A job's row takes as long as `getJobTime` says, whether it succeeds or fails. A message takes 10 ms. */
async function startRelay(getJobTime: () => Duration) {
  const { pool } = await createDatabase(shopSchema);
  const backend = createTestBackend();
  const { clock } = backend;
  const start = clock.now();
  const sent: string[] = [];

  async function sendRow({ target, group }: OutboxRow): Promise<SendResult> {
    await clock.sleep(target === jobsTarget ? getJobTime() : milliseconds(10));
    if (group.startsWith('failing')) return { kind: 'outage', reason: 'S3 is down' };
    sent.push(group);
    return { kind: 'sent' };
  }
  const drain = new Drain(createShop(fromPg(pool)).postgres['~database'], backend, sendRow);

  /** The clock advances only during sends, so queries take no time. */
  async function runPass() {
    const pass = drain.runPass();
    for (;;) {
      const result = await Promise.race([pass, setImmediate()]);
      if (result !== undefined) return result;
      if (clock.next() !== undefined) clock.step(maxTime);
    }
  }

  return {
    /** The group of each row that has arrived. */
    sent,
    runPass,
    getTime: () => elapsed(start, clock.now()),
    async runFor(duration: Duration): Promise<void> {
      const end = addDuration(clock.now(), duration);
      while (clock.now() < end) {
        const pass = await runPass();
        if (pass.kind === 'empty') clock.step(pass.nextRetry ?? end);
      }
    },
    commit: (rows: readonly Row[]) =>
      pool.query(
        `insert into lanekeeper.outbox (id, target, group_id, body)
        select gen_random_uuid(), * from json_to_recordset($1) as new (target text, "group" text, body text)`,
        [JSON.stringify(rows)],
      ),
    async countRows(target = jobsTarget): Promise<number | null> {
      return (await pool.query('select from lanekeeper.outbox where target = $1', [target]))
        .rowCount;
    },
    /** Returns the blocked groups. An empty group stands for the whole target. */
    async listBlocks(): Promise<string[]> {
      const { rows } = await pool.query('select group_id from lanekeeper.blocks');
      return rows.map((row) => row.group_id);
    },
  };
}
