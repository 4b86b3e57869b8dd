// What a deployment tells its handlers and the command line about itself.

/** The environment variables that the CDK constructs set, and that `onAws` reads to connect a handler to AWS. */
export const environmentVariables = {
  /** JSON that maps logical table names to real ones. */
  tables: 'LANEKEEPER_TABLES',
  bucket: 'LANEKEEPER_BUCKET',
  /** JSON that maps logical target names to URLs or ARNs. */
  targets: 'LANEKEEPER_TARGETS',
  /** The ids of the event source mappings, for `lanekeeper doctor`. */
  mappings: 'LANEKEEPER_MAPPINGS',
  /** JSON that tells the command line the log group of each function, by the target name of its queue. */
  logGroups: 'LANEKEEPER_LOG_GROUPS',
  /** JSON that tells our own functions, such as the relay, the deployed jobs with their retentions and limits. */
  jobs: 'LANEKEEPER_JOBS',
  /**
   * JSON that tells the command line and the console the jobs, with their groups, limits, notifications and schedules.
   */
  catalog: 'LANEKEEPER_CATALOG',
  /** The `FunctionLimits` as JSON, with durations in milliseconds. */
  function: 'LANEKEEPER_FUNCTION',
  /** The `MetricDimensions` as JSON. Without them, a handler writes no metrics for alarms. */
  metrics: 'LANEKEEPER_METRICS',
  /** The URL of the queue that a container passes to `startWorker`. */
  queue: 'LANEKEEPER_QUEUE',
  /** The URL of a running `lanekeeper dev`, with its token. Only `dev` sets it, and `onAws` then never uses AWS. */
  dev: 'LANEKEEPER_DEV',
  /**
   * The name of the job, queue, consumer or `sharedQueue` that this process was deployed for. It lets us detect an
   * entry file that starts the wrong handler. Containers get it, and so do functions whose entry file the user wrote.
   */
  worker: 'LANEKEEPER_WORKER',
} as const;

/** Takes the place of an id in `LANEKEEPER_MAPPINGS` if containers poll the queue, which then has no mapping. */
export const containerMapping = 'container';

/** The account id that LocalStack and MiniStack use, unless the access key is itself an account id. */
export const emulatorAccount = '000000000000';
