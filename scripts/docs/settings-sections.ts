// The sections of docs/reference/settings.md. settings.ts fills in their tables from the docstrings.

interface Section {
  readonly heading: string;
  /** The exported type whose properties the table lists, or the function that takes them. */
  readonly name: string;
  /** Says what the settings are for and where to pass them, and defines the terms that the rows use. */
  readonly intro: string;
}

export const sections: readonly Section[] = [
  {
    heading: 'Settings of `defineConfig`',
    name: 'Config',
    intro:
      'Your config, the default export of `lanekeeper.config.ts`, lists everything that should run. You create it with `defineConfig({ … })`, and your CDK stack, your tests and `lanekeeper dev` all read it.',
  },
  {
    heading: 'Settings of `defineJob`',
    name: 'JobSettings',
    intro:
      "`defineJob({ … })` defines a type of job, with its input and the code that runs it. Each try at running a job is an *attempt*, and a *step* is a part of the job's code whose result is saved, so that later attempts skip it.",
  },
  {
    heading: "Settings in a job's `group`",
    name: 'GroupSettings',
    intro:
      "To run related jobs one at a time and in order, pass these settings as `defineJob({ group: { … } })`. lanekeeper computes a *group key*, such as a customer's id, from each job's input, and jobs with the same group key form one group.",
  },
  {
    heading: "Settings in a job's `limit`",
    name: 'LimitSettings',
    intro:
      "To cap how many jobs run at the same time or how often they start, pass these settings as `defineJob({ limit: { … } })`. The limit applies separately to each *limit key*, such as a customer's id.",
  },
  {
    heading: "Settings in a job's `debounce`",
    name: 'DebounceSettings',
    intro:
      'To [run only the newest job of a burst](../guides/debounce.md), pass these settings as `defineJob({ debounce: { … } })`.',
  },
  {
    heading: "Settings of each of a job's `schedules`",
    name: 'ScheduleSettings',
    intro:
      'A schedule submits a job at recurring times, and each of those times is called a *run*. Give each schedule a name, and pass its settings as in `defineJob({ schedules: { nightly: { … } } })`.',
  },
  {
    heading: 'Settings in `retry`',
    name: 'RetrySettings',
    intro:
      'These settings decide how often and how soon failed work is retried, and you pass them as `retry: { … }` to `defineJob`, `defineQueue` or `defineConsumer`. An *outage* is an error that shows that a service is down. During an outage, the work waits for up to `maxUnavailable` without using up its attempts.',
  },
  {
    heading: 'Settings of `defineQueue`',
    name: 'defineQueue',
    intro:
      '`defineQueue({ … })` defines an SQS queue together with the code that processes its messages, and you list the result under `queues` in your config. Give it either `handle` or `handleBatch` to process the messages, and either `schema` or `parse` to read their bodies.',
  },
  {
    heading: "Settings in a queue's `inbox`",
    name: 'Inbox',
    intro:
      "A queue's *inbox* records each processed message in DynamoDB, so that lanekeeper can skip a duplicate without calling your handler. To turn it on, pass `inbox: true` or `inbox: { … }` to `defineQueue`.",
  },
  {
    heading: 'Settings of `defineConsumer`',
    name: 'ConsumerSettings',
    intro:
      '`defineConsumer({ … })` defines code that receives an *event* whenever a job has finished, and you list the result under `consumers` in your config. Each event arrives as an SQS message.\n\nGive the consumer one of `handle`, `handleBatch` and `projections`. A *projection* keeps one of your tables up to date from the events.',
  },
  {
    heading: 'Settings of `snapshotProjection`',
    name: 'snapshotProjection',
    intro:
      '`snapshotProjection({ … })` keeps one row for each job in one of your tables, and replaces that row whenever a newer event of the job arrives. Pass the result in the `projections` of `defineConsumer`.',
  },
  {
    heading: 'Settings of `deltaProjection`',
    name: 'deltaProjection',
    intro:
      '`deltaProjection({ … })` adds up the events of jobs into totals in one of your tables, and you pass the result in the `projections` of `defineConsumer`.\n\nA job can have several events, for example if it fails, is retried by an operator, and then succeeds. To count each event exactly once, the projection keeps a *cursor* for each job, which is a row that records the last event that was counted.',
  },
  {
    heading: 'Settings of `defineTable`',
    name: 'TableSettings',
    intro:
      '`defineTable({ … })` describes one of your DynamoDB tables, so that your code can read and write its rows with types. List the result in the `uses` of each job, queue or consumer whose code reads or writes the table.',
  },
  {
    heading: 'Settings of `fifoHandler`',
    name: 'FifoHandlerSettings',
    intro:
      '`fifoHandler({ … })` creates a Lambda handler for an SQS queue, which processes the messages of each group in order and keeps no state of its own. Give it either `handle` or `handleBatch` to process the messages, and either `schema` or `parse` to read their bodies.',
  },
  {
    heading: 'Settings of `exponentialBackoff`',
    name: 'BackoffSettings',
    intro:
      '`exponentialBackoff({ … })` from `lanekeeper/aws` doubles the delay before a retry each time that SQS delivers a failing message. Pass the result as the `backoff` setting of a `fifoHandler`.',
  },
  {
    heading: 'Settings of `streamHandler`',
    name: 'StreamSettings',
    intro:
      '`streamHandler({ … })` creates a Lambda handler for the records of Kinesis, DynamoDB Streams or Kafka. Records with the same key form a *group* and are processed in order, while different groups run in parallel.',
  },
  {
    heading: 'Settings of `onAws`',
    name: 'AwsSettings',
    intro:
      '`onAws({ … })` from `lanekeeper/aws` creates the connection to AWS that you pass to functions such as `createJobs` and `createHandler`. You rarely need to name any resources here, because by default it reads their names from the environment variables that your deployment sets.',
  },
  {
    heading: 'Settings of `createPostgres`',
    name: 'PostgresSettings',
    intro:
      '`createPostgres({ … }, onAws())` from `lanekeeper/postgres` lets you send messages and submit jobs as part of a PostgreSQL transaction. The transaction saves them in an *outbox* table, and a built-in function, the *relay*, sends them after the commit.',
  },
  {
    heading: 'Settings of `startWorker`',
    name: 'WorkerSettings',
    intro:
      '`startWorker({ … })` from `lanekeeper/worker` polls SQS queues and runs your code in a long-running process, such as a container, instead of on Lambda. A *definition* is what `defineJob`, `defineQueue` or `defineConsumer` returns.',
  },
  {
    heading: 'Settings of `tracingObserver`',
    name: 'TracingSettings',
    intro:
      '`tracingObserver({ … })` from `lanekeeper/opentelemetry` traces your messages and jobs with OpenTelemetry. Pass the result as the `observe` setting of `onAws` or of a handler.',
  },
  {
    heading: 'Props of `Lanekeeper`',
    name: 'LanekeeperProps',
    intro:
      "`new Lanekeeper(stack, id, { … })` from `lanekeeper/infra` is the CDK construct that deploys your config. If the config has jobs, the construct also deploys the *jobs table*, which stores each job as a row in DynamoDB, and the *relay*, a function that reads this table's stream and sends the jobs' messages and events.",
  },
  {
    heading: 'Props in `functionDefaults` and `functions`',
    name: 'FunctionOptions',
    intro:
      'These props configure the Lambda functions that the `Lanekeeper` CDK construct creates. Pass them in its `functionDefaults` prop to configure all functions, or as in `functions: { invoice: { … } }` to configure the function of one job, queue or consumer.',
  },
  {
    heading: 'Props for a queue in `functions`',
    name: 'QueueOptions',
    intro:
      'These props configure the SQS queue of a job, queue or consumer, and how its Lambda function reads that queue. Pass them to the `Lanekeeper` CDK construct under the name of the job, queue or consumer, as in `functions: { invoice: { … } }`. For jobs that share a queue, use the name in their `sharedQueue`.',
  },
  {
    heading: 'Props of `QueueFunction`',
    name: 'QueueFunctionProps',
    intro:
      '`new QueueFunction(stack, id, { … })` from `lanekeeper/infra` is the CDK construct that deploys a single `fifoHandler`, without a config. It creates the Lambda function and its alarms, and also a queue and a dead-letter queue unless you pass your own.',
  },
  {
    heading: 'Settings of `startLocal`',
    name: 'LocalSettings',
    intro:
      '`startLocal({ … })` from `lanekeeper/local` runs your jobs, queues and consumers in memory, so that you can test them without AWS. It takes the fields of your config together with settings for the test, as in `startLocal({ ...config, seed: 2 })`.',
  },
  {
    heading: 'Settings of `simulate`',
    name: 'SimulateSettings',
    intro:
      '`simulate({ … })` from `lanekeeper/local` runs one test scenario many times in memory, and injects random *faults* such as crashes and lost responses. Each run has a *seed*, a number that determines its random choices, so that you can repeat a run that has failed.',
  },
];
