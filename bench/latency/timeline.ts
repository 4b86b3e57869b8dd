import { setTimeout as sleep } from 'node:timers/promises';

/** `claim` ends at the first line of the job's handler, and `consume` at the first line of its consumer. */
export type Stage = 'claim' | 'consume';

/** Milliseconds from the submission to the end of each stage. */
export type Sample = Partial<Record<Stage, number>>;

/** Waits until all samples have passed a stage. It gives up if none does so for 20 seconds. */
export async function waitForStage(name: string, samples: readonly Sample[], stage: Stage) {
  for (const sample of samples) {
    const deadline = Date.now() + 20_000;
    while (sample[stage] === undefined) {
      if (Date.now() > deadline) throw new Error(`some jobs of "${name}" did not finish`);
      await sleep(50);
    }
  }
}

/** Collects the samples of all contestants by their keys. */
export class Timeline {
  readonly #entries = new Map<string, { readonly start: number; readonly sample: Sample }>();

  /** Returns a sample that fills as its stages end. */
  start(key: string): Sample {
    const sample = {};
    this.#entries.set(key, { start: performance.now(), sample });
    return sample;
  }

  /** Only the first end of a stage counts, because a job message can be sent twice. */
  end(stage: Stage, key = ''): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) throw new Error(`stage ${stage} ended for the unknown key "${key}"`);
    entry.sample[stage] ??= performance.now() - entry.start;
  }
}
