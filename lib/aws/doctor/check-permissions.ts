import { GetItemCommand, PutItemCommand, UpdateItemCommand } from '@aws-sdk/client-dynamodb';
import { HeadObjectCommand } from '@aws-sdk/client-s3';
import { ulid } from 'ulid';
import { isFailure } from '../../core/failure.ts';
import { tables } from '../../core/resources.ts';
import { systemClock } from '../../invocation/system-clock.ts';
import { getErrorName } from '../errors.ts';
import { resolveBucket, resolveTables } from '../settings.ts';
import type { DoctorContext } from './context.ts';
import {
  type DoctorReport,
  type Finding,
  type Resource,
  resourceFailure,
  toFinding,
} from './finding.ts';

/** A request that tests a permission without changing anything. */
interface Probe {
  readonly resource: Resource;
  readonly permission: string;
  /** The error that AWS returns if the caller has the permission. Without one, the request succeeds. */
  readonly expectedError?: string;
  send(): Promise<unknown>;
}

/** Tests the caller's permissions with reads of a key that doesn't exist, and writes whose condition can't hold. */
export async function checkPermissions(context: DoctorContext): Promise<DoctorReport> {
  const unusedKey = `doctor#${ulid(systemClock.now())}`;
  const ownTables: readonly string[] = Object.values(tables);
  const tableProbes = Object.entries(resolveTables(context.settings))
    .filter(([name]) => ownTables.includes(name))
    .map(([name, id]): Resource => ({ kind: 'table', id, names: [name] }))
    .flatMap((table) => buildTableProbes(context, table, unusedKey));
  const bucketProbes = resolveBucket(context.settings)
    ? [buildBucketProbe(context, unusedKey)]
    : [];
  const probes = [...tableProbes, ...bucketProbes];
  const findings = await Promise.all(probes.map((probe) => runProbe(context, probe)));
  const summary = `${probes.length} calls that change nothing, made with your own credentials`;
  return { findings: findings.flat(), checked: [summary] };
}

function buildTableProbes({ dynamo }: DoctorContext, resource: Resource, pk: string): Probe[] {
  const TableName = resource.id;
  const Key = { pk: { S: pk }, sk: { S: 'doctor' } };
  const ConditionExpression = 'attribute_exists(pk) AND attribute_not_exists(pk)';
  const get = () => dynamo.send(new GetItemCommand({ TableName, Key }));
  const put = () => dynamo.send(new PutItemCommand({ TableName, Item: Key, ConditionExpression }));
  const update = () => dynamo.send(new UpdateItemCommand({ TableName, Key, ConditionExpression }));
  const expectedError = 'ConditionalCheckFailedException';
  return [
    { resource, permission: 'dynamodb:GetItem', send: get },
    { resource, permission: 'dynamodb:PutItem', send: put, expectedError },
    { resource, permission: 'dynamodb:UpdateItem', send: update, expectedError },
  ];
}

function buildBucketProbe({ s3, settings }: DoctorContext, unusedKey: string): Probe {
  const Bucket = resolveBucket(settings);
  return {
    resource: { kind: 'bucket', id: Bucket, names: [] },
    permission: 's3:GetObject',
    send: () => s3.send(new HeadObjectCommand({ Bucket, Key: `results/${unusedKey}` })),
    expectedError: 'NotFound',
  };
}

async function runProbe(context: DoctorContext, probe: Probe): Promise<readonly Finding[]> {
  const { resource, permission } = probe;
  try {
    await context.access(resource, permission, () => sendProbe(probe));
    return [];
  } catch (error) {
    if (!isFailure(error)) throw error;
    // `checkResources` has already reported a missing resource.
    if (error.code === `${resource.kind}-missing`) return [];
    if (error.code !== 'access-denied') return [toFinding('error', error)];
    const problem = `denies ${permission} to the user or role that runs this check. Allow it if you need it. Your functions have their own permissions`;
    return [toFinding('warning', resourceFailure(resource, 'call-denied', problem))];
  }
}

/** Throws unless the request ends as expected. */
async function sendProbe({ resource, permission, expectedError, send }: Probe): Promise<void> {
  try {
    await send();
  } catch (error) {
    if (getErrorName(error) === expectedError) return;
    throw error;
  }
  if (expectedError === undefined) return;
  const problem = `accepted ${permission} with a condition that can't hold. Jobs depend on conditional writes, so use a service that enforces them`;
  throw resourceFailure(resource, 'condition-ignored', problem);
}
