/*
 * The permanent names of lanekeeper's tables, indexes, queues and message attributes.
 *
 * Nothing in this folder may ever change, because the rows, files and messages that users have stored depend on it. You
 * may add to it. docs/contributing/stored-formats.md lists the formats, and the one exception for the ids of errors.
 *
 * The names in this file are also part of deployed stacks, so a new name would point to a table, an index or a queue
 * that doesn't have the user's data.
 */

/** The logical names of the DynamoDB tables. Each deployment maps them to the names of its real tables. */
export const tables = { jobs: 'jobs', messages: 'messages' } as const;

/** A global secondary index of the table `jobs`. Besides the keys, it contains only the attributes in `projects`. */
export interface IndexDefinition {
  readonly index: string;
  readonly key: { readonly pk: string; readonly sk: string };
  readonly sortKeyType: 'N' | 'S';
  readonly projects: readonly string[];
}

/** Lists the jobs that have pending work, sorted by when it is due. index-keys.ts builds the partition keys. */
export const dueIndex = {
  index: 'due',
  key: { pk: 'dueKey', sk: 'dueAt' },
  sortKeyType: 'N',
  projects: ['waiterKey', 'errorAt'],
} as const;

/**
 * Lists the jobs with one name in the order of their submission. `incarnation` is a unique id that a job gets when its
 * row is created, and such ids sort by time.
 */
export const listIndex = {
  index: 'list',
  key: { pk: 'listKey', sk: 'incarnation' },
  sortKeyType: 'S',
  projects: [],
} as const;

/** Lists the jobs of a group in the order of their submission. */
export const groupIndex = {
  index: 'group',
  key: { pk: 'group', sk: 'incarnation' },
  sortKeyType: 'S',
  projects: [],
} as const;

/** Lists the jobs that are retrying or have failed, by when that began. index-keys.ts builds the partition keys. */
export const errorsIndex = {
  index: 'errors',
  key: { pk: 'errorKey', sk: 'errorAt' },
  sortKeyType: 'N',
  projects: ['error'],
} as const;

/**
 * Lists the jobs of a tenant in the order of their submission. tenant-keys.ts builds the partition keys. `closure` lets
 * an erasure count the jobs that it has dealt with, without reading their rows.
 */
export const tenantIndex = {
  index: 'tenant',
  key: { pk: 'tenantKey', sk: 'incarnation' },
  sortKeyType: 'S',
  projects: ['closure'],
} as const;

/** The indexes that every table `jobs` has. */
export const jobIndexes: readonly IndexDefinition[] = [
  dueIndex,
  listIndex,
  groupIndex,
  errorsIndex,
];

/** The indexes of a table `jobs` if one of the jobs has the setting `tenant`. */
export const jobIndexesWithTenants: readonly IndexDefinition[] =
  // Bundlers keep a spread even if its result is unused, which would put the indexes into every function.
  /* @__PURE__ */ jobIndexes.concat(tenantIndex);

/**
 * The indexes `due`, `list`, `errors` and `tenant` spread their jobs over several partitions, by ending each partition
 * key in one of these numbers. The rows that count a message's failures are spread in the same way.
 *
 * Without one of the numbers, queries would miss the jobs that are stored under it. With another number, a failing
 * message would be looked up in the wrong partition, and would lose its count.
 */
export const shards: readonly number[] = [0, 1, 2, 3, 4, 5, 6, 7];

/**
 * The version of the format of a job's row. A worker that finds a row with a higher version doesn't run the job, and
 * leaves the job's message in the queue for later. Only a new format raises this number.
 */
export const schemaVersion = 1;

/** The built-in job that closes, erases and reopens tenants. */
export const tenantJobName = 'lanekeeper-tenant';

/** The built-in consumer that forwards events to EventBridge. */
export const busConsumerName = 'lanekeeper-bus';

/**
 * The filter of the event source mapping of the *relay*, the Lambda function that reads the stream of the table `jobs`.
 * It lets through only the writes that have left work for the relay. The relay's code also checks this condition
 * itself.
 */
export const relayStreamFilter = {
  eventName: ['INSERT', 'MODIFY'],
  dynamodb: { NewImage: { needsRelay: { BOOL: [true] } } },
} as const;

/** The logical names of the queues, topics and buses, which we call targets. Each deployment maps them to real ones. */
export const targets = {
  /** Receives the events of all jobs. Consumers subscribe to it. */
  events: 'events',
  /** The queue of a job. */
  job: (name: string): string => `job-${name}`,
  /**
   * The timer's standard queue. Each message is delayed, and then makes the timer look at one job, because the job's
   * wait is over or because some of its pending work is not done yet.
   */
  wakeUps: 'wake-ups',
  /** The standard queue of the function `schedules`. Each message is delayed, and names dynamic schedules that are due. */
  dueSchedules: 'due-schedules',
  /** The queue of a consumer. The command line finds the queue by this name. */
  consumer: (name: string): string => `consumer-${name}`,
  /** The queue of a `defineQueue`. The command line finds the queue by this name too. */
  queue: (name: string): string => `queue-${name}`,
  /**
   * `lanekeeper/postgres` saves messages in the user's database, and one of our handlers sends them later. This FIFO
   * queue wakes that handler.
   */
  postgres: 'postgres',
  /**
   * A destination of the messages saved in PostgreSQL. `name` is the name that the user gave it in `createPostgres`.
   */
  outbox: (name: string): string => `outbox-${name}`,
  /** An EventBridge bus. A consumer of `events` forwards every event to it. */
  bus: 'bus',
  /** The function's own dead-letter queue. */
  deadLetters: 'dead-letters',
} as const;

/**
 * The target of every row of the PostgreSQL outbox that submits, notifies or cancels a job. The outbox keeps a group in
 * order only within one target, and jobs with different names can share a group.
 */
export const jobsTarget = 'jobs';

/**
 * The message attribute that holds the id of an outbox row, by which a receiver recognizes a row that was sent twice.
 */
export const outboxIdAttribute = 'outbox-id';

/** The message attribute that says, as JSON, why a message was sent to the dead-letter queue. */
export const deadLetterAttribute = 'lanekeeper';
