// The dump in this folder is what this scenario left behind when the folder was added.

import type { PGlite } from '@electric-sql/pglite';
import { minutes } from 'lanekeeper';
import type { Dump } from '../support/dump.ts';
import { startStack } from '../support/stack.ts';
import { takeDump } from '../support/take-dump.ts';
import { defineApp } from './app.ts';

export async function runScenario(database: PGlite): Promise<Dump> {
  const { config, vouchers, caller, lookUp, report, basket } = defineApp('old');
  await using stack = startStack({ ...config, now: new Date('2026-03-01T00:00Z') });
  const { jobs, clock } = stack.local;
  await jobs.submit(vouchers, { key: 'in-row', input: { all: [{}] } });
  await clock.advance(minutes(1));
  await jobs.submit(vouchers, { key: 'in-s3', input: { all: Array(100).fill({}) } });
  await jobs.submit(caller, { key: 'parent', input: null });
  await jobs.submit(basket, { key: 'refunded', input: null });
  await jobs.submit(report, { key: 'done', input: null });
  await clock.advance(minutes(1));
  await jobs.erase(lookUp, 'child');
  await clock.advance(minutes(1));
  return takeDump(stack, { database, schema: '', outside: {} });
}
