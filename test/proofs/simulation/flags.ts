import { parseArgs } from 'node:util';
import { minSeedsForCoverage } from './coverage.ts';

export const usage = `npm run simulate -- [flags]

Runs jobs, queues and consumers together under random faults, and checks lanekeeper's guarantees at every step.
Each seed runs twice, and both runs must be identical.

  --seeds N      how many seeds to run (default ${minSeedsForCoverage}). With ${minSeedsForCoverage} or more, coverage is checked too
  --first N      the first seed (default 1)
  --threads N    how many threads to use, at most 64 (default 2)
  --once         run each seed only once, which halves the time but does not check determinism
  --bail         stop at the first violation
  --seed N       run one seed. If it fails, shrink its plan and save it to reports/simulation
  --plan FILE    do the same with a saved plan
  --trace        with --seed or --plan: print every step
  --help         show this text

Exits with 1 after a violation or incomplete coverage, and with 2 after any other error, such as an invalid flag.`;

export type Flags = ReturnType<typeof parseFlags>;

export function parseFlags(args: readonly string[]) {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seeds: { type: 'string', default: String(minSeedsForCoverage) },
      first: { type: 'string', default: '1' },
      threads: { type: 'string', default: '2' },
      once: { type: 'boolean', default: false },
      bail: { type: 'boolean', default: false },
      seed: { type: 'string' },
      plan: { type: 'string' },
      trace: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.trace && values.seed === undefined && values.plan === undefined)
    throw new Error('--trace prints a single run, so it needs --seed N or --plan FILE');
  return {
    ...values,
    seeds: parseInteger('seeds', values.seeds, 1, 1e7),
    first: parseInteger('first', values.first, 0),
    threads: parseInteger('threads', values.threads, 1, 64),
    seed: values.seed === undefined ? undefined : parseInteger('seed', values.seed, 0),
  };
}

function parseInteger(flag: string, text: string, min: number, max = 1e9): number {
  const value = text.trim() === '' ? Number.NaN : Number(text);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new Error(`--${flag} must be an integer from ${min} to ${max}, got "${text}"`);
}
