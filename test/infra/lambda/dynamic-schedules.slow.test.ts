import { Duration, aws_kms as kms, Stack } from 'aws-cdk-lib';
import { Match, type Template } from 'aws-cdk-lib/assertions';
import * as v from 'valibot';
import { beforeAll, describe, expect, it } from 'vitest';
import { allowSchedules, defineJob } from '../../../lib/index.ts';
import { Lanekeeper } from '../../../lib/infra/index.ts';
import { planRoles } from '../../project/aws-rules/planned-roles.ts';
import { createRole, env } from '../company-stacks.ts';
import { listDataAccess, listPermissions } from '../permissions.ts';
import { copyJob, createApp, createLanekeeper, toTemplate } from '../stacks.ts';

const { absent, stringLikeRegexp: like } = Match;
const hash = '?'.repeat(32);

const defineScheduled = (name: string) =>
  defineJob({
    name,
    input: v.null(),
    dynamicSchedules: allowSchedules({ overlap: 'skip' }),
    run: async () => {},
  });
const report = defineScheduled('report');
const signUp = defineJob({ name: 'signup', input: v.null(), uses: [report], run: async () => {} });
const config = { jobs: [report, signUp, copyJob], consumers: [], monitoring: false };

describe('a stack with dynamic schedules', () => {
  let lanekeeper: Lanekeeper;
  let template: Template;

  beforeAll(() => {
    const stack = new Stack(createApp(), 'Shop', { env });
    const encryptionKey = new kms.Key(stack, 'Key');
    const functions = { schedules: { timeout: Duration.minutes(2) } };
    lanekeeper = createLanekeeper({ ...config, encryptionKey, functions }, stack);
    const { jobsTable, bucket } = lanekeeper;
    const queues = { report: lanekeeper.queue('report'), copy: lanekeeper.queue('copy') };
    const imported = Lanekeeper.fromAttributes(stack, 'Imported', { jobsTable, bucket, queues });
    lanekeeper.grantSubmit(createRole(stack, 'OfReport'), ['report']);
    lanekeeper.grantSubmit(createRole(stack, 'OfCopy'), ['copy']);
    imported.grantSubmit(createRole(stack, 'OfOtherApp'), ['report']);
    template = toTemplate(stack);
  });

  it('gives the function for schedules an encrypted standard queue that fits its timeout', () => {
    const queues = template.findResources('AWS::SQS::Queue', {
      Properties: {
        FifoQueue: absent(),
        RedrivePolicy: absent(),
        VisibilityTimeout: 120,
        KmsMasterKeyId: Match.anyValue(),
      },
    });

    expect(Object.keys(queues)).toEqual([expect.stringContaining('DueSchedules')]);
    template.hasResourceProperties('AWS::Lambda::EventSourceMapping', {
      FunctionName: { Ref: like('SchedulesFunction') },
      EventSourceArn: { 'Fn::GetAtt': [like('DueSchedules'), 'Arn'] },
      BatchSize: 1,
      ScalingConfig: { MaximumConcurrency: 50 },
    });
  });

  it('tells the command line about the setting and the mapping', () => {
    const { plan, mappings, dueSchedules } = lanekeeper.deployment;

    expect(plan.catalog.map((job) => job.dynamicSchedules)).toEqual([true, undefined, undefined]);
    expect(mappings).toHaveProperty('due-schedules', dueSchedules?.mapping.eventSourceMappingId);
  });

  it('lets that function use only its own queue, and the rows of the scheduled jobs', () => {
    const paths = listDataAccess(template).flatMap(({ role, path }) =>
      role === 'Schedules' ? path : [],
    );
    const permissions = listPermissions(template)['SchedulesFunctionRole'] ?? [];

    expect(new Set(paths)).toEqual(
      new Set([
        `TablesJobs/job#report-${hash}`,
        `TablesJobs/schedule#report-${hash}`,
        `TablesJobs/tenant#${hash}`,
        'TablesJobs/index/due/schedule#report#?',
        `ResultsBucket/inputs/report-${hash}/*`,
        'ResultsBucket',
      ]),
    );
    expect(permissions.filter((permission) => permission.endsWith('DueSchedules'))).toEqual(
      ['DeleteMessage', 'GetQueueAttributes', 'ReceiveMessage', 'SendMessage'].map(
        (action) => `sqs:${action} on DueSchedules`,
      ),
    );
  });

  it("lets only the job's worker and its callers change and list its schedules", () => {
    const listRoles = (pattern: RegExp) =>
      new Set(
        listDataAccess(template).flatMap(({ role, path }) => (pattern.test(path) ? role : [])),
      );
    const callers = ['Jobreport', 'Jobsignup', 'OfReport', 'OfOtherApp'];

    expect(listRoles(/^TablesJobs\/schedule#/)).toEqual(new Set([...callers, 'Schedules']));
    expect(listRoles(/index\/list\/@/)).toEqual(new Set(callers));
  });
});

it('a role that all functions share may change a schedule in one transaction with any job', () => {
  const stack = new Stack(createApp(), 'Shared', { env });
  createLanekeeper({ ...config, functionDefaults: { role: createRole(stack, 'Role') } }, stack);

  expect(JSON.stringify(toTemplate(stack).toJSON())).toContain(
    JSON.stringify([
      'job#*',
      `group#*#${hash}`,
      `limit#*#${hash}`,
      'children#*#*',
      `schedule#*-${hash}`,
    ]),
  );
});

it('refuses more scheduled jobs than fit into the policy of the function that submits them', () => {
  const jobs = Array.from({ length: 60 }, (_, index) => defineScheduled(`report-${index}`));

  expect(() => planRoles({ jobs: jobs.slice(0, 50) })).not.toThrow();
  expect(() => planRoles({ jobs })).toThrow('60 jobs have "schedules" or "dynamicSchedules"');
});
