import { globSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { formatDiagram } from '../../../lib/local/simulation/format-trace.ts';
import { type Plan, planRun } from '../../../lib/local/simulation/plan.ts';
import { runPlan } from '../../../lib/local/simulation/run.ts';
import { debounceScenario } from './debounce/scenario.ts';
import { runPlanTwice } from './run-twice.ts';
import type { Action } from './scenario/actions.ts';
import { scenario } from './scenario/scenario.ts';

describe('the simulation of jobs, queues and consumers', () => {
  const firstSeeds = Array.from({ length: 40 }, (_, index) => index + 1);

  it.each(firstSeeds)('finds no violation with seed %i', async (seed) => {
    expect((await runPlanTwice(scenario, planRun(scenario, seed))).violation).toBeUndefined();
  });

  it.each(globSync('test/proofs/simulation/regressions/*.json'))(
    'passes the plan %s',
    async (file) => {
      const plan = JSON.parse(readFileSync(file, 'utf8')) as Plan<Action>;

      expect((await runPlanTwice(scenario, plan)).violation).toBeUndefined();
    },
  );

  it('creates plans that can be saved as JSON', () => {
    const plan = planRun(scenario, 7);

    expect(JSON.parse(JSON.stringify(plan))).toEqual(plan);
  });

  it('draws a run as a sequence diagram', async () => {
    const { lines } = await runPlan(scenario, planRun(scenario, 1));

    expect(formatDiagram(lines)).toMatch(/^sequenceDiagram\n {2}participant P1 as outside\n/);
  });
});

describe('the simulation of debounced jobs', () => {
  const firstSeeds = Array.from({ length: 25 }, (_, index) => index + 1);

  it.each(firstSeeds)('finds no violation with seed %i', async (seed) => {
    const { violation } = await runPlanTwice(debounceScenario, planRun(debounceScenario, seed));

    expect(violation).toBeUndefined();
  });

  it('says in its traces what happens to a debounced job and its key', async () => {
    const texts: string[] = [];
    for (const seed of firstSeeds) {
      const { lines } = await runPlan(debounceScenario, planRun(debounceScenario, seed));
      texts.push(...lines.map(({ text }) => text));
    }

    expect(texts).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^keeps it as the newest of its debounce key.*, and supersedes p:/),
        expect.stringMatching(/^supersedes.*: superseded by p:.*, and passes its turn on to p:/),
        'bars the older jobs of a debounce key',
        'resets the version of a debounce key',
      ]),
    );
  });
});
