import { parseArgs } from 'node:util';
import { minSeedsByScenario } from './coverage.ts';
import type { ScenarioName } from './scenarios.ts';

export type Flags = ReturnType<typeof parseFlags>;

/** The usage that describes these flags is in scripts/choices.ts. */
export function parseFlags(args: readonly string[]) {
  const { values } = parseArgs({
    args: [...args],
    options: {
      scenario: { type: 'string', default: 'mixed' },
      seeds: { type: 'string' },
      first: { type: 'string', default: '1' },
      threads: { type: 'string', default: '2' },
      once: { type: 'boolean', default: false },
      bail: { type: 'boolean', default: false },
      seed: { type: 'string' },
      plan: { type: 'string' },
      trace: { type: 'boolean', default: false },
    },
  });
  if (values.trace && values.seed === undefined && values.plan === undefined)
    throw new Error('--trace prints a single run, so it needs --seed N or --plan FILE');
  const scenario = parseScenario(values.scenario);
  return {
    ...values,
    scenario,
    seeds: parseInteger('seeds', values.seeds ?? String(minSeedsByScenario[scenario]), 1, 1e7),
    first: parseInteger('first', values.first, 0),
    threads: parseInteger('threads', values.threads, 1, 64),
    seed: values.seed === undefined ? undefined : parseInteger('seed', values.seed, 0),
  };
}

function parseScenario(text: string): ScenarioName {
  if (Object.hasOwn(minSeedsByScenario, text)) return text as ScenarioName;
  throw new Error(`--scenario must be mixed, debounce, tenants or schedules, got "${text}"`);
}

function parseInteger(flag: string, text: string, min: number, max = 1e9): number {
  const value = text.trim() === '' ? Number.NaN : Number(text);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new Error(`--${flag} must be an integer from ${min} to ${max}, got "${text}"`);
}
