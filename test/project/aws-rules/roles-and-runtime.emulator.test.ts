// An emulator enforces no permissions, and starts functions in its own way. So iam-simulate replays recorded calls against
// our roles, and AWS's runtime interface client runs our bundles. Neither knows service control policies or timeouts.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { createScheduleRowId, dynamicRowKey } from '../../../lib/core/stored/schedule-keys.ts';
import type { JobClient } from '../../../lib/index.ts';
import { arn } from '../../infra/company-stacks.ts';
import { runCli } from '../../support/cli.ts';
import { Account } from '../stacks/account.ts';
import { deployShop, replayDeployedCalls, runShop } from './deployed-shop.ts';
import { erasures } from './erasures.ts';
import { findUnneededGrants } from './grants.ts';
import { type AccessRequest, findRefused, removeDuplicates, toRoleArn } from './iam.ts';
import { keptGrants, racingGrants } from './kept-grants.ts';
import { readOperatorPolicies, recordCalls } from './operator.ts';
import { serveOutbox } from './outbox.ts';
import { findRefusedCalls, type Replay } from './replay.ts';
import { Runtime } from './runtime.ts';
import { digest } from './shop/definitions.ts';
import { recordSimulatedCalls, type SimulatedCall } from './simulated-calls.ts';
import { replaySimulatedCalls } from './simulated-stack.ts';

/** Together these need each grant that the simulation needs. Choose them anew when its workloads move to other seeds. */
const seeds = [
  1, 3, 7, 9, 10, 20, 21, 25, 31, 33, 35, 38, 49, 59, 70, 71, 72, 73, 80, 84, 85, 91, 93, 95, 99,
  300, 334, 338, 354, 360, 372, 396, 398, 400, 410, 412, 422, 434, 438, 470, 480, 484, 492, 496,
];

const account = new Account();
const runtime = new Runtime();
let outbox: Awaited<ReturnType<typeof serveOutbox>>;
let replays: Record<'shop' | 'functions' | 'containers' | 'erasures', Replay>;
let shopJobs: JobClient;
let erasureCalls: readonly SimulatedCall[];

beforeAll(async () => {
  const calls = await recordSimulatedCalls([...seeds, erasures]);
  erasureCalls = await recordSimulatedCalls([erasures]);
  const simulated = {
    erasures: replaySimulatedCalls(erasureCalls, { runOn: 'lambda' }),
    functions: replaySimulatedCalls(calls, { runOn: 'lambda' }),
    containers: replaySimulatedCalls(calls, { runOn: 'container' }),
  };
  await Promise.all([account.open(), runtime.open()]);
  outbox = await serveOutbox();
  await deployShop(account, runtime, outbox.url);
  shopJobs = await runShop(account);
  replays = { ...simulated, shop: replayDeployedCalls(account) };
}, 900_000);
afterAll(async () => {
  runtime.close();
  await Promise.all([account.close(), outbox?.stop()]);
});

describe("the bundles in AWS's runtime client", () => {
  it('answer every invocation, also after their process was frozen', () => {
    expect(runtime.results.filter(({ kind }) => kind === 'error')).toEqual([]);
    expect(new Set(runtime.results.map(({ functionArn }) => functionArn)).size).toBe(
      account.functions.size,
    );
    for (const name of ['Relay', 'Joblabel', 'Settings'])
      expect(runtime.results).toContainEqual(
        expect.objectContaining({ functionArn: expect.stringContaining(name), wasFrozen: true }),
      );
  });

  it('log only JSON, with metrics at the top level, where CloudWatch looks for them', () => {
    const metrics = runtime.lines.filter((line) => line.includes('_aws'));

    expect(runtime.lines.filter((line) => !/^\{.*\}$/.test(line))).toEqual([]);
    expect(metrics).not.toEqual([]);
    for (const line of metrics) expect(JSON.parse(line)).toHaveProperty('_aws.CloudWatchMetrics');
  });
});

