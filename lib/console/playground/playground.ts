import { checkConfig, configFailure } from '../../config/check-config.ts';
import type { Config } from '../../config/config.ts';
import type { LocalSettings } from '../../local/start-local.ts';
import type { PlaygroundEnvironment } from './environment.ts';

/** An application that the console runs in memory, on a manual clock. */
export interface Playground {
  readonly name: string;
  readonly settings: Pick<
    LocalSettings<string, 'manual'>,
    'jobs' | 'consumers' | 'queues' | 'timeout' | 'batchSize'
  >;
  readonly samples: readonly Sample[];
  readonly tutorials: readonly Tutorial[];
}

/** A button that gives the application something to do, such as "Submit 8 invoices". */
export interface Sample {
  readonly label: string;
  run(environment: PlaygroundEnvironment): Promise<void> | void;
}

/** A guided scenario. It always starts in an empty environment. */
export interface Tutorial {
  readonly title: string;
  readonly description: string;
  readonly steps: readonly TutorialStep[];
  /** The text that follows the last step. */
  readonly conclusion: string;
}

/** The button of a step calls `start`. Then the clock runs until the step is done. */
interface TutorialStep {
  readonly title: string;
  readonly text: string;
  readonly button: string;
  /** Simulated seconds per real second. */
  readonly speed: number;
  /** Returns the address of the page on which to watch the step, such as `queues`. */
  start(environment: PlaygroundEnvironment): Promise<string> | string;
  isDone(environment: PlaygroundEnvironment): boolean;
}

/**
 * Creates a playground for the user's config, which has neither samples nor tutorials.
 *
 * @throws Failure `config-invalid`, also for a config with `postgres`
 */
export function createProjectPlayground(config: Config, name: string): Playground {
  checkConfig(config);
  // The playground also starts if an operator forgets --stack, on a machine that may reach the production database.
  if (config.postgres !== undefined)
    throw configFailure(
      'a playground runs no config with postgres, because it would move the rows of a real outbox into its memory. Run "lanekeeper dev", or pass --stack to see a deployment',
    );
  const { jobs = [], consumers = [], queues = [] } = config;
  return { name, settings: { jobs, consumers, queues }, samples: [], tutorials: [] };
}
