import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { findRareCases, findUncoveredCases, listCases } from './coverage.ts';
import { coveredByTests } from './covered-by-tests.ts';
import { parseFlags } from './flags.ts';
import { mutants } from './mutants.ts';
import { seedsPerRound, turns } from './scenario/workloads.ts';

describe('the coverage check', () => {
  const cases = listCases();

  it('reports the faults, responses, guards and results that were never reached', () => {
    const unreached = [
      'fault crash',
      'response send outage',
      'guard generation',
      'guard slot-holder',
      'result jobs/handler/claim claimed',
    ];
    const reached = cases.filter((name) => !unreached.includes(name) && !(name in coveredByTests));
    const counts = Object.fromEntries(reached.map((name) => [name, 1]));

    expect(findUncoveredCases(counts, 'mixed')).toEqual(unreached);
  });

  it('expects the cases of debouncing only from the scenario that has debounced jobs', () => {
    const ownCases = ['guard newest-job', 'debounce placeholders'];

    expect(findUncoveredCases({}, 'debounce')).toEqual(expect.arrayContaining(ownCases));
    expect(findUncoveredCases({}, 'mixed').filter((name) => ownCases.includes(name))).toEqual([]);
  });

  it('reports the cases that fewer than ten seeds reached, unless a test covers them', () => {
    const seedCounts = { 'guard version': 9, 'guard status': 10, 'guard lease': 1 };

    expect(findRareCases(seedCounts, 'mixed')).toEqual(['guard version']);
  });

  it.each(Object.entries(coveredByTests))(
    'names an existing test for %s',
    (name, [file, title]) => {
      expect(cases).toContain(name);
      expect(readFileSync(file, 'utf8').includes(`'${title}'`), `"${title}" in ${file}`).toBe(true);
    },
  );
});

describe('the workloads', () => {
  it('fit into one round, so that each of them runs', () => {
    expect(turns.length).toBeLessThanOrEqual(seedsPerRound);
  });

  it('name only mutants that exist', () => {
    expect(turns.flatMap((turn) => turn.mutants).filter((name) => !(name in mutants))).toEqual([]);
  });
});

describe('npm run simulate', () => {
  it.each([
    [['--seeds', '0'], '--seeds must be an integer from 1 to 10000000, got "0"'],
    [['--seed', 'x'], '--seed must be an integer from 0 to 1000000000, got "x"'],
    [['--threads', '65'], '--threads must be an integer from 1 to 64, got "65"'],
    [['--scenario', 'x'], '--scenario must be mixed, debounce, tenants or schedules, got "x"'],
    [['--trace'], 'it needs --seed N or --plan FILE'],
    [['--sedes', '3'], "Unknown option '--sedes'"],
  ])('rejects %j', (args, message) => {
    expect(() => parseFlags(args)).toThrowError(message);
  });
});
