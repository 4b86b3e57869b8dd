import { Duration, Stack } from 'aws-cdk-lib';
import { Match } from 'aws-cdk-lib/assertions';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob } from '../../lib/index.ts';
import { listDataAccess } from './permissions.ts';
import { basicStack, copyJob, createLanekeeper, entry, toTemplate } from './stacks.ts';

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
  return { monitoring: false, jobs: [job, copyJob].map((each) => ({ job: each, entry })) };
}

describe('the timer of a stack', () => {
  it('runs every minute, even if no job waits', () => {
    const { template } = basicStack();

    template.hasResourceProperties('AWS::Events::Rule', {
      ScheduleExpression: 'rate(1 minute)',
      Targets: [objectLike({ Arn: { 'Fn::GetAtt': [like('TimerFunction'), 'Arn'] } })],
    });
    template.hasResourceProperties('AWS::Lambda::Function', { Timeout: 90, MemorySize: 256 });
  });

  it('gets its wake-ups from a standard queue, without waiting to fill a batch', () => {
    const { template } = basicStack();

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
    const exempt = basicStack().template.findResources('AWS::Lambda::Function', {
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
    expect(basicStack().lanekeeper.schedules).toBeUndefined();
  });

  it('is told which jobs have schedules, and may submit only those', () => {
    const lanekeeper = createLanekeeper({ ...withSchedule(), functions: { schedules: { entry } } });
    const template = toTemplate(Stack.of(lanekeeper));
    const paths = listDataAccess(template).flatMap(({ role, path }) =>
      role === 'Schedules' ? path : [],
    );

    template.hasResourceProperties('AWS::Events::Rule', {
      ScheduleExpression: 'rate(1 minute)',
      Targets: arrayWith([objectLike({ Input: '{"scheduledJobs":["report"]}' })]),
    });
    expect(new Set(paths)).toEqual(
      new Set([
        `TablesJobs/job#report-${hash}`,
        'TablesJobs/group#report#*',
        'TablesMessages/schedule#*',
        `ResultsBucket/inputs/report-${hash}/*`,
        'ResultsBucket',
      ]),
    );
  });

  it.each([
    ['job "report" has schedules, which need a function that knows', withSchedule()],
    ['never fires: no date matches "0 0 31 4 *"', withSchedule('0 0 31 4 *')],
    ['no job has schedules', { functions: { schedules: { entry } } }],
  ])('fails the synthesis with: %s', (message, props) => {
    expect(() => createLanekeeper(props)).toThrow(message);
  });
});
