import { Duration, Stack } from 'aws-cdk-lib';
import { Match } from 'aws-cdk-lib/assertions';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob } from '../../../lib/index.ts';
import { listDataAccess } from '../permissions.ts';
import { copyJob, createLanekeeper, defaultStack, toTemplate } from '../stacks.ts';

const { absent, arrayWith, objectLike, stringLikeRegexp: like } = Match;
const hash = '?'.repeat(32);

function withSchedule(cron = '0 2 * * *') {
  const schedules = { nightly: { cron, input: null, overlap: 'queue' } } as const;
  const job = defineJob({
    name: 'report',
    input: v.null(),
    schedules,
    run: async () => {},
  });
  return { monitoring: false, jobs: [job, copyJob] };
}

describe('the timer of a stack', () => {
  it('runs every minute, even if no job waits', () => {
    const { template } = defaultStack();

    template.hasResourceProperties('AWS::Events::Rule', {
      ScheduleExpression: 'rate(1 minute)',
      Targets: [objectLike({ Arn: { 'Fn::GetAtt': [like('TimerFunction'), 'Arn'] } })],
    });
    template.hasResourceProperties('AWS::Lambda::Function', { Timeout: 90, MemorySize: 256 });
  });

  it('gets its wake-ups from a standard queue, without waiting to fill a batch', () => {
    const { template } = defaultStack();

    template.hasResourceProperties('AWS::SQS::Queue', {
      FifoQueue: absent(),
      RedrivePolicy: absent(),
      VisibilityTimeout: 90,
    });
    template.hasResourceProperties('AWS::Lambda::EventSourceMapping', {
      FunctionName: { Ref: like('TimerFunction') },
      EventSourceArn: { 'Fn::GetAtt': [like('WakeUps'), 'Arn'] },
      MaximumBatchingWindowInSeconds: absent(),
    });
  });

  it('is, like the workers, exempt from the loop detection that would stop a busy group', () => {
    const exempt = defaultStack().template.findResources('AWS::Lambda::Function', {
      Properties: { RecursiveLoop: 'Allow' },
    });

    expect(Object.keys(exempt)).toEqual([
      expect.stringContaining('JobcopyFunction'),
      expect.stringContaining('TimerFunction'),
    ]);
  });

  it('refuses a timeout that is too short for the work of a minute', () => {
    const timer = { timeout: Duration.minutes(1) };

    expect(() => createLanekeeper({ functions: { timer } })).toThrow(
      'functions.timer.timeout must be at least 90 s',
    );
  });
});

describe('the function for schedules', () => {
  it('does not exist unless a job has schedules', () => {
    expect(defaultStack().lanekeeper.deployment.schedules).toBeUndefined();
  });

  it('has no queue unless a job allows dynamic schedules', () => {
    const template = toTemplate(Stack.of(createLanekeeper(withSchedule())));

    expect(JSON.stringify(template.toJSON())).not.toMatch(
      /DueSchedules|due-schedules|SchedulesMapping/,
    );
  });

  it('runs every minute, and may submit only the jobs that have schedules', () => {
    const lanekeeper = createLanekeeper(withSchedule());
    const template = toTemplate(Stack.of(lanekeeper));
    const paths = listDataAccess(template).flatMap(({ role, path }) =>
      role === 'Schedules' ? path : [],
    );

    template.hasResourceProperties('AWS::Events::Rule', {
      ScheduleExpression: 'rate(1 minute)',
      Targets: arrayWith([
        objectLike({ Arn: { 'Fn::GetAtt': [like('SchedulesFunction'), 'Arn'] } }),
      ]),
    });
    expect(new Set(paths)).toEqual(
      new Set([
        `TablesJobs/job#report-${hash}`,
        `TablesJobs/tenant#${hash}`,
        'TablesJobs/group#report#*',
        'TablesMessages/schedules',
        `ResultsBucket/inputs/report-${hash}/*`,
        'ResultsBucket',
      ]),
    );
  });

  it('fails the synthesis for a schedule that never fires', () => {
    expect(() => createLanekeeper(withSchedule('0 0 31 4 *'))).toThrow(
      'never fires: no date matches "0 0 31 4 *"',
    );
  });
});
