// One deployment per database.
import type { Context } from 'aws-lambda';
import { startLocal } from 'lanekeeper/local';
import { fromPg, postgresRelayHandler } from 'lanekeeper/postgres';
import type { Pool } from 'pg';
import { expect, it } from 'vitest';
import type { TelemetryEvent } from '../../lib/core/telemetry/telemetry-event.ts';
import { sqsRecord } from '../support/sqs-events.ts';
import { createDatabase, waitForBlockedSessions } from './support/database.ts';
import { createBackend, readTexts } from './support/relay.ts';
import { createShop, shopSchema } from './support/shop.ts';
import { createShop as createProject } from './support/shop-project.ts';

const texts = Array.from({ length: 20 }, (_, index) => `${index}`);

function deploy(pool: Pool, stack: string, account = '123456789012') {
  const shop = createShop(fromPg(pool));
  const [arrived, events]: [string[], TelemetryEvent[]] = [[], []];
  const backend = createBackend(
    (messages) => arrived.push(...readTexts(messages)),
    (event) => void events.push(event),
  );
  // This clock's sleep takes no time, so a relay that fails soon reaches the end of its invocation.
  let now = backend.clock.now();
  const sleep = async (duration: number) => {
    now = (now + duration) as typeof now;
  };
  const clock = { now: () => now, sleep, alarm: () => () => {} };
  const relay = postgresRelayHandler(shop.postgres, { ...backend, clock });
  const eventSourceARN = `arn:aws:sqs:eu-west-1:${account}:${stack}.fifo`;
  const event = { Records: [{ ...sqsRecord('a1'), eventSourceARN }] };
  const context = { getRemainingTimeInMillis: () => 30_000 } as Context;
  return { ...shop, arrived, events, runRelay: () => relay(event, context) };
}

it("gives a second stack, dev and startLocal none of the owner's messages, and says whose they are", async () => {
  const project = await createProject();
  const [staging, branch] = [deploy(project.pool, 'staging'), deploy(project.pool, 'branch')];
  await deploy(project.pool, 'emulator', '000000000000').runRelay();
  await staging.runRelay();
  await staging.send('audit', 'ada', ...texts);
  // Without the warning at its end, a copy for tests would send production's messages.
  const sentence =
    /another deployment already uses this database \(its queue is \S+:staging\.fifo.*lanekeeper\.owner.* copy .* the original's waiting messages/;

  await branch.runRelay();
  await expect(startLocal({ postgres: branch.postgres })).rejects.toThrow(sentence);
  const dev = await project.start(['dev', '--workers', '1']).result;
  await staging.runRelay();

  expect(dev.code).toBe(1);
  expect(dev.stderr).toMatch(sentence);
  expect(dev.stdout).not.toContain("can't be loaded");
  expect([staging.arrived, branch.arrived]).toEqual([texts, []]);
  // Without `outbox-measured`, the alarm of the second stack fires.
  expect(new Set(branch.events.map(({ kind }) => kind))).toEqual(new Set(['outbox-relay-failed']));
  expect(branch.events[0]).toMatchObject({ failure: { code: 'postgres-owned' } });

  await project.pool.query('delete from lanekeeper.owner');
  await branch.send('audit', 'ada', 'moved');
  await branch.runRelay();
  expect(branch.arrived).toEqual(['moved']);
});

it('lets exactly one of eight relays win that claim a database at once', async () => {
  const { pool } = await createDatabase(shopSchema);
  const stacks = texts.slice(0, 8).map((name) => deploy(pool, name));
  await stacks[0]?.send('audit', 'ada', ...texts);
  // All relays find no owner, and then wait at their insert.
  const blocker = await pool.connect();
  await blocker.query('begin; lock lanekeeper.owner in share mode');

  const runs = Promise.all(stacks.map(({ runRelay }) => runRelay()));
  await waitForBlockedSessions(pool, 8);
  await Promise.all([blocker.query('commit'), runs]);

  const winners = stacks.filter(({ events }) => events[0]?.kind === 'outbox-measured');
  expect(winners).toHaveLength(1);
  expect(stacks.flatMap(({ arrived }) => arrived)).toEqual(texts);
});
