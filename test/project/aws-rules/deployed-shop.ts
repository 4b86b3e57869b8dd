// Deploys the folder `shop` with all built-in functions, and makes each function do all that it can.

import { mkdirSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  Duration,
  aws_events as events,
  aws_kms as kms,
  aws_lambda as lambda,
  aws_lambda_nodejs as nodejs,
  Stack,
  aws_sns as sns,
  aws_sqs as sqs,
} from 'aws-cdk-lib';
import { expect, vi } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import { parseGroupId } from '../../../lib/core/ids.ts';
import { createJobs, type Job, type JobClient, tenantAction } from '../../../lib/index.ts';
import { Lanekeeper } from '../../../lib/infra/index.ts';
import { readStackResources } from '../../../lib/tools/operations/aws/stack-outputs.ts';
import { createRole, env, fromSources } from '../../infra/company-stacks.ts';
import { type Account, patiently } from '../stacks/account.ts';
import { type Call, createReplay, type Replay } from './replay.ts';
import type { Runtime } from './runtime.ts';
import { chore, digest, label, order, report } from './shop/definitions.ts';
import { ResolvedStack } from './template.ts';

export async function deployShop(
  account: Account,
  runtime: Runtime,
  databaseUrl: string,
): Promise<void> {
  // Lambda provides the SDK.
  mkdirSync(join(account.folder, 'node_modules'));
  symlinkSync(resolve('node_modules/@aws-sdk'), join(account.folder, 'node_modules/@aws-sdk'));
  await account.deploy(createShopStack(account, databaseUrl), (folder) =>
    runtime.zipForwarder(folder),
  );
}

function createShopStack(account: Account, DATABASE_URL: string): Stack {
  const stack = new Stack(account.createApp(), 'Shop', { env });
  const [key, bus] = [new kms.Key(stack, 'Key'), new events.EventBus(stack, 'Bus')];
  const lanekeeper = new Lanekeeper(stack, 'Lanekeeper', {
    alarmTopic: false,
    config: 'test/project/aws-rules/shop/lanekeeper.config.ts',
    functionDefaults: { bundling: fromSources },
    encryptionKey: key,
    eventBus: bus,
    functions: { postgres: { environment: { DATABASE_URL } } },
    targets: {
      queue: new sqs.Queue(stack, 'Outside', { fifo: true, encryptionMasterKey: key }),
      topic: new sns.Topic(stack, 'OutsideTopic', { fifo: true, masterKey: key }),
      bus,
    },
    monitoring: true,
  });
  const createCaller = (id: string, file = 'api') =>
    new nodejs.NodejsFunction(stack, id, {
      role: createRole(stack, `${id}Role`),
      runtime: lambda.Runtime.NODEJS_24_X,
      entry: `test/project/aws-rules/shop/${file}.ts`,
      timeout: Duration.minutes(4),
    });
  const [api, caller] = [createCaller('Api'), createCaller('Caller')];
  lanekeeper.grantSubmit(api, ['label', 'chore', 'digest']);
  lanekeeper.grantSubmit(caller);
  lanekeeper.grantWake(api);
  const reader = createCaller('Reader', 'reader');
  lanekeeper.grantReadTables(reader, ['prices']);
  lanekeeper.grantReadFiles(reader, ['label']);
  return stack;
}

/** No job's status shows that these functions have finished. */
const lastCalls = [
  ['Queuereturns', /DeadLetters/],
  ['Queuewebhooks', /inbox#/],
  ['Consumeraudit', /PutItem/],
  ['Consumerlanekeeperbus', /PutEvents/],
  ['Relaypostgres', /^(?=.*PutEvents)(?=.*sns:Publish)(?=.*Jobchores)(?=.*s3:PutObject)/],
  ['Jobchores', /DeadLetters/],
] as const;

export async function runShop(account: Account): Promise<JobClient> {
  const { tables, bucket, targets } = (await readStackResources('Shop', {})).resources;
  const backend = onAws({ tables, bucket, targets });
  const jobs = createJobs(backend);
  await jobs.schedule(digest, { key: 'acme', cron: '* * * * *', input: 'acme' });
  await jobs.schedule(digest, { key: 'gone', cron: '0 0 1 1 *', input: 'gone' });
  await jobs.submit(tenantAction, { key: 'erase', input: { tenant: 'gone', action: 'erase' } });
  await backend.sender.send('queue-webhooks', [
    { id: '1', groupId: parseGroupId('a'), body: '"a"' },
  ]);
  await Promise.all([
    account.invoke('Api', '"of-api"'),
    account.invoke('Caller', '"of-caller"'),
    // These become dead letters.
    backend.sender.send('queue-returns', [
      { id: '1', groupId: parseGroupId('a'), body: '"large"' },
    ]),
    backend.sender.send('job-chore', [
      { id: '1', groupId: parseGroupId('a'), body: 'no job message' },
    ]),
    // The function for schedules waits for the next full minute, and submits that minute's scheduled runs.
    account.runSchedules(),
  ]);

  const fileKey = await vi.waitUntil(async () => {
    const printed = await jobs.get(label, 'of-api');
    return printed?.status === 'succeeded' && printed.file?.key;
  }, patiently);
  await account.invoke('Reader', JSON.stringify(fileKey));

  const listSucceeded = (job: Job) => jobs.list(job, { status: 'succeeded' }).toArray();
  await vi.waitFor(async () => {
    expect(await listSucceeded(label)).toHaveLength(4);
    for (const job of [order, report, chore, digest])
      expect(await listSucceeded(job)).not.toEqual([]);
    expect(await jobs.getSchedule(digest, 'gone')).toBeUndefined();
    for (const id of account.functions.keys()) expect(account.listRequests(id), id).not.toEqual([]);
    for (const [id, last] of lastCalls)
      expect(JSON.stringify(account.listRequests(id)), id).toMatch(last);
  }, patiently);
  return jobs;
}

/** Replaces the names that CloudFormation has chosen by logical ids, as {@link ResolvedStack} has them. */
export function replayDeployedCalls(account: Account): Replay {
  const template = JSON.parse(account.templates['Shop.template.json'] ?? '');
  const stack = new ResolvedStack(account.stacks[0] as Stack, template);
  const types = [
    'DynamoDB::Table',
    'S3::Bucket',
    'SQS::Queue',
    'SNS::Topic',
    'Events::EventBus',
    'IAM::Role',
    'Lambda::Function',
    'Lambda::EventSourceMapping',
  ];
  const ids = new Map<string, string>(
    types
      .flatMap((type) => stack.list(type))
      .map(({ id }) => [String(account.physicalIds.get(id)).replace(/.*[/:]/, ''), id]),
  );
  const names = new RegExp([...ids.keys()].sort((a, b) => b.length - a.length).join('|'), 'g');
  const calls = [...account.functions].flatMap(([id, { principal }]) =>
    account.listRequests(id).map((request): Call => [principal, request]),
  );
  return createReplay(
    stack,
    JSON.parse(JSON.stringify(calls).replace(names, (name) => ids.get(name) ?? name)),
  );
}
