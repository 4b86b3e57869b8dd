import { DescribeTableCommand, type TableDescription } from '@aws-sdk/client-dynamodb';
import { ListObjectsV2Command } from '@aws-sdk/client-s3';
import { importOptional } from '../../aws/clients.ts';
import {
  hasJobs,
  type NameMap,
  type ResourceCheckSettings,
  resolveBucket,
  resolveTables,
  resolveTargets,
} from '../../aws/settings.ts';
import { type QueueAttributes, readQueueAttributes } from '../../aws/sqs/queues.ts';
import { parseTarget } from '../../aws/targets/targets.ts';
import { assertNever } from '../../core/assert-never.ts';
import type { Failure } from '../../core/failures/failure.ts';
import { isBuiltInTable } from '../../core/ports/table.ts';
import {
  environmentVariables,
  type IndexDefinition,
  needsFifo,
  tables,
  targets,
} from '../../core/resources/resources.ts';
import {
  findJobsTableProblems,
  findKeyProblems,
  type TableProblem,
} from '../../core/resources/table-rules.ts';
import { clientSetupCodes, unreachableFailure } from './access-errors.ts';
import { createDoctorContext, type DoctorContext, loadAllNames } from './context.ts';
import { catchAsFailures, formatAwsCommand, type Resource, resourceFailure } from './finding.ts';

export const queuePermissions = 'sqs:GetQueueAttributes and sqs:GetQueueUrl';

/**
 * Checks the tables, the bucket and the targets that `onAws` would use with the same settings.
 *
 * Returns one failure per problem, with a message that names the resource and the fix. An empty list means that
 * a worker can start. Problems with the endpoint, the region or the credentials are reported only once.
 *
 * It changes nothing. It needs `dynamodb:DescribeTable`, `s3:ListBucket` and, depending on the targets,
 * `sqs:GetQueueAttributes`, `sqs:GetQueueUrl`, `sns:GetTopicAttributes` and `events:DescribeEventBus`.
 */
export async function checkResources(
  settings: ResourceCheckSettings = {},
): Promise<readonly Failure[]> {
  const context = createDoctorContext(settings);
  try {
    const checks = [checkTables(context), checkBucket(context), checkTargets(context)];
    return mergeRepeatedFailures(await collectFailures(checks));
  } finally {
    context.requestHandler.destroy();
  }
}

/** Waits for all checks, and collects the failures that they return or throw. */
async function collectFailures(checks: readonly Promise<Failure[]>[]): Promise<Failure[]> {
  return (await Promise.all(checks.map((check) => check.catch(catchAsFailures)))).flat();
}

async function checkTables(context: DoctorContext): Promise<Failure[]> {
  const resources = groupById(resolveTables(context.settings));
  return collectFailures(resources.map(({ id, names }) => checkTable(context, id, names)));
}

/** Several names can stand for the same resource, which is then checked only once. */
function groupById(ids: NameMap): { id: string; names: string[] }[] {
  return [...new Set(Object.values(ids))].map((id) => ({
    id,
    names: Object.keys(ids).filter((name) => ids[name] === id),
  }));
}

async function checkTable(context: DoctorContext, id: string, names: string[]): Promise<Failure[]> {
  const table: Resource = { kind: 'table', id, names };
  const { Table = {} } = await context.access(table, 'dynamodb:DescribeTable', () =>
    context.dynamo.send(new DescribeTableCommand({ TableName: id })),
  );
  // The user's own tables may have any keys.
  if (!names.some(isBuiltInTable)) return [];
  const findProblems = names.includes(tables.jobs) ? findJobsTableProblems : findKeyProblems;
  return findProblems(Table).map((problem) =>
    resourceFailure(table, problem.code, `${problem.text}. ${describeFix(problem, Table)}`),
  );
}

function describeFix(problem: TableProblem, table: TableDescription): string {
  switch (problem.code) {
    case 'table-keys-wrong':
      return "Recreate it, since keys can't be changed";
    case 'stream-off':
      return describeStreamFix(table);
    case 'index-missing':
      return `Add it, once no other index is being built: ${formatCreateIndex(table, problem.index)}`;
    case 'index-keys-wrong':
    case 'index-projection-wrong':
      return `Delete the index, and add it again: ${formatCreateIndex(table, problem.index)}`;
    default:
      return assertNever(problem);
  }
}

function describeStreamFix({ TableName = '', StreamSpecification }: TableDescription): string {
  const setStream = (stream: object) =>
    formatAwsCommand('dynamodb update-table', {
      'table-name': TableName,
      'stream-specification': stream,
    });
  const enable = setStream({ StreamEnabled: true, StreamViewType: 'NEW_IMAGE' });
  if (!StreamSpecification?.StreamEnabled) return `Enable it: ${enable}`;
  return `Replace the stream, and give all its readers the new ARN: ${setStream({ StreamEnabled: false })} && aws dynamodb wait table-exists --table-name ${TableName} && ${enable}`;
}

