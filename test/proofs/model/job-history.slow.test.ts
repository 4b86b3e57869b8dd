import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { hours, minutes, seconds } from '../../../lib/index.ts';
import type { OperatorAction } from '../../../lib/jobs/client/operator-actions.ts';
import { failure } from './attempt.ts';
import { type Delivery, type HistoryStep, JobHistory, type OutcomePlan } from './job-history.ts';

const worker = fc.constantFrom(0, 1, 2);
const reason = fc.constant(undefined);
const delivery = fc.oneof(
  { weight: 4, arbitrary: fc.constant<Delivery>('arrives') },
  { weight: 1, arbitrary: fc.constantFrom<Delivery>('response-lost', 'request-lost') },
);
const plan = fc.oneof<fc.Arbitrary<OutcomePlan>[]>(
  fc.record({ kind: fc.constant('succeeded'), uploadIndex: fc.constantFrom(-1, -2) }),
  fc.constant({ kind: 'failed', failure }),
  fc
    .constantFrom('failure', 'interruption', 'outage')
    .map((cause) => ({ kind: 'retry', cause, failure })),
);
const action: fc.Arbitrary<OperatorAction> = fc.oneof(
  fc.record({ kind: fc.constant('cancel'), force: fc.boolean(), reason }),
  fc.record({ kind: fc.constant('retry'), force: fc.boolean(), reason }),
);
const lease = fc.constantFrom(minutes(1), minutes(9));
const pause = fc.constantFrom(seconds(1), minutes(6), hours(1));

const anyStep = fc.oneof<fc.WeightedArbitrary<HistoryStep>[]>(
  { weight: 12, arbitrary: fc.record({ kind: fc.constant('claim'), worker, delivery }) },
  { weight: 6, arbitrary: fc.record({ kind: fc.constant('end'), worker, plan, delivery }) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('upload'), worker }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('progress'), worker, delivery }) },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('renew'), worker, duration: lease, delivery }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('crash'), worker }) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('advance'), duration: pause }) },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant('duplicate'), age: fc.constantFrom(0, 1, 2, 4) }),
  },
  { weight: 6, arbitrary: fc.record({ kind: fc.constantFrom('wake', 'reconcile') }) },
  { weight: 5, arbitrary: fc.record({ kind: fc.constant('operator'), action }) },
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constantFrom('operator-read', 'sweeper-read', 'sweep', 'submit', 'recreate'),
    }),
  },
);

/** Single steps seldom add up to several crashes in a row. */
const crash = worker.map((worker): readonly HistoryStep[] => [
  { kind: 'crash', worker },
  { kind: 'advance', duration: hours(1) },
  { kind: 'claim', worker, delivery: 'arrives' },
  { kind: 'wake' },
  { kind: 'claim', worker, delivery: 'arrives' },
]);
const anySteps = fc.oneof<fc.WeightedArbitrary<readonly HistoryStep[]>[]>(
  { weight: 20, arbitrary: anyStep.map((step) => [step]) },
  { weight: 1, arbitrary: crash },
);

const scripts = fc.tuple(
  fc.tuple(
    fc.constant(0),
    fc.constantFrom(0, seconds(1), -seconds(1)),
    fc.constantFrom(0, hours(1), -minutes(20)),
  ),
  fc.array(anySteps, { minLength: 1, maxLength: 60, size: 'max' }).map((steps) => steps.flat()),
);

async function playHistory(clockSkews: readonly number[], steps: readonly HistoryStep[]) {
  const history = new JobHistory(clockSkews);
  await history.play({ kind: 'submit' });
  for (const step of steps) await history.play(step);
  return history;
}

describe('a random history of a job', () => {
  it('keeps all invariants with three workers, skewed clocks and an unreliable network', async () => {
    await fc.assert(
      fc.asyncProperty(scripts, async (script) => {
        const history = await playHistory(...script);
        await history.runToEnd();
        expect(history.violations).toEqual([]);
      }),
      { numRuns: 1_000 },
    );
  });

  it('covers the results of claims, writes and operator actions', async () => {
    const results = new Set<string>();
    for (const script of await fc.sample(scripts, { numRuns: 500, seed: 7 }))
      for (const result of (await playHistory(...script)).results) results.add(result);

    expect([...results].sort()).toEqual([
      'claiming: already-ended',
      'claiming: claimed',
      'claiming: claimed earlier',
      'claiming: crashed',
      'claiming: deleted',
      'claiming: outdated',
      'claiming: running-elsewhere',
      'finder: cancelled',
      'finder: failed',
      'finder: waiting',
      'operator: already',
      'operator: changed',
      'operator: finished',
      'operator: requested',
      'operator: woken',
      'running: committed',
      'running: committed earlier',
      'running: row-changed',
      'running: superseded (attempt-ended)',
      'running: superseded (cancelled)',
      'running: superseded (deleted)',
      'running: unconfirmed',
    ]);
  });
});
