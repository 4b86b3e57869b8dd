// Records the requests of a tenant's whole life in memory, and lets iam-simulate judge them against a synthesized stack.

import { Stack } from 'aws-cdk-lib';
import * as v from 'valibot';
import { beforeAll, describe, expect, it } from 'vitest';
import { tenantRowKey } from '../../../lib/core/stored/tenant-keys.ts';
import {
  allowSchedules,
  days,
  defineJob,
  hours,
  minutes,
  permanent,
  seconds,
  tenantAction,
} from '../../../lib/index.ts';
import { assembleParts } from '../../../lib/local/assemble.ts';
import type { WrapBackend } from '../../../lib/local/compute/sandbox.ts';
import { startEnvironment } from '../../../lib/local/start-local.ts';
import { createRole, env } from '../../infra/company-stacks.ts';
import { createApp, createLanekeeper, toTemplate } from '../../infra/stacks.ts';
import { recordRequests } from './port-requests.ts';
import { findRefusedCalls } from './replay.ts';
import { type SimulatedCall, toKind } from './simulated-calls.ts';
import { replaySimulatedCalls } from './simulated-stack.ts';
import { ResolvedStack } from './template.ts';

const input = v.object({ tenant: v.string(), text: v.optional(v.string()) });
const getTenant = ({ tenant }: v.InferOutput<typeof input>) => tenant;
const owned = { input, tenant: getTenant };

/** An input of this size is stored in S3. */
const large = 'x'.repeat(20_000);

const page = defineJob({
  name: 'shop-page',
  input: v.number(),
  limit: { concurrency: 1 },
  async run(job) {
    if (job.input > 0) await job.sleep('pause', days(9));
  },
});
const report = defineJob({
  ...owned,
  name: 'shop-report',
  uses: [page],
  schedules: { yearly: { cron: '3 0 1 1 *', input: { tenant: 'acme' } } },
  async run(job) {
    const pages = job.key === 'unfinished' ? [0, 1, 2] : [0];
    await job.all(
      'pages',
      page,
      pages.map((number) => ({ input: number })),
    );
    return job.complete({ file: await job.writeFile('a.csv', 'a', { contentType: 'text/csv' }) });
  },
});
const booking = defineJob({
  ...owned,
  name: 'shop-booking',
  group: { key: getTenant, onFailure: 'block' },
  run: () => Promise.reject(permanent('refused', 'the ERP has refused the booking')),
});
const search = defineJob({
  ...owned,
  name: 'shop-search',
  debounce: { key: () => 'p7', quiet: seconds(30), maxWait: minutes(5) },
  async run() {},
});
const digest = defineJob({
  ...owned,
  name: 'shop-digest',
  limit: { concurrency: 1 },
  dynamicSchedules: allowSchedules({ overlap: 'queue' }),
  async run() {},
});
const jobs = [page, report, booking, search, digest];

const builtIn = 'job-lanekeeper-tenant';
const tenantRow = tenantRowKey('acme').pk;
const findRefused = (calls: readonly SimulatedCall[]) =>
  findRefusedCalls(replaySimulatedCalls(calls, { runOn: 'lambda', moreJobs: jobs }));

