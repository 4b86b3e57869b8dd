// Runs a burst or a dynamic schedule of the job `index` on the deployed stack, and checks the requests against its roles.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Lambda } from '@aws-sdk/client-lambda';
import { Stack } from 'aws-cdk-lib';
import { expect, onTestFinished } from 'vitest';
import { emulatorAccount } from '../../../lib/core/resources/environment.ts';
import { type Backend, createJobs } from '../../../lib/index.ts';
import { env } from '../../infra/company-stacks.ts';
import { type AccessRequest, removeDuplicates, toRoleArn } from '../aws-rules/iam.ts';
import { recordCalls } from '../aws-rules/operator.ts';
import type { Call, Replay } from '../aws-rules/replay.ts';
import { ResolvedStack } from '../aws-rules/template.ts';
import { toAccessRequests } from '../stacks/sdk-calls.ts';
import { indexJob } from './index-job.ts';
import type { RecordedRequest } from './record-requests.ts';
import { callsFile, listResources, stackName } from './stack.ts';

const patiently = { timeout: 120_000, interval: 500 };

/**
 * Submits the versions one after the other, and returns the jobs once all have ended. The job's queue is paused until
 * only one job is left, because on a slow machine the quiet time could otherwise end in the middle of the burst.
 */
export async function runBurst(backend: Backend, versions: readonly number[]) {
  const jobs = createJobs(backend);
  startRecording();
  const ofSubmitter: AccessRequest[] = [];
  await recordCalls(stackName).run(ofSubmitter, async () => {
    for (const version of versions)
      await jobs.submit(indexJob, { key: `p7:${version}`, input: { id: 'p7', version } });
  });

  const readJobs = () =>
    Promise.all([...new Set(versions)].map((version) => jobs.get(indexJob, `p7:${version}`)));
  const countUnfinished = async () => (await readJobs()).filter((view) => !view?.ended).length;
  await expect.poll(countUnfinished, patiently).toBe(1);
  await resumeQueue();
  await expect.poll(countUnfinished, patiently).toBe(0);
  // The worker still has requests to make after the job has ended, such as releasing the group lock.
  const listRows = () => Array.fromAsync(backend.store.scan('jobs'), ({ sk }) => String(sk));
  await expect.poll(listRows, patiently).not.toContainEqual(expect.stringMatching(/^slot#/));
  return { views: await readJobs(), ofSubmitter };
}

/** Saves a schedule for every minute, and removes it once a run has succeeded. `runBurst` must have resumed the queue. */
export async function runSchedule(backend: Backend, tenant: string) {
  const jobs = createJobs(backend);
  startRecording();
  const ofSubmitter: AccessRequest[] = [];
  const listRuns = () => jobs.list(indexJob, { tenant, status: 'succeeded' }).toArray();
  const listSchedules = () => jobs.listSchedules(indexJob, { tenant }).toArray();
  const input = { id: tenant, version: 1 };
  await recordCalls(stackName).run(ofSubmitter, async () => {
    await jobs.schedule(indexJob, { key: tenant, cron: '* * * * *', input });
    await expect.poll(listSchedules, patiently).toMatchObject([{ key: tenant }]);
    // If an invocation fails on a busy machine, its message stays hidden for minutes, and later runs are skipped.
    await expect
      .poll(() => jobs.list(indexJob, { tenant }).toArray(), { timeout: 600_000, interval: 2_000 })
      .toContainEqual(expect.objectContaining({ status: 'succeeded' }));
    await expect.poll(listRuns, patiently).not.toEqual([]);
    await jobs.unschedule(indexJob, tenant);
  });
  return { runs: await listRuns(), ofSubmitter };
}

function startRecording(): void {
  writeFileSync(callsFile, '');
  onTestFinished(() => rmSync(callsFile));
}

async function resumeQueue(): Promise<void> {
  const mappings = [...(await listResources('AWS::Lambda::EventSourceMapping'))];
  const UUID = mappings.find(([id]) => id.includes('Jobindex'))?.[1];
  await new Lambda({}).updateEventSourceMapping({ UUID, Enabled: true });
}

/** Pairs each request since the recording began with its role in the deployed template. */
export async function replayBurst(ofSubmitter: readonly AccessRequest[]): Promise<Replay> {
  const template = JSON.parse(readFileSync(`cdk.out/deployed/${stackName}.template.json`, 'utf8'));
  const stack = new ResolvedStack(new Stack(), template);
  const toLogicalIds = await createRenamer();
  const roles = new Map(stack.list('Lambda::Function').map(({ id, Role }) => [id, Role]));
  const submitter = stack.list('IAM::Role').find(({ id }) => id.startsWith('Submitter'));
  // A function may still be writing the last line.
  const lines = readFileSync(callsFile, 'utf8').split('\n').slice(0, -1);
  const calls = [
    ...toLogicalIds(ofSubmitter).map((request): Call => [toRoleArn(submitter?.id), request]),
    ...lines.flatMap((line) => {
      const recorded = toLogicalIds<RecordedRequest>(JSON.parse(line));
      return parseRequest(recorded).map(
        (request): Call => [roles.get(recorded.functionName), request],
      );
    }),
  ];
  const trials = [...Map.groupBy(calls, ([principal]) => principal)].map(([principal, own]) => ({
    principal,
    statements: stack.listStatements(principal),
    requests: removeDuplicates(own.map(([, request]) => request)),
  }));
  return { trials, resourcePolicies: stack.listResourcePolicies() };
}

/** Returns a function that replaces the names that CloudFormation has chosen, as {@link ResolvedStack} has them. */
async function createRenamer(): Promise<<Value>(value: Value) => Value> {
  const ids = new Map<string, string>();
  for (const type of ['DynamoDB::Table', 'SQS::Queue', 'SNS::Topic', 'Lambda::Function'])
    for (const [id, name] of await listResources(`AWS::${type}`))
      ids.set(name.replace(/.*[/:]/, ''), id);
  const names = new RegExp([...ids.keys()].sort((a, b) => b.length - a.length).join('|'), 'g');
  return (value) =>
    JSON.parse(JSON.stringify(value).replace(names, (name) => ids.get(name) ?? name));
}

/** DynamoDB and SQS get JSON, and SNS gets a form. @throws Error for any other request, so that none goes unchecked */
function parseRequest({ functionName, target, body }: RecordedRequest): readonly AccessRequest[] {
  const [, service, operation] = /(DynamoDB|SQS)\w*\.(\w+)/.exec(target ?? '') ?? [];
  if (service && operation)
    return toAccessRequests({ functionName, service, operation, input: JSON.parse(body) });
  const { Action, TopicArn } = Object.fromEntries(new URLSearchParams(body));
  if (Action === undefined || TopicArn === undefined)
    throw new Error(`teach burst.ts this request of ${functionName}: ${target} ${body}`);
  const input = {
    TopicArn: TopicArn.replace(`us-east-1:${emulatorAccount}`, `${env.region}:${env.account}`),
  };
  return toAccessRequests({ functionName, service: 'SNS', operation: Action, input });
}
