/** Runs a task once and returns how many milliseconds it took. */
export type Measurement = () => Promise<number>;

export interface Repetitions {
  readonly rounds: number;
  /** These runs follow each other directly, which keeps the CPU's caches warm, as in a busy function. */
  readonly runsPerRound: number;
}

/**
 * Returns the median of each measurement.
 *
 * Every round runs all measurements, so other load on the machine affects them alike. An extra tenth of the rounds
 * warms up and isn't counted.
 */
export async function measureInterleaved<Name extends string>(
  measurements: Readonly<Record<Name, Measurement>>,
  { rounds, runsPerRound }: Repetitions,
): Promise<Readonly<Record<Name, number>>> {
  const series = Object.entries<Measurement>(measurements).map(([name, measure]) => ({
    name,
    measure,
    samples: [] as number[],
  }));
  const warmUpRounds = Math.ceil(rounds / 10);
  for (let round = -warmUpRounds; round < rounds; round++)
    for (const { measure, samples } of series)
      for (let run = 0; run < runsPerRound; run++) {
        const duration = await measure();
        if (round >= 0) samples.push(duration);
      }
  const medians = series.map(({ name, samples }) => [name, median(samples)] as const);
  return Object.fromEntries(medians) as Record<Name, number>;
}

/** Returns how many milliseconds a task takes. */
export async function measureDuration(task: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await task();
  return performance.now() - start;
}

export function median(values: readonly number[]): number {
  return quantile(values, 0.5);
}

export function quantile(values: readonly number[], fraction: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * fraction)] ?? Number.NaN;
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

export function roundTo(value: number, digits: number): number {
  return Number(value.toFixed(digits));
}

export async function forEachConcurrently<T>(
  items: readonly T[],
  concurrency: number,
  task: (item: T) => Promise<void>,
): Promise<void> {
  // All workers share one iterator, so each item is taken once.
  const remaining = items.values();
  const runWorker = async () => {
    for (const item of remaining) await task(item);
  };
  await Promise.all(Array.from({ length: concurrency }, runWorker));
}

/** Runs a task and discards everything that is written to stdout meanwhile. */
export async function muteStdout<T>(task: () => Promise<T>): Promise<T> {
  const { write } = process.stdout;
  process.stdout.write = () => true;
  try {
    return await task();
  } finally {
    process.stdout.write = write;
  }
}
