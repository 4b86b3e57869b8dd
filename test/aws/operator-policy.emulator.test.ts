import { expect, it } from 'vitest';
import * as z from 'zod';
import { parseGroupId } from '../../lib/core/ids.ts';
import { defineJob, defineQueue, minutes, permanent, transient } from '../../lib/index.ts';
import { createApi } from '../../lib/tools/console/routes.ts';
import { applyMessageAction } from '../../lib/tools/operations/queues/message-actions.ts';
import { arn } from '../infra/company-stacks.ts';
import { findUnneededGrants } from '../project/aws-rules/grants.ts';
import { type AccessRequest, findRefused, toRoleArn } from '../project/aws-rules/iam.ts';
import { readOperatorPolicies, recordCalls } from '../project/aws-rules/operator.ts';
import { reconcileStoredJob } from './support/job-message-record.ts';
import { createMapping } from './support/mappings.ts';
import { startRunningStack } from './support/running-stack.ts';

const fail = () => Promise.reject(permanent('bad', 'it is bad'));
const payout = defineJob({
  name: 'payout',
  input: z.string(),
  group: { key: () => 'ada', onFailure: 'block' },
  limit: { concurrency: 1 },
  schedules: { nightly: { cron: '0 0 * * *', input: '' } },
  run: fail,
});
const postpone = () => Promise.reject(transient('busy', 'try later', { retryAfter: minutes(5) }));
const mails = defineQueue({
  name: 'mails',
  schema: z.number(),
  handle: ({ body }) => (body === 1 ? fail() : postpone()),
});

/** No call of this test needs these, but a stack's outputs and alarms, a missing object and a race do. */
const unusedActions = [
  'cloudformation:DescribeStacks',
  'cloudwatch:DescribeAlarms',
  'dynamodb:ConditionCheckItem',
  's3:ListBucket',
];

it("allows the calls of the console's pages and actions in the operator's policies, and no others", async () => {
  await using stack = await startRunningStack({ jobs: [payout], queues: [mails] });
  const { source } = stack;
  const api = createApi({ getSource: () => source, canWrite: true });
  const calls = recordCalls(stack.prefix);
  const [looks, acts]: [AccessRequest[], AccessRequest[]] = [[], []];
  async function call(path: string, body?: object) {
    const post = { method: 'POST', headers: { 'content-type': 'application/json' } };
    const response = await calls.run(path.startsWith('/actions') ? acts : looks, () =>
      api.request(path, body && { ...post, body: JSON.stringify(body) }),
    );
    const text = await response.text();
    expect(text).not.toMatch(
      /"error":\{"code"|"kind":"(failed|refused|stale|unchanged)","(reason|message)"/,
    );
    return JSON.parse(text);
  }
  async function act(path: string, action: object) {
    await call(`/previews/${path}`, action);
    return call(`/actions/${path}`, action);
  }

  await source.backend.sender.send('queue-mails', [
    { id: '1', groupId: parseGroupId('A'), body: '1' },
  ]);
  const { id } = await act('job/submit', {
    name: 'payout',
    key: 'a',
    input: JSON.stringify('x'.repeat(20_000)),
  });
  const next = await act('job/submit', { name: 'payout', key: 'b', input: '""' });
  const countAlerts = async () => (await call('/overview')).data.alerts.length;
  // The dead letter and the blocked group. The job's failure itself is expected.
  await expect.poll(countAlerts, { timeout: 100_000 }).toBe(2);
  await source.backend.sender.send('queue-mails', [
    { id: '2', groupId: parseGroupId('B'), body: '2' },
  ]);
  const retry = { kind: 'retry-message', queue: 'mails', group: 'B' } as const;
  const retryNow = () => calls.run(acts, () => applyMessageAction(source, retry));
  await expect.poll(retryNow, { timeout: 30_000 }).toMatchObject({ kind: 'done' });
  await stack.stopWorkers();

  const pages = ['jobs', 'failures', 'groups', 'limits', 'queues', 'schedules', 'events'];
  const details = [
    `job?id=${id}`,
    `job/data?id=${id}`,
    `job/children?id=${id}`,
    'group?name=payout&key=ada',
    'search?text=a',
  ];
  for (const page of [...pages, ...details]) await call(`/${page}`);
  await call('/dead-letters?queue=mails');
  const [{ message }] = (await call('/group?name=mails&key=B')).data.causes;
  const error = await call(`/message-error?queue=mails&id=${message.id}`);
  expect(error.data).toMatchObject({ failure: { message: 'try later' } });

  await act('job/retry', { job: id, seen: { generation: 1, status: 'failed' } });
  await act('job/cancel', { job: next.id, seen: { generation: 0, status: 'waiting' } });
  await reconcileStoredJob(source.backend, next.id, { kind: 'refused', reason: 'too large' });
  for (const path of ['previews', 'actions']) await call(`/${path}/events/resend`, {});
  for (const path of ['previews', 'actions'])
    await call(`/${path}/events/replay`, { name: next.id });
  await call('/previews/dead-letters/redrive', { queue: 'mails' });
  await call('/actions/dead-letters/redrive', { queue: 'mails' });
  await call('/actions/queue/send', { queue: 'mails', group: 'C', body: '3' });
  await createMapping((await source.queues.describe(source.catalog.queues[0]?.address ?? '')).arn);
  await act('queue/pause', { queue: source.catalog.queues[0]?.name });

  // `aws logs tail`, which the queue's page shows, makes this call.
  const logGroup = arn('logs', `log-group:${stack.prefix}-mails:*`);
  looks.push({ action: 'logs:FilterLogEvents', resource: logGroup });

  const { toLook, toAct } = readOperatorPolicies({ prefix: stack.prefix });
  const looker = { principal: toRoleArn('Looker'), statements: toLook, requests: looks };
  const [beyondLooking = []] = await findRefused([{ ...looker, requests: acts }]);
  const trials = [
    looker,
    { principal: toRoleArn('Actor'), statements: toAct, requests: beyondLooking },
  ];
  expect(await findRefused(trials)).toEqual([[], []]);
  const unneeded = await findUnneededGrants([{ trials, resourcePolicies: {} }]);
  expect(unneeded.map((grant) => grant.split(' ')[1]).sort()).toEqual(unusedActions);
});
