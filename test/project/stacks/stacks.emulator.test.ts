// These stacks are created through MiniStack's CloudFormation. That shows nothing about updates, deletion or AWS's quotas.

import { join } from 'node:path';
import { AwsSolutionsChecks } from 'cdk-nag';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import { type JobId, parseGroupId } from '../../../lib/core/ids.ts';
import { readText } from '../../../lib/core/ports/bucket.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { type Backend, createJobs, days, type Job, minutes } from '../../../lib/index.ts';
import { readJobRow } from '../../../lib/jobs/row/job-row.ts';
import { readStackResources } from '../../../lib/tools/operations/aws/stack-outputs.ts';
import { lintTemplates } from '../../infra/cfn-lint.ts';
import {
  arn,
  createCallersStack,
  createExistingStack,
  createMonorepoStack,
  createOwnerStack,
  parameterContextKey,
  parameterName,
} from '../../infra/company-stacks.ts';
import { createManyJobsStack } from '../../infra/many-jobs.ts';
import { listAccessRules, toFunctionId } from './access-rules.ts';
import { Account, patiently, readParameter } from './account.ts';
import { createExistingResources, createKey, describeRole } from './existing-resources.ts';
import { archive, copy, longText, numberedJobs } from './functions/jobs.ts';

type TextJob = Job<string, string>;

interface Scenario {
  readonly title: string;
  readonly functionCount: number;
  /** Deploys the stacks and submits work. Returns the jobs that must succeed. */
  start(account: Account): Promise<readonly TextJob[]>;
}

const request = { key: 'a', input: longText };

const scenarios: readonly Scenario[] = [
  {
    title: 'existing resources',
    functionCount: 8,
    async start(account) {
      const streamArn = await createExistingResources(account);
      await account.deploy(
        createExistingStack(account.createApp(), streamArn, await createKey(account)).stack,
      );
      await submit(account, copy);
      await processOrder(account);
      return [copy, archive];
    },
  },
  {
    title: '60 jobs and 20 consumers',
    functionCount: 84,
    async start(account) {
      const { stack, lanekeeper } = createManyJobsStack(account.createApp());
      await account.deploy(stack);
      // Each function takes a process, so one job of each nested stack runs.
      const jobs = new Map(numberedJobs.map((job) => [lanekeeper.function(job.name).stack, job]));
      expect(jobs.size).toBe(8);
      for (const job of jobs.values()) await submit(account, job);
      return [...jobs.values()];
    },
  },
  {
    title: 'callers in another app',
    functionCount: 7,
    async start(account) {
      await account.create('Company', { Legacy: describeRole('legacy') });
      await account.deploy(createOwnerStack(account.createApp(), await createKey(account)));
      const context = { [parameterContextKey]: await readParameter(parameterName) };
      await account.deploy(createCallersStack(account.createApp(context)).stack);
      await account.invoke('Api', JSON.stringify(request));
      return [copy, archive];
    },
  },
  {
    title: 'a package of a monorepo',
    functionCount: 6,
    async start(account) {
      await account.deploy(createMonorepoStack(account.createApp(), join(account.folder, 'shop')));
      await submit(account, copy);
      return [copy, archive];
    },
  },
];

