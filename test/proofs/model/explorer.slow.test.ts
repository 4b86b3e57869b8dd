import { globSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { explore, findTrace } from './explore.ts';
import { type GuardEntry, guardsOutsideModel, guardTable } from './guard-table.ts';
import { JobModel } from './job-model.ts';
import { RowTable } from './row-table.ts';
import { scopes } from './scopes.ts';

const table = new RowTable();

/** Returns the shortest trace that violates an entry's invariant if its write lacks these guards. */
function findTraceWithout(
  [write, , stopAt = '', scope = 'owners']: GuardEntry,
  guards: readonly string[],
  maxSteps?: number,
) {
  const model = new JobModel(scopes[scope], table, { write, guards });
  return findTrace(explore(model, { stopAt, maxSteps }).traces, stopAt);
}

describe('every state of the job model', () => {
  const guards = new Set<string>();
  const results = new Set<string>();

  it.each(Object.entries(scopes))('keeps all invariants: %s', (name, scope) => {
    const model = new JobModel(scope, table);

    const { states, transitions, traces } = explore(model);

    process.stdout.write(`${name}: ${states} states, ${transitions} transitions\n`);
    expect([...traces]).toEqual([]);
    expect(states).toBeGreaterThan(500);
    for (const result of model.results) results.add(result);
    for (const guard of model.guards) guards.add(guard);
  });

  it('covers the results of claims, writes and operator actions', () => {
    expect([...results].sort()).toEqual([
      'claiming: already-ended',
      'claiming: claimed',
      'claiming: claimed earlier',
      'claiming: crashed',
      'claiming: deleted',
      'claiming: newer-code',
      'claiming: outdated',
      'claiming: running-elsewhere',
      'finder: cancelled',
      'finder: failed',
      'finder: no crash',
      'finder: waiting',
      'operator: already',
      'operator: changed',
      'operator: events-unpublished',
      'operator: finished',
      'operator: job-unfinished',
      'operator: requested',
      'operator: step-missing',
      'operator: woken',
      'relay: idle',
      'relay: marks as reconciled',
      'running: committed',
      'running: committed earlier',
      'running: renewal confirmed',
      'running: renewal superseded',
      'running: row-changed',
      'running: superseded (attempt-ended)',
      'running: superseded (cancelled)',
      'running: superseded (deleted)',
      'sender: accepted',
      'sender: duplicate',
      'sender: ended',
      'sender: notifications-full',
      'sweeper: idle',
      'sweeper: sweeps',
      'timer: due',
      'timer: not due',
    ]);
  });

  it('sends each write with exactly the guards that the table lists', () => {
    expect([...guards].sort()).toEqual(
      guardTable.map(([write, guard]) => `${write}: ${guard}`).sort(),
    );
  });
});

describe('the table of guards', () => {
  it('has every guard of lib/jobs', () => {
    const code = globSync('lib/jobs/**/*.ts').map((file) => readFileSync(file, 'utf8'));
    const guards = [...code.join().matchAll(/guard: '([^']+)'/g)].map(([, guard]) => guard);

    expect(new Set([...guardTable.map(([, guard]) => guard), ...guardsOutsideModel])).toEqual(
      new Set(guards),
    );
  });

  it.each(guardTable.filter(([, , invariant]) => invariant !== undefined))(
    'shows why %s needs its guard %s',
    (...entry) => {
      const [, guard, , , coveredBy] = entry;
      const guards = coveredBy === undefined ? [guard] : [guard, coveredBy];

      const trace = findTraceWithout(entry, guards);

      expect(trace).toBeDefined();
      if (coveredBy === undefined) return;
      for (const single of guards)
        expect(findTraceWithout(entry, [single], trace?.length)).toBeUndefined();
    },
  );
});
