// Users can pass a DynamoDB table of their own as `jobsTable`. This file checks during `cdk synth` that the table has
// the keys, indexes, stream and time-to-live attribute that lanekeeper needs.

import { aws_dynamodb as dynamodb } from 'aws-cdk-lib';
import type { IConstruct } from 'constructs';
import type { Rule } from '../../core/resources/queue-limits.ts';
import {
  findJobsTableProblems,
  findTimeToLiveProblem,
  type TableProblem,
  type TableShape,
} from '../../core/resources/table-rules.ts';

interface DescribedTable extends TableShape {
  readonly timeToLiveAttribute: string | undefined;
}

/** Returns the results of the checks. Each rule with `holds: false` fails the synthesis with its `message`. */
export function listJobsTableRules(
  jobsTable: IConstruct | undefined,
  hasTenants: boolean,
): readonly Rule[] {
  const table = jobsTable && readTableShape(jobsTable);
  if (table === undefined) return [];
  const timeToLiveProblem = findTimeToLiveProblem(table.timeToLiveAttribute);
  return [
    ...findJobsTableProblems(table, hasTenants).map((problem) => ({
      holds: false,
      message: `jobsTable ${problem.text}. ${describeTableFix(problem)}`,
    })),
    {
      holds: timeToLiveProblem === undefined,
      message: `jobsTable ${timeToLiveProblem}. Set its timeToLiveAttribute to ttl, or pass no table`,
    },
  ];
}

/**
 * Reads a table's settings from its CDK construct, in the format of DynamoDB's `DescribeTable`, which our checks
 * expect. Returns `undefined` for an imported table, whose settings CDK doesn't know.
 */
export function readTableShape({ node }: Pick<IConstruct, 'node'>): DescribedTable | undefined {
  const resource = node.defaultChild;
  if (!(resource instanceof dynamodb.CfnTable || resource instanceof dynamodb.CfnGlobalTable))
    return undefined;
  const { attributeDefinitions, keySchema, streamSpecification, globalSecondaryIndexes } = resource;
  const { stack, timeToLiveSpecification } = resource;
  const properties = {
    attributeDefinitions,
    keySchema,
    streamSpecification,
    globalSecondaryIndexes,
  };
  return {
    ...JSON.parse(JSON.stringify(stack.resolve(properties)), capitalizeKeys),
    timeToLiveAttribute: stack.resolve(timeToLiveSpecification)?.attributeName,
  };
}

/** A reviver for `JSON.parse` that turns CDK's property names, such as `keySchema`, into DynamoDB's `KeySchema`. */
function capitalizeKeys(_: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  const capitalize = (key: string) => key.charAt(0).toUpperCase() + key.slice(1);
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [capitalize(key), field]));
}

function describeTableFix(problem: TableProblem): string {
  if (!('index' in problem))
    return problem.code === 'stream-off'
      ? 'Set its stream to NEW_IMAGE or NEW_AND_OLD_IMAGES'
      : 'Pass another table, or none';
  const { projects } = problem.index;
  const projection = projects.length === 0 ? 'KEYS_ONLY' : `INCLUDE of ${projects.join(', ')}`;
  return problem.code === 'index-missing'
    ? `Add it with addGlobalSecondaryIndex and ${projection}, and note that a deployment can add only one index`
    : `Remove it in one deployment, and add it with ${projection} in the next`;
}
