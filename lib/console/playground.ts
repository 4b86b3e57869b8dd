import { checkConfig } from '../config/check-config.ts';
import type { Config } from '../config/config.ts';
import type { Json } from '../core/json.ts';
import { toQueueName } from '../definitions/definition.ts';
import type { LocalSettings } from '../local/start-local.ts';
import type { Tutorial } from './tutorial.ts';

/** The application that a local console runs: its handlers, sample inputs and tutorials. */
export interface Playground {
  readonly name: string;
  readonly settings: Pick<
    LocalSettings<string, 'manual'>,
    'jobs' | 'consumers' | 'queues' | 'handlers' | 'timeout' | 'workers' | 'batchSize'
  >;
  readonly samples: readonly Sample[];
  readonly tutorials: readonly Tutorial[];
  /** A deliberate bug in the handlers. The button "Deploy the fix" calls `fix`, and then retries can succeed. */
  readonly bug?: { readonly isFixed: boolean; fix(): void };
}

/** Generates the inputs for one job or queue. */
export interface Sample {
  /** The name of the job or queue. */
  readonly target: string;
  /** The job keys or deduplication ids are `<keyPrefix>-1`, `<keyPrefix>-2` and so on. */
  readonly keyPrefix: string;
  /** The message groups to choose from. A job has none, because its input decides the group. */
  readonly groups: readonly string[];
  /** `index` starts at 0. */
  createInput(index: number): Json;
  /** An input that triggers the playground's bug. */
  readonly poisonInput?: Json;
}

/** Creates a playground from the user's config. Its sample inputs are empty objects, and it has no tutorials. */
export function createProjectPlayground(config: Config, name: string): Playground {
  checkConfig(config);
  const { jobs = [], consumers = [], queues = [] } = config;
  const samples = [
    ...jobs.map((job) => createEmptySample(job.name, [])),
    ...queues.map((queue) => createEmptySample(toQueueName(queue), ['a', 'b', 'c'])),
  ];
  return { name, settings: { jobs, consumers, queues }, samples, tutorials: [] };
}

function createEmptySample(target: string, groups: readonly string[]): Sample {
  return { target, keyPrefix: target.replace(/\.fifo$/, ''), groups, createInput: () => ({}) };
}