it("a deployed stack runs a tenant's dynamic schedule, and keeps the schedules that its code has written", async () => {
  const runs = await shopJobs.list(digest, { tenant: 'acme' }).toArray();
  const schedules = await shopJobs.listSchedules(digest).toArray();

  expect(runs).toMatchObject([{ key: expect.stringMatching(/^@acme\//), status: 'succeeded' }]);
  expect(schedules.map(({ key }) => key).toSorted()).toEqual(['of-commit', 'of-write']);
  expect(account.listRequests('Schedules')).toContainEqual({
    action: 'sqs:SendMessage',
    resource: expect.stringContaining('DueSchedules'),
  });
});

describe('iam-simulate', { timeout: 300_000 }, () => {
  it.each([
    ['the fault simulation, with functions', 'functions'],
    ['the fault simulation, with containers', 'containers'],
    ['a deployed stack, with its callers', 'shop'],
  ] as const)('allows every call of %s', async (_, name) => {
    expect(await findRefusedCalls(replays[name])).toEqual([]);
  });

  it('allows a consumer, a job and a caller to read a large input, and to erase a job and its child', async () => {
    const made = erasureCalls.map(
      ({ by, action, resource, keys }) => `${by} ${action} ${keys ?? resource}`,
    );
    for (const by of ['archiver', 'job-task', 'caller'])
      for (const call of [
        's3:GetObject inputs/ordered',
        'dynamodb:PutItem job#child',
        'dynamodb:PutItem job#ordered',
      ])
        expect(made).toContainEqual(expect.stringContaining(`${by} ${call}`));
    expect(await findRefusedCalls(replays.erasures)).toEqual([]);
  });

  it('refuses a call if any one grant is missing, except for those that are kept for a reason', async () => {
    const unneeded = await findUnneededGrants([
      replays.shop,
      replays.functions,
      replays.containers,
    ]);

    // Even an app without tenants may read their rows. tenants.slow.test.ts makes the calls that need such grants.
    const isCertain = (grant: string) => !racingGrants.includes(grant) && !grant.includes('tenant');
    expect(unneeded.filter(isCertain)).toEqual(
      Object.values(keptGrants).flat().filter(isCertain).sort(),
    );
  });

  it('refuses what no uses and no grant lists', async () => {
    const tables = JSON.parse(
      account.functions.get('Joborder')?.variables['LANEKEEPER_TABLES'] ?? '',
    );
    const on = (action: string, table: string, key = 'a', index = '') => ({
      action: `dynamodb:${action}`,
      resource: arn('dynamodb', `table/${tables[table]}${index}`),
      keys: [key],
    });
    const row = (job: string) => jobRowKey(createJobId(job, 'a')).pk;
    const schedule = (job: string) => dynamicRowKey(createScheduleRowId(job, 'a')).pk;
    const rules = [
      [on('GetItem', 'prices'), 'Joborder Reader'],
      [on('GetItem', 'stock'), 'Joborder Queuewebhooks'],
      [on('BatchWriteItem', 'prices'), ''],
      [on('PutItem', 'prices'), ''],
      [on('UpdateItem', 'prices'), ''],
      [on('DeleteItem', 'prices'), ''],
      [on('PutItem', 'stock'), 'Joborder Queuewebhooks'],
      [
        on('PutItem', 'jobs', row('order')),
        'Caller Joblanekeepertenant Joborder Queuewebhooks Relay Relaypostgres Timer',
      ],
      [
        on('PutItem', 'jobs', row('report')),
        'Caller Joblanekeepertenant Jobreport Relay Relaypostgres Schedules Timer',
      ],
      [
        on('Query', 'jobs', 'order#0', '/index/list'),
        'Caller Joblanekeepertenant Joborder Queuewebhooks',
      ],
      [
        on('UpdateItem', 'jobs', schedule('digest')),
        'Api Caller Jobchores Joblanekeepertenant Joborder Queuewebhooks Schedules',
      ],
      [on('UpdateItem', 'jobs', schedule('order')), 'Caller Joblanekeepertenant'],
      [on('DeleteItem', 'jobs', schedule('digest')), ''],
    ] as const;

    const allowed = await account.listAllowed(rules.map(([request]) => request));

    expect(allowed.map((ids) => ids.toSorted().join(' '))).toEqual(rules.map(([, ids]) => ids));
  });

  it("allows a reader of files only to get the current objects of its job's results", async () => {
    const bucket = account.functions.get('Reader')?.variables['LANEKEEPER_BUCKET'];
    const on = (action: string, folder: string, job: string) => ({
      action: `s3:${action}`,
      resource: `arn:aws:s3:::${bucket}/${folder}/${createJobId(job, 'a')}/a`,
    });
    const requests = [
      on('GetObject', 'results', 'label'),
      on('GetObject', 'results', 'label-all'),
      on('GetObject', 'inputs', 'label'),
      on('GetObjectVersion', 'results', 'label'),
      on('PutObject', 'results', 'label'),
      on('PutObject', 'inputs', 'label'),
      on('DeleteObject', 'results', 'label'),
    ];

    const allowed = await account.listAllowed(requests);

    expect(requests.filter((_, i) => allowed[i]?.includes('Reader'))).toEqual([requests[0]]);
  });

  it("allows the command line what the operator's policies promise", async () => {
    const calls = recordCalls('Shop');
    async function record(...commands: readonly string[]): Promise<AccessRequest[]> {
      const requests: AccessRequest[] = [];
      for (const command of commands) {
        const args = [...command.split(' '), '--stack', 'Shop', '--endpoint', account.endpoint];
        const { code, stdout, stderr } = await calls.run(requests, () => runCli(args));
        expect.soft(code, `${command}: ${stdout}${stderr}`).toBe(0);
      }
      return removeDuplicates(requests);
    }
    const config = '--config test/project/aws-rules/shop/lanekeeper.config.ts';
    const { toLook, toAct, toCheck } = readOperatorPolicies({ stack: 'Shop' });
    const principal = toRoleArn('Operator');
    const looks = await record(
      'status label',
      'jobs list label',
      'jobs show label of-api',
      'groups show returns b',
      'dead-letters list chores',
      'outbox list',
    );
    const checks = await record('doctor');
    const acts = await record(
      `jobs submit label of-cli --input {"order":"b","text":"${'x'.repeat(20_000)}"} ${config}`,
      'jobs cancel label of-cli --force --yes',
      'queues send returns "b" --group b',
      'dead-letters purge chores --all --yes',
      'queues pause returns',
    );
    const rare = await record(
      `reindex --yes ${config}`,
      'outbox replay chore of-api --yes',
      'jobs erase label of-api --reason asked --yes',
    );

    const refused = await findRefused([
      { principal, statements: toLook, requests: looks },
      { principal, statements: [...toLook, ...toCheck], requests: checks },
      { principal, statements: [...toLook, ...toAct], requests: acts },
      { principal, statements: [...toLook, ...toAct], requests: rare },
    ]);

    expect(refused.map((list) => [...new Set(list.map(({ action }) => action))].sort())).toEqual([
      [],
      [],
      [],
      // The page lists these under "What needs more".
      ['dynamodb:Scan', 's3:DeleteObject'],
    ]);
  });
});
