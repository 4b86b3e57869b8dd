// The emulator enforces no permissions. So this records what each function requests, and evaluates its role.

import { Duration, aws_lambda as lambda, aws_lambda_nodejs as nodejs, Stack } from 'aws-cdk-lib';
import * as v from 'valibot';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { readStackResources } from '../../lib/aws/stack-outputs.ts';
import { parseGroupId } from '../../lib/core/ids.ts';
import { createJobs, defineQueue, type Job } from '../../lib/index.ts';
import { Lanekeeper } from '../../lib/infra/index.ts';
import { createJobId, jobRowKey } from '../../lib/jobs/job-row.ts';
import { arn, createRole, env, fromSources, getEntry } from '../infra/company-stacks.ts';
import { toProject } from '../infra/stacks.ts';
import { Account, patiently } from './account.ts';
import { toAccessRequests } from './sdk-calls.ts';
import { label, order, report } from './shop/definitions.ts';

function createShopStack(account: Account): Stack {
  const stack = new Stack(account.createApp(), 'Shop', { env });
  const lanekeeper = new Lanekeeper(stack, 'Lanekeeper', {
    config: 'test/stacks/shop/lanekeeper.config.ts',
    functionDefaults: { bundling: fromSources },
    monitoring: false,
  });
  const api = new nodejs.NodejsFunction(stack, 'Api', {
    role: createRole(stack, 'ApiRole'),
    runtime: lambda.Runtime.NODEJS_24_X,
    entry: 'test/stacks/shop/api.ts',
    timeout: Duration.minutes(4),
  });
  lanekeeper.grantSubmit(api, ['label']);
  return stack;
}

describe('a deployed config whose definitions use tables and each other', {
  timeout: 300_000,
}, () => {
  const account = new Account();

  beforeAll(async () => {
    await account.open();
    await account.deploy(createShopStack(account));
    const { tables, bucket, targets } = (await readStackResources('Shop', {})).resources;
    const backend = onAws({ tables, bucket, targets });
    await backend.sender.send('queue-webhooks', [
      { id: '1', groupId: parseGroupId('a'), body: '"a"' },
    ]);
    // The function for schedules waits for the next full minute, and submits its tick.
    await Promise.all([
      account.invoke('Api'),
      account.invoke('Schedules'),
      account.invoke('Doctor'),
    ]);

    const listSucceeded = (job: Job) =>
      createJobs(backend).list(job, { status: 'succeeded' }).toArray();
    await vi.waitFor(async () => {
      expect(await listSucceeded(label)).toHaveLength(3);
      expect(await listSucceeded(order)).toHaveLength(1);
      expect(await listSucceeded(report)).not.toEqual([]);
    }, patiently);
  }, 600_000);
  afterAll(() => account.close());

  const listRequests = (id: string) => account.listCalls(id).flatMap(toAccessRequests);

  it.each([
    [
      'Joborder',
      ['dynamodb:Scan', 'dynamodb:ConditionCheckItem', 'dynamodb:DeleteItem', 's3:PutObject'],
    ],
    ['Queuewebhooks', ['dynamodb:Query', 'dynamodb:UpdateItem', 's3:PutObject']],
    ['Api', ['dynamodb:Query', 'dynamodb:UpdateItem', 's3:GetObject']],
    ['Schedules', ['dynamodb:PutItem', 's3:PutObject']],
    ['Joblabel', ['s3:PutObject']],
    ['Jobreport', ['s3:GetObject']],
    ['Relay', ['sns:Publish']],
    ['Doctor', ['lambda:GetEventSourceMapping']],
  ])('allows each request that %s has made, including %j', (id, actions) => {
    const requests = listRequests(id);

    expect(requests.map(({ action }) => action)).toEqual(expect.arrayContaining(actions));
    expect(requests.filter((request) => !account.functions.get(id)?.isAllowed(request))).toEqual(
      [],
    );
  });

  it('refuses what no uses and no grantSubmit lists', () => {
    const { variables = {} } = account.functions.get('Joborder') ?? {};
    const tables = JSON.parse(variables['LANEKEEPER_TABLES'] ?? '');
    const listAllowed = (action: string, table: string, key = 'a', index = '') => {
      const resource = arn('dynamodb', `table/${tables[table]}${index}`);
      const request = { action: `dynamodb:${action}`, resource, keys: [key] };
      return [...account.functions]
        .flatMap(([id, { isAllowed }]) => (isAllowed(request) ? id : []))
        .sort();
    };
    const row = (job: string) => jobRowKey(createJobId(job, 'a')).pk;

    expect(listAllowed('GetItem', 'prices')).toEqual(['Joborder']);
    for (const action of ['PutItem', 'UpdateItem', 'DeleteItem'])
      expect(listAllowed(action, 'prices')).toEqual([]);
    expect(listAllowed('PutItem', 'stock')).toEqual(['Joborder', 'Queuewebhooks']);
    expect(listAllowed('PutItem', 'jobs', row('order'))).toEqual([
      'Joborder',
      'Queuewebhooks',
      'Relay',
      'Timer',
    ]);
    expect(listAllowed('PutItem', 'jobs', row('report'))).toEqual([
      'Jobreport',
      'Relay',
      'Schedules',
      'Timer',
    ]);
    expect(listAllowed('Query', 'jobs', 'order#0', '/index/list')).toEqual([
      'Joborder',
      'Queuewebhooks',
    ]);
  });
});

it('has a doctor that finds no error, and needs no further permission, in a config without jobs', {
  timeout: 300_000,
}, async ({ onTestFinished }) => {
  const account = new Account();
  await account.open();
  onTestFinished(() => account.close());
  const uploads = defineQueue({
    name: 'uploads',
    fifo: false,
    schema: v.string(),
    handle: async () => {},
  });
  const stack = new Stack(account.createApp(), 'Uploads', { env });
  new Lanekeeper(
    stack,
    'Lanekeeper',
    {},
    toProject({ queues: [uploads] }, () => getEntry('orders')),
  );
  await account.deploy(stack);

  await account.runSchedules();

  const requests = account.listCalls('Doctor').flatMap(toAccessRequests);
  expect(account.readLog()).toContainEqual(expect.stringContaining('"doctor-ran","errors":0'));
  expect(
    requests.filter((request) => !account.functions.get('Doctor')?.isAllowed(request)),
  ).toEqual([]);
});