describe('closing, erasing and reopening a tenant', () => {
  let recording: Awaited<ReturnType<typeof recordLife>>;

  beforeAll(async () => {
    recording = await recordLife();
  });

  it('makes every kind of request that tenants have', () => {
    const made = recording.calls.map(
      ({ by, action, resource, keys = [] }) => `${by} ${action} ${resource} ${keys}`,
    );

    expect(recording.statuses).toEqual(['closed', 'erased', 'open']);
    for (const call of [
      'caller dynamodb:GetItem jobs tenant#',
      'caller dynamodb:Query jobs/index/tenant',
      'caller dynamodb:Query jobs group#shop-booking#',
      'schedules dynamodb:GetItem jobs tenant#',
      'schedules dynamodb:Query jobs/index/due schedule#shop-digest#',
      'schedules sqs:SendMessage due-schedules',
      'due-schedules dynamodb:PutItem jobs job#shop-digest-',
      'due-schedules dynamodb:UpdateItem jobs schedule#shop-digest-',
      `${builtIn} dynamodb:UpdateItem jobs schedule#shop-digest-`,
      `${builtIn} dynamodb:Query jobs/index/list @shop-digest#`,
      'job-shop-page dynamodb:GetItem jobs tenant#',
      'relay dynamodb:ConditionCheckItem jobs job#shop-search-',
      'timer dynamodb:ConditionCheckItem jobs job#shop-search-',
      `${builtIn} dynamodb:PutItem jobs ${tenantRow}`,
      `${builtIn} dynamodb:DeleteItem jobs ${tenantRow}`,
      `${builtIn} dynamodb:UpdateItem jobs job#shop-page-`,
      `${builtIn} dynamodb:UpdateItem jobs job#shop-booking-`,
      `${builtIn} dynamodb:Query jobs/index/tenant`,
      `${builtIn} dynamodb:Query jobs/index/list`,
      `${builtIn} dynamodb:PutItem jobs tenant-bookmark#`,
      'cleanup dynamodb:DeleteItem jobs job#shop-search-',
      'cleanup dynamodb:DeleteItem jobs children#shop-report-',
      'cleanup dynamodb:DeleteItem messages',
      'cleanup s3:DeleteObject inputs/shop-report-',
      'cleanup s3:DeleteObject results/shop-report-',
    ])
      expect(made).toContainEqual(expect.stringContaining(call));
  });

  it('is allowed all of them by the roles that CDK synthesizes', async () => {
    const read = { action: 'dynamodb:GetItem', resource: 'jobs', keys: [tenantRow] };

    expect(await findRefused([...recording.calls, { ...read, by: 'postgres' }])).toEqual([]);
  });

  it("is the only way to write a tenant's row, and doesn't let the built-in job delete a job or read its files", async () => {
    const writes = ['job-shop-booking', 'api', 'postgres', 'schedules', 'relay', 'cleanup'].flatMap(
      (by) =>
        ['Put', 'Update', 'Delete'].map((name) => ({
          by,
          action: `dynamodb:${name}Item`,
          resource: 'jobs',
          keys: [tenantRow],
        })),
    );
    const hash = '0'.repeat(32);
    const calls = [
      ...writes,
      {
        by: builtIn,
        action: 'dynamodb:DeleteItem',
        resource: 'jobs',
        keys: [`job#lanekeeper-tenant-${hash}`],
      },
      { by: builtIn, action: 's3:GetObject', resource: `results/shop-report-${hash}/a` },
    ];

    expect(await findRefused(calls)).toHaveLength(calls.length);
  });
});

it("a role that all functions share keeps the permissions for tenants, which the relay's don't include", () => {
  const stack = new Stack(createApp(), 'Shared', { env });
  const role = createRole(stack, 'Role');
  createLanekeeper({ jobs: [booking], consumers: [], functionDefaults: { role } }, stack);
  const resolved = new ResolvedStack(stack, toTemplate(stack).toJSON());

  const policy = JSON.stringify(resolved.listStatements(resolved.resolve(role.roleArn)));

  for (const text of ['/index/tenant', '/index/list', 'tenant-bookmark#', 'job#lanekeeper-tenant-'])
    expect(policy).toContain(text);
});

async function recordLife() {
  const calls = new Map<string, SimulatedCall>();
  const wrapBackend: WrapBackend = (backend, name) =>
    recordRequests(backend, (request) => {
      const call = { ...request, by: name === 'outside' ? 'caller' : name };
      if (!calls.has(toKind(call))) calls.set(toKind(call), call);
    });
  // Without `hasClientFaults`, the calls of `local.jobs` would bypass the wrapper.
  const parts = assembleParts({ jobs }, { wrapBackend, hasClientFaults: true });
  await using local = startEnvironment(parts);
  const statuses: string[] = [];
  async function act(action: 'close' | 'erase' | 'reopen', duration = minutes(10)) {
    await local.jobs.submit(tenantAction, { key: action, input: { tenant: 'acme', action } });
    await local.clock.advance(duration);
    statuses.push((await local.jobs.getTenant('acme')).status);
  }

  await local.jobs.schedule(digest, { key: 'a', cron: '*/5 * * * *', input: { tenant: 'acme' } });
  await local.jobs.listSchedules(digest).toArray();
  for (const key of ['finished', 'unfinished'])
    await local.jobs.submit(report, { key, input: { tenant: 'acme', text: large } });
  for (const tenant of ['acme', 'beta']) {
    for (const number of [1, 2, 3])
      await local.jobs.submit(booking, { key: `${tenant}/${number}`, input: { tenant } });
    await local.jobs.submit(search, { key: tenant, input: { tenant } });
  }
  await local.clock.advance(minutes(10));
  local.faults.outage('stream', minutes(10));
  await local.jobs.submit(search, { key: 'no-relay', input: { tenant: 'gamma' } });
  await local.clock.advance(minutes(15));

  await local.jobs.list(jobs, { tenant: 'acme' }).toArray();
  await local.jobs.cancelGroup(booking, 'beta');
  await act('close');
  await act('erase', hours(30));
  await act('reopen');
  return { calls: [...calls.values()], statuses };
}