describe.each(scenarios)('the deployed stack with $title', { timeout: 300_000 }, (scenario) => {
  let account: Account;
  let backend: Backend;
  let jobs: readonly TextJob[];

  beforeAll(async () => {
    account = new Account();
    await account.open();
    jobs = await scenario.start(account);
    backend = onAws(await readNames(account));
  }, 600_000);
  afterAll(() => account.close());

  it('runs its jobs', async () => {
    for (const job of jobs) {
      const view = await vi.waitFor(async () => {
        const current = await createJobs(backend).get(job, request.key);
        if (current?.status === 'waiting') await account.invoke('Timer');
        if (current?.status !== 'succeeded')
          throw new Error(`${job.name}: ${JSON.stringify(current)}`);
        return current;
      }, patiently);

      expect(await readText(backend.bucket, view.file?.key ?? '')).toBe(longText.toUpperCase());
    }
  });

  it('delivers the event of each job to each consumer', async () => {
    const consumers = [...account.functions.keys()].filter((id) => id.startsWith('Consumeraudit'));

    expect(consumers).not.toEqual([]);
    await expect
      .poll(() => countRows(backend, 'inbox#audit'), patiently)
      .toBe(consumers.length * jobs.length);
  });

  it('runs its scheduled functions', async () => {
    const expiredId = createJobId(jobs[0]?.name ?? '', request.key);

    // The cleanup deletes a job's orphans in one run, and its result and its row in the next.
    for (let run = 1; run <= 2; run++) {
      await markAsExpired(backend, expiredId);
      await account.runSchedules();
    }

    expect(await readJobRow(backend.store, expiredId)).toBeUndefined();
  });

  it('allows each call that its functions have made', async () => {
    const idle = numberedJobs
      .filter((job) => !jobs.includes(job))
      .map(({ name }) => toFunctionId('Job', name));

    for (const id of account.functions.keys())
      if (!idle.includes(id))
        await expect
          .poll(() => account.listRequests(id), { ...patiently, message: id })
          .not.toEqual([]);

    expect(await account.findRefusedCalls()).toEqual([]);
  });

  it('refuses each function the rows, objects and queues of the others', async () => {
    const ids = [...account.functions.keys()];
    const rules = listAccessRules(await readNames(account), account).flatMap(
      ([requests, allowed]) =>
        requests.map((tried) => ({ tried, allowed: ids.filter((id) => allowed.includes(id)) })),
    );

    const actual = await account.listAllowed(rules.map(({ tried }) => tried));

    expect(ids).toHaveLength(scenario.functionCount);
    for (const [index, { tried, allowed }] of rules.entries())
      expect.soft(actual[index], JSON.stringify(tried)).toEqual(allowed);
  });

  it('has no finding of cdk-nag or cfn-lint', async () => {
    for (const stack of account.stacks)
      expect(new AwsSolutionsChecks().validateScope(stack).violations).toEqual([]);
    const findings = await lintTemplates(removeTwins(account.templates));
    // CDK makes every function depend on its role, which cfn-lint calls redundant.
    expect(findings.filter((line) => !/ W3005 .*Role\w+' dependency already/.test(line))).toEqual(
      [],
    );
  });
});

/** Nested stacks with the same types of resources differ only in the numbers of their jobs, so one stands for all. */
function removeTwins(templates: Account['templates']): Account['templates'] {
  const byKind = Object.entries(templates).map(([name, text]) => {
    const types = new Set(text.match(/(?<="Type": ?")\w+::[\w:]+/g)?.sort());
    return [name.includes('.nested.') ? [...types].join() : name, [name, text]] as const;
  });
  return Object.fromEntries(new Map(byKind).values());
}

async function readNames({ stacks }: Account) {
  const { resources } = await readStackResources(stacks[0]?.stackName ?? '', {});
  return { tables: resources.tables, bucket: resources.bucket, targets: resources.targets };
}

/** Without targets there is no early send, so the relay must find the job's queue. */
async function submit(account: Account, job: TextJob): Promise<void> {
  const client = createJobs(onAws({ ...(await readNames(account)), targets: {} }));
  await client.submit(job, { ...request, startAt: new Date(Date.now() + 1_000) });
}

async function processOrder(account: Account): Promise<void> {
  const targets = { orders: arn('sqs', 'orders.fifo') };
  const backend = onAws({ ...(await readNames(account)), targets });
  await backend.sender.send('orders', [{ id: '1', groupId: parseGroupId('a'), body: 'an order' }]);
  const isShipped = () => account.readLog().some((line) => line.includes('shipped an order'));
  await vi.waitUntil(isShipped, patiently);
}

/** Gives the cleanup a job to delete, as if it had swept the job yesterday and the job's retention had ended. */
async function markAsExpired({ store, clock }: Backend, id: JobId): Promise<void> {
  const past = clock.now() - minutes(1);
  const sweptAt = past - days(1);
  const set = { expiredAt: past, erasedAt: past, sweptAt, dueKey: 'clean#0', dueAt: past };
  const when = [{ guard: 'job-exists', kind: 'present' }] as const;
  await store.commit([{ table: 'jobs', key: jobRowKey(id), when, kind: 'update', set }]);
}

async function countRows({ store }: Backend, prefix: string): Promise<number> {
  let count = 0;
  for await (const { pk } of store.scan('messages')) if (String(pk).startsWith(prefix)) count++;
  return count;
}