function formatCreateIndex(
  description: TableDescription,
  { index, key, sortKeyType, projects }: IndexDefinition,
): string {
  // An on-demand table reports a capacity of 0. The index of any other table needs its own.
  const { ReadCapacityUnits, WriteCapacityUnits } = description.ProvisionedThroughput ?? {};
  const Create = {
    IndexName: index,
    KeySchema: [
      { AttributeName: key.pk, KeyType: 'HASH' },
      { AttributeName: key.sk, KeyType: 'RANGE' },
    ],
    Projection:
      projects.length === 0
        ? { ProjectionType: 'KEYS_ONLY' }
        : { ProjectionType: 'INCLUDE', NonKeyAttributes: projects },
    ...(WriteCapacityUnits
      ? { ProvisionedThroughput: { ReadCapacityUnits, WriteCapacityUnits } }
      : {}),
  };
  return formatAwsCommand('dynamodb update-table', {
    'table-name': description.TableName ?? '',
    'attribute-definitions': [
      { AttributeName: key.pk, AttributeType: 'S' },
      { AttributeName: key.sk, AttributeType: sortKeyType },
    ],
    'global-secondary-index-updates': [{ Create }],
  });
}

async function checkBucket(context: DoctorContext): Promise<Failure[]> {
  const Bucket = resolveBucket(context.settings);
  if (Bucket === '' && !hasJobs(context.settings)) return [];
  await context.access({ kind: 'bucket', id: Bucket, names: [] }, 's3:ListBucket', () =>
    context.s3.send(new ListObjectsV2Command({ Bucket, MaxKeys: 1 })),
  );
  return [];
}

async function checkTargets(context: DoctorContext): Promise<Failure[]> {
  const resources = groupById(await loadAllNames(context, resolveTargets(context.settings)));
  return collectFailures(resources.map(({ id, names }) => checkTarget(context, id, names)));
}

async function checkTarget(context: DoctorContext, id: string, names: string[]) {
  const { kind } = parseTarget(names[0] ?? '', id);
  const target: Resource = { kind, id, names };
  switch (kind) {
    case 'queue':
      return context.access(target, queuePermissions, () => checkQueue(context, target));
    case 'topic':
      return context.access(target, 'sns:GetTopicAttributes', () => checkTopic(context, target));
    case 'bus':
      return context.access(target, 'events:DescribeEventBus', () => checkBus(context, target));
    default:
      return assertNever(kind);
  }
}

async function checkQueue({ sqs }: DoctorContext, queue: Resource): Promise<Failure[]> {
  return checkQueueType(await readQueueAttributes(sqs, queue.id), queue);
}

export function checkQueueType(attributes: QueueAttributes, queue: Resource): Failure[] {
  const failures = checkFifo(queue, attributes.FifoQueue);
  if (queue.names.includes(targets.wakeUps) && attributes.FifoQueue === 'true') {
    const problem = `is a FIFO queue, which can't delay a single message. Create a standard queue, and put it into ${environmentVariables.targets}`;
    failures.push(resourceFailure(queue, 'queue-not-standard', problem));
  }
  return failures;
}

async function checkTopic({ config }: DoctorContext, topic: Resource): Promise<Failure[]> {
  const { GetTopicAttributesCommand, SNSClient } = await importOptional(
    '@aws-sdk/client-sns',
    () => import('@aws-sdk/client-sns'),
  );
  const command = new GetTopicAttributesCommand({ TopicArn: topic.id });
  const { Attributes = {} } = await new SNSClient(config).send(command);
  return checkFifo(topic, Attributes['FifoTopic']);
}

function checkFifo(target: Resource, fifoAttribute: string | undefined): Failure[] {
  const isFifo = target.id.endsWith('.fifo') && fifoAttribute === 'true';
  return isFifo || !target.names.some(needsFifo) ? [] : [notFifoFailure(target)];
}

export function notFifoFailure(target: Resource): Failure {
  const { kind } = target;
  const problem = `is a standard ${kind}, which doesn't keep messages in order. Create a FIFO ${kind}, whose name ends in .fifo, and put it into ${environmentVariables.targets}`;
  return resourceFailure(target, `${kind}-not-fifo`, problem);
}

/** A bus only has to exist. */
async function checkBus({ config }: DoctorContext, bus: Resource): Promise<Failure[]> {
  const { DescribeEventBusCommand, EventBridgeClient } = await importOptional(
    '@aws-sdk/client-eventbridge',
    () => import('@aws-sdk/client-eventbridge'),
  );
  await new EventBridgeClient(config).send(new DescribeEventBusCommand({ Name: bus.id }));
  return [];
}

/** Reports each problem with the SDK's setup once, and all unreachable endpoints in a single failure. */
function mergeRepeatedFailures(failures: readonly Failure[]): readonly Failure[] {
  const isRepeat = (failure: Failure) =>
    clientSetupCodes.has(failure.code) &&
    failures.find(({ code }) => code === failure.code) !== failure;
  const unreachable = failures.filter(({ code }) => code === 'endpoint-unreachable');
  const others = failures.filter((failure) => !unreachable.includes(failure) && !isRepeat(failure));
  const [first] = unreachable;
  if (first === undefined) return others;
  const endpoints = [...new Set(unreachable.map(({ facts }) => facts['endpoint']))].join(', ');
  return [unreachableFailure(endpoints, String(first.facts['reason']), first.cause), ...others];
}
