/*
 * The tests in `format-1` show that today's code reads old data. These tests check the other direction, on which a
 * rollback depends: for an app that uses no new setting, today's code still writes everything that format 1 has.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runScenario } from './format-1/scenario.ts';
import { dump } from './format-1/upgrade.ts';
import { closeDatabase, openEmptyDatabase } from './support/database.ts';
import type { Dump } from './support/dump.ts';
import { listShapes } from './support/shapes.ts';

afterAll(closeDatabase);

describe("today's code, running the scenario of format 1", () => {
  let today: Dump;
  beforeAll(async () => {
    today = await runScenario(await openEmptyDatabase());
  });

  it('writes every key and field that format 1 has', () => {
    const written = listShapes(today);
    const missing = [...listShapes(dump)].filter((shape) => !written.has(shape));
    expect(missing, 'the release before this one may need these after a rollback').toEqual([]);
  });

  it('marks its jobs as format 1, because an older worker leaves a newer format alone', () => {
    const markers = today.rows.flatMap(({ item }) => item['schema'] ?? []);
    expect(markers).not.toEqual([]);
    expect(markers.filter((marker) => 'N' in marker && marker.N !== '1')).toEqual([]);
  });
});
