// Format 1 left every number out of an error's id, so a job that it has stored can have an id that today's code would
// no longer give to the same message.

import { minutes } from 'lanekeeper';
import { afterAll, expect, it } from 'vitest';
import { closeDatabase } from '../support/database.ts';
import { dump, upgrade } from './upgrade.ts';

afterAll(closeDatabase);

const oldId = 'TypeError.3dcc14';
const message = 'account 7 of ada@example.com has no address';

it('a job keeps the id that format 1 gave to its error, until it fails again', async () => {
  // Format 1 gave the same id to the message with this status in front.
  const rows = JSON.parse(JSON.stringify(dump.rows).replaceAll(message, `503 ${message}`));
  await using stack = await upgrade({ rows });
  const { local, outside, run } = stack;
  const list = async (filters: string): Promise<string[]> =>
    [...(await run(`jobs list ${filters} --json`)).matchAll(/"key":"(.+?)"/g)].map(
      ([, key = '']) => key,
    );
  outside.call = () => {
    throw new TypeError(`503 ${message}`);
  };

  expect(await list(`receipt --status retrying --error ${oldId}`)).toEqual(['retrying']);
  await run('reindex --yes');
  await local.clock.advance(minutes(2));

  // The retrying job has failed again by itself, whereas the failed job hasn't run.
  expect(await list(`receipt --error ${oldId}`)).toEqual([]);
  expect(await list('receipt --error TypeError')).toContain('retrying');
  expect(await list(`invoice --error ${oldId}`)).toEqual(['failed']);
  expect(await run(`jobs retry invoice --error ${oldId} --yes`)).toContain('Retried 1 of 1');
});
