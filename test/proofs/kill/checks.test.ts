import { describe, expect, it } from 'vitest';
import { checkOrder, decideVerdict } from './checks.ts';
import type { Report } from './workers.ts';

describe('the verdict of the kill test', () => {
  it.each([
    [[], {}, 0, 'passed'],
    [[], { signals: 5 }, 2, 'out of time with 5 signals, 0 jobs and 0 events still open'],
    [[], { jobs: 3 }, 2, 'out of time with 0 signals, 3 jobs and 0 events still open'],
    [[], { events: 2 }, 2, 'out of time with 0 signals, 0 jobs and 2 events still open'],
    [['wrong bytes'], { jobs: 3 }, 1, 'FAILED'],
  ])(
    'for the violations %j and the open work %j has the exit code %i',
    (violations, open, exitCode, text) => {
      const verdict = decideVerdict([{ name: 'results', violations }], {
        signals: 0,
        jobs: 0,
        events: 0,
        ...open,
      });

      expect(verdict).toEqual({ text, exitCode });
    },
  );
});

describe('the order check of the kill test', () => {
  const createJob = (id: string, time: number) => ({
    request: { key: id, groupId: 'group', input: { dataset: 'cars.json' } },
    row: { id, status: 'succeeded', generation: 1, events: [{ time }] },
  });

  it.each([
    [20, []],
    [19, ['second (succeeded, generation 1) started too early']],
  ])('for a job that ends at 20 and a next one that starts at %i finds %j', (time, violations) => {
    const reports: Report[] = [
      { kind: 'started', id: 'first', generation: 1, time: 10 },
      { kind: 'started', id: 'second', generation: 1, time },
    ];

    const check = checkOrder([createJob('first', 20), createJob('second', 30)], reports);

    expect(check.violations).toEqual(violations);
  });
});
