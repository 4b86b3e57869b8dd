import {
  DescribeTableCommand,
  DescribeTimeToLiveCommand,
  type GlobalSecondaryIndex,
  type TableDescription,
} from '@aws-sdk/client-dynamodb';
import { assertNever } from '../../core/assert-never.ts';
import { isBuiltInTable } from '../../core/ports/table.ts';
import { environmentVariables } from '../../core/resources/environment.ts';
import {
  findJobsTableProblems,
  findKeyProblems,
  findTimeToLiveProblem,
  type TableProblem,
} from '../../core/resources/table-rules.ts';
import { type IndexDefinition, tables, targets, tenantJobName } from '../../core/stored/names.ts';
import { type DoctorContext, groupById } from './context.ts';
import {
  collectFindings,
  createFinding,
  type Finding,
  formatAwsCall,
  type Resource,
} from './finding.ts';

export function checkTables(context: DoctorContext): Promise<readonly Finding[]> {
  return collectFindings(
    groupById(context.tables).map((table) => checkTable(context, { kind: 'table', ...table })),
  );
}

async function checkTable(context: DoctorContext, table: Resource): Promise<readonly Finding[]> {
  const { Table = {} } = await context.access(table, 'dynamodb:DescribeTable', () =>
    context.dynamo.send(new DescribeTableCommand({ TableName: table.id })),
  );
  // The user's own tables may have any keys.
  if (!table.names.some(isBuiltInTable)) return [];
  const hasTenants = Object.hasOwn(context.targets, targets.job(tenantJobName));
  const problems = table.names.includes(tables.jobs)
    ? findJobsTableProblems(Table, hasTenants)
    : findKeyProblems(Table);
  const findings = problems.map((problem) => {
    const [advice, ...repair] = describeFix(problem, Table);
    return { ...createFinding(table, problem.code, `${problem.text}. ${advice}`), repair };
  });
  return [...findings, ...(await collectFindings([checkTimeToLive(context, table)]))];
}

type Fix = readonly [advice: string, ...repair: string[]];

function describeFix(problem: TableProblem, table: TableDescription): Fix {
  switch (problem.code) {
    case 'table-keys-wrong':
      return [
        `Keys can't be changed, so don't run any repair on this table. Put the right table's name into ${environmentVariables.tables}. If you have no such table, create one under a new name`,
      ];
    case 'stream-off':
      return describeStreamFix(table);
    case 'index-missing':
      return ['Add it, once no other index is being built', formatNewIndex(table, problem.index)];
    case 'index-keys-wrong':
    case 'index-projection-wrong':
      return ['Delete the index, and add it again', formatNewIndex(table, problem.index)];
    default:
      return assertNever(problem);
  }
}

function describeStreamFix({ TableName = '', StreamSpecification }: TableDescription): Fix {
  const setStream = (stream: object) =>
    formatAwsCall('dynamodb update-table', {
      'table-name': TableName,
      'stream-specification': stream,
    });
  const enable = setStream({ StreamEnabled: true, StreamViewType: 'NEW_IMAGE' });
  if (!StreamSpecification?.StreamEnabled) return ['Enable it', enable];
  const advice = 'Replace the stream, and give all its readers the new ARN';
  const wait = formatAwsCall('dynamodb wait table-exists', { 'table-name': TableName });
  return [advice, setStream({ StreamEnabled: false }), wait, enable];
}

function formatNewIndex(description: TableDescription, index: IndexDefinition): string {
  const { key, sortKeyType } = index;
  // An on-demand table reports a capacity of 0. The index of any other table needs its own.
  const { ReadCapacityUnits, WriteCapacityUnits } = description.ProvisionedThroughput ?? {};
  const Create = {
    ...buildIndexInput(index),
    ...(WriteCapacityUnits
      ? { ProvisionedThroughput: { ReadCapacityUnits, WriteCapacityUnits } }
      : {}),
  };
  return formatAwsCall('dynamodb update-table', {
    'table-name': description.TableName ?? '',
    'attribute-definitions': [
      { AttributeName: key.pk, AttributeType: 'S' },
      { AttributeName: key.sk, AttributeType: sortKeyType },
    ],
    'global-secondary-index-updates': [{ Create }],
  });
}

export function buildIndexInput({ index, key, projects }: IndexDefinition): GlobalSecondaryIndex {
  return {
    IndexName: index,
    KeySchema: [
      { AttributeName: key.pk, KeyType: 'HASH' },
      { AttributeName: key.sk, KeyType: 'RANGE' },
    ],
    Projection:
      projects.length === 0
        ? { ProjectionType: 'KEYS_ONLY' }
        : { ProjectionType: 'INCLUDE', NonKeyAttributes: [...projects] },
  };
}

/** Jobs and messages are processed even if DynamoDB deletes no expired rows, so this only warns. */
async function checkTimeToLive(context: DoctorContext, table: Resource): Promise<Finding[]> {
  const response = await context.access(table, 'dynamodb:DescribeTimeToLive', () =>
    context.dynamo.send(new DescribeTimeToLiveCommand({ TableName: table.id })),
  );
  const { TimeToLiveStatus = '', AttributeName } = response.TimeToLiveDescription ?? {};
  const isOn = ['ENABLED', 'ENABLING'].includes(TimeToLiveStatus);
  const problem = findTimeToLiveProblem(isOn ? AttributeName : undefined);
  if (problem === undefined) return [];

  const call = formatAwsCall('dynamodb update-time-to-live', {
    'table-name': table.id,
    'time-to-live-specification': { Enabled: true, AttributeName: 'ttl' },
  });
  const fix = isOn ? 'Disable the time to live, wait an hour, and enable it on "ttl"' : 'Enable it';
  const finding = createFinding(table, 'time-to-live-off', `${problem}. ${fix}`, 'warning');
  return [{ ...finding, repair: [call] }];
}
