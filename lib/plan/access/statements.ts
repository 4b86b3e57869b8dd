// IAM statements whose resources have logical names. The constructs and `lanekeeper build` replace these with ARNs.

/**
 * `name` is the logical name of a table or a topic. For a queue or its dead letters, it is the `id` of a planned
 * function. `external` is a target of `postgres` that the config has no queue for, and `any` is `*`.
 */
export type Resource =
  | { readonly kind: 'table' | 'stream'; readonly name: string }
  | { readonly kind: 'index'; readonly name: string; readonly index: string }
  | { readonly kind: 'objects'; readonly pattern: string }
  | { readonly kind: 'queue' | 'dead-letters' | 'topic' | 'external'; readonly name: string }
  | { readonly kind: 'bucket' | 'bus' | 'any' };

/** Allows actions. Whoever turns it into a policy adds the use of the resources' KMS keys. */
export interface Statement {
  readonly actions: readonly string[];
  readonly resources: readonly Resource[];
  /** By operator and key. The values may contain {@link ownQueueName}. */
  readonly conditions?: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>>;
}

/** Stands in conditions for the name that the function's own queue has in SQS. */
export const ownQueueName = '{queue}';

/** A transaction needs the actions of its items ("Using IAM with DynamoDB transactions", DynamoDB developer guide). */
const tableActions = {
  read: 'dynamodb:GetItem',
  put: 'dynamodb:PutItem',
  update: 'dynamodb:UpdateItem',
  delete: 'dynamodb:DeleteItem',
  check: 'dynamodb:ConditionCheckItem',
  query: 'dynamodb:Query',
  scan: 'dynamodb:Scan',
} as const;

/** All operations on single rows. */
const itemOperations = ['read', 'put', 'update', 'delete', 'check'] as const;

/**
 * `partitionKeyPatterns` limit the operations to matching rows, where `*` stands for any text and `?` for one character
 * ("Using IAM policy conditions for fine-grained access control", DynamoDB developer guide). The guide doesn't say
 * whether the keys of a transaction are checked one by one or together, so one statement must cover all of them.
 */
export function allowTable(
  name: string,
  operations: readonly (keyof typeof tableActions)[],
  partitionKeyPatterns?: readonly string[],
): Statement {
  const actions = operations.map((operation) => tableActions[operation]);
  return { actions, resources: [{ kind: 'table', name }], ...limitRows(partitionKeyPatterns) };
}

/** `partitionKeyPatterns` apply to the partition keys of the indexes. */
export function allowIndexes(
  name: string,
  indexes: readonly { readonly index: string }[],
  partitionKeyPatterns?: readonly string[],
): Statement {
  const resources = indexes.map(({ index }) => ({ kind: 'index', name, index }) as const);
  return { actions: [tableActions.query], resources, ...limitRows(partitionKeyPatterns) };
}

function limitRows(patterns: readonly string[] | undefined): Pick<Statement, 'conditions'> {
  if (patterns === undefined) return {};
  return { conditions: { 'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': patterns } } };
}

/** Allows what `uses` promises for one of the user's tables. */
export function allowUserTable(name: string, access: 'read' | 'write'): Statement {
  const onItems = access === 'write' ? itemOperations : (['read'] as const);
  return allowTable(name, [...onItems, 'query', 'scan']);
}

/** `put` is for an object that is uploaded in one request, and `write` for one that may be larger than a part. */
const objectActions = {
  read: ['s3:GetObject'],
  put: ['s3:PutObject'],
  write: ['s3:PutObject', 's3:AbortMultipartUpload'],
  delete: ['s3:DeleteObject'],
} as const;

export function allowObjects(
  patterns: readonly string[],
  operations: readonly (keyof typeof objectActions)[],
): Statement[] {
  if (patterns.length === 0) return [];
  const actions = operations.flatMap((operation) => objectActions[operation]);
  return [
    { actions, resources: patterns.map((pattern) => ({ kind: 'objects', pattern })) },
    // Without this, S3 reports a missing object as "access denied". A prefix condition would not match a read.
    { actions: ['s3:ListBucket'], resources: [{ kind: 'bucket' }] },
  ];
}

/** Returns no statement for an empty list, which IAM would refuse. */
export function allowNamed(
  actions: readonly string[],
  kind: 'queue' | 'dead-letters' | 'topic',
  names: readonly string[],
): Statement[] {
  const resources = [...new Set(names)].map((name) => ({ kind, name }));
  return resources.length === 0 ? [] : [{ actions, resources }];
}

/** The queues, topics and buses that a function sends to, by their names in `LANEKEEPER_TARGETS`. */
export type Targets = Readonly<
  Record<
    string,
    { readonly kind: 'queue' | 'topic' | 'external'; readonly name: string } | { kind: 'bus' }
  >
>;

/**
 * Leaves out the targets of the kind `external`, whose service it doesn't know.
 *
 * @param queueActions - further actions on the queues. They share a statement, so that the policy names each queue once
 */
export function allowSends(targets: Targets, queueActions: readonly string[] = []): Statement[] {
  const resources = Object.values(targets);
  const listNames = (kind: 'queue' | 'topic') =>
    resources.flatMap((target) => (target.kind === kind ? target.name : []));
  const buses = resources.filter(({ kind }) => kind === 'bus');
  return [
    ...allowNamed(['sqs:SendMessage', ...queueActions], 'queue', listNames('queue')),
    ...allowNamed(['sns:Publish'], 'topic', listNames('topic')),
    ...buses.map((bus) => ({ actions: ['events:PutEvents'], resources: [bus] })),
  ];
}
