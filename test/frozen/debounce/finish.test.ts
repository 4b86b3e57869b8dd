import { days, hours } from 'lanekeeper';
import { expect, it } from 'vitest';
import { readDump } from '../support/dump.ts';
import { loadDump } from '../support/load-dump.ts';
import { startStack } from '../support/stack.ts';
import { index, update } from './app.ts';

/** Leaves out PostgreSQL, which takes seconds to start. outbox.slow.test.ts covers it. */
async function openDump() {
  const dump = readDump(`${import.meta.dirname}/dump`);
  const messages = dump.messages.filter(({ queue }) => queue !== 'postgres.fifo');
  const stack = startStack({ jobs: [index], now: new Date('2026-03-01T04:25Z'), seed: 2 });
  await loadDump(stack.parts, { ...dump, messages });
  return stack;
}

it("today's code runs the newest of the dump's waiting jobs, and supersedes the others", async () => {
  await using stack = await openDump();

  await stack.local.runUntilIdle();

  const views = await stack.local.jobs.list(index).toArray();
  const outcomes = views.map((view) => [
    view.key,
    view.status === 'superseded' ? view.by : view.status,
  ]);
  expect(Object.fromEntries(outcomes)).toEqual({
    'done:3': 'done:9',
    'done:5': 'done:9',
    'done:9': 'succeeded',
    'broken:1': 'failed',
    'broken:2': 'succeeded',
    'busy:1': 'succeeded',
    'busy:2': 'busy:4',
    'busy:3': 'busy:4',
    'busy:4': 'succeeded',
    'quiet:7': 'succeeded',
    'new:6': 'new:8',
    'new:8': 'succeeded',
  });
});

it("today's code remembers the dump's versions and inputs, until their retention is over", async () => {
  await using stack = await openDump();
  const { jobs, clock, backend } = stack.local;

  await jobs.submit(index, update('done', 4));
  await jobs.retry(index, 'broken:1');
  await clock.advance(hours(2));

  expect(await jobs.get(index, 'done:4')).toMatchObject({ status: 'superseded', by: 'done:9' });
  expect(await jobs.get(index, 'broken:1')).toMatchObject({ failure: { code: 'job-superseded' } });
  expect(await jobs.submit(index, update('done', 3))).toMatchObject({ created: false });
  await expect(jobs.submit(index, { ...update('done', 1), key: 'done:3' })).rejects.toMatchObject({
    code: 'job-key-conflict',
  });
  await clock.advance(days(31));
  const rows = await Array.fromAsync(backend.store.scan('jobs'));
  expect(rows.filter(({ sk }) => sk === 'debounce')).toEqual([]);
});
