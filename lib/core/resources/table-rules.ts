/*
 * Checks that a DynamoDB table has the keys, stream, indexes and time to live that lanekeeper needs. Our CDK constructs
 * run these checks at synthesis if the user supplies their own jobs table, and the command `lanekeeper doctor` runs
 * them on the deployed tables. We only describe each problem here. The caller adds advice on how to fix it.
 */

import { type IndexDefinition, jobIndexes, jobIndexesWithTenants } from '../stored/names.ts';

/** A table as `DescribeTable` returns it. CloudFormation has the same names. */
export interface TableShape {
  readonly AttributeDefinitions?:
    | readonly Record<'AttributeName' | 'AttributeType', string | undefined>[]
    | undefined;
  readonly KeySchema?: KeySchema | undefined;
  readonly StreamSpecification?:
    | {
        readonly StreamEnabled?: boolean | undefined;
        readonly StreamViewType?: string | undefined;
      }
    | undefined;
  readonly GlobalSecondaryIndexes?: readonly IndexShape[] | undefined;
}

interface IndexShape {
  readonly IndexName?: string | undefined;
  readonly KeySchema?: KeySchema | undefined;
  readonly Projection?:
    | {
        readonly ProjectionType?: string | undefined;
        readonly NonKeyAttributes?: readonly string[] | undefined;
      }
    | undefined;
}

type KeySchema = readonly Record<'AttributeName' | 'KeyType', string | undefined>[];

/** Something that is wrong with a table. The caller prints `text`, such as "has no stream", after the table's name. */
export type TableProblem = { readonly text: string } & (
  | { readonly code: 'table-keys-wrong' | 'stream-off' }
  | {
      readonly code: 'index-missing' | 'index-keys-wrong' | 'index-projection-wrong';
      readonly index: IndexDefinition;
    }
);

/** Returns the indexes that a jobs table needs. `hasTenants` says whether one of the jobs has the setting `tenant`. */
export function listJobIndexes(hasTenants: boolean): readonly IndexDefinition[] {
  return hasTenants ? jobIndexesWithTenants : jobIndexes;
}

export function findJobsTableProblems(
  table: TableShape,
  hasTenants: boolean,
): readonly TableProblem[] {
  return [
    ...findKeyProblems(table),
    ...findStreamProblems(table),
    ...listJobIndexes(hasTenants).flatMap((index) => findIndexProblems(table, index)),
  ];
}

/** Checks the keys of one of lanekeeper's two tables, `jobs` and `messages`, which both need the same keys. */
export function findKeyProblems(table: TableShape): readonly TableProblem[] {
  const keys = formatKeys(table);
  const needed = 'pk (S), sk (S)';
  if (keys === needed) return [];
  return [{ code: 'table-keys-wrong', text: `has the keys ${keys}, but needs ${needed}` }];
}

/**
 * Checks that the table has a stream with new images. The *relay* is our Lambda function that reads this stream to
 * publish events and start jobs. The *timer* is a scheduled function that catches up on what the relay has missed.
 */
function findStreamProblems({ StreamSpecification = {} }: TableShape): readonly TableProblem[] {
  const type =
    StreamSpecification.StreamEnabled === false ? undefined : StreamSpecification.StreamViewType;
  if (type === 'NEW_IMAGE' || type === 'NEW_AND_OLD_IMAGES') return [];
  const text = type
    ? `has a stream of type ${type}, but lanekeeper needs NEW_IMAGE or NEW_AND_OLD_IMAGES to find new events`
    : 'has no stream, so events and jobs would be delayed by minutes';
  return [{ code: 'stream-off', text }];
}

function findIndexProblems(table: TableShape, index: IndexDefinition): readonly TableProblem[] {
  const { index: name, key, sortKeyType, projects } = index;
  const needed = `${key.pk} (S), ${key.sk} (${sortKeyType})`;
  const found = table.GlobalSecondaryIndexes?.find(({ IndexName }) => IndexName === name);
  if (found === undefined) {
    const text = `has no index "${name}" with the keys ${needed}, without which jobs can't be found`;
    return [{ code: 'index-missing', index, text }];
  }
  const keys = formatKeys(table, found);
  if (keys !== needed) {
    const text = `has an index "${name}" with the keys ${keys}, but it needs ${needed}`;
    return [{ code: 'index-keys-wrong', index, text }];
  }
  const { ProjectionType, NonKeyAttributes = [] } = found.Projection ?? {};
  const missing = projects.filter((field) => !NonKeyAttributes.includes(field));
  if (ProjectionType === 'ALL' || missing.length === 0) return [];
  const text = `has an index "${name}" that doesn't project ${missing.join(', ')}`;
  return [{ code: 'index-projection-wrong', index, text }];
}

/** Checks the name of the table's time to live attribute. Pass `undefined` if time to live is turned off. */
export function findTimeToLiveProblem(attribute: string | undefined): string | undefined {
  if (attribute === 'ttl') return undefined;
  const setting = attribute
    ? `a time to live that uses the attribute "${attribute}"`
    : 'no time to live';
  return `has ${setting}, so expired rows stay`;
}

/** Formats the keys of a table or of one of its indexes, with the partition key first, as in `pk (S), sk (S)`. */
export function formatKeys(table: TableShape, { KeySchema = [] }: IndexShape = table): string {
  const attributes = table.AttributeDefinitions ?? [];
  const types = new Map(attributes.map((field) => [field.AttributeName, field.AttributeType]));
  const partitionKeys = KeySchema.filter(({ KeyType }) => KeyType === 'HASH');
  const sortKeys = KeySchema.filter(({ KeyType }) => KeyType !== 'HASH');
  return [...partitionKeys, ...sortKeys]
    .map(({ AttributeName }) => `${AttributeName} (${types.get(AttributeName) ?? '?'})`)
    .join(', ');
}
