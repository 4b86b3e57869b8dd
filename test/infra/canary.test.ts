import { Duration } from 'aws-cdk-lib';
import { Match, type Template } from 'aws-cdk-lib/assertions';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob } from '../../lib/index.ts';
import { listPermissions } from './permissions.ts';
import { basicStack, createLanekeeper, defaultStack, unmonitoredStack } from './stacks.ts';

const { anyValue, objectLike, stringLikeRegexp: like } = Match;

describe('the canary construct', () => {
  it.each([
    ['is created by default', defaultStack, true],
    ['is left out without monitoring', unmonitoredStack, false],
    ['can be turned off', basicStack, false],
  ])('%s', (_, getStack, exists) => {
    const { lanekeeper, template } = getStack();

    expect(lanekeeper.deployment.canary !== undefined).toBe(exists);
    expect(/canary/i.test(JSON.stringify(template.toJSON()))).toBe(exists);
  });

  it('can be turned on without monitoring', () => {
    expect(createLanekeeper({ monitoring: false, canary: {} }).deployment.canary).toBeDefined();
  });

  it('invokes its function every 5 minutes', () => {
    defaultStack().template.hasResourceProperties('AWS::Events::Rule', {
      ScheduleExpression: 'rate(5 minutes)',
      Targets: Match.arrayWith([
        objectLike({ Arn: { 'Fn::GetAtt': [like('CanaryWorkerFunction'), 'Arn'] } }),
      ]),
    });
  });

  it('has its own queue and topic, so that consumers never receive its events', () => {
    const template = defaultStack().template;

    template.resourceCountIs('AWS::SNS::Topic', 2);
    template.hasResourceProperties('AWS::SNS::Subscription', {
      TopicArn: { Ref: like('CanaryEvents') },
      Endpoint: { 'Fn::GetAtt': [like('CanaryWorkerMessagesQueue'), 'Arn'] },
      RawMessageDelivery: true,
    });
    for (const name of ['Relay', 'Timer', 'Doctor'])
      expect(listTargetNames(template, name)).toEqual([
        'canary',
        'commands-copy',
        'commands-lanekeeper-canary',
        'events',
        'wake-ups',
      ]);
  });

  it('shows its latency on the dashboard', () => {
    const dashboards = JSON.stringify(
      defaultStack().template.findResources('AWS::CloudWatch::Dashboard'),
    );

    expect(dashboards).toContain('stats max(latency)');
  });

  it('may write only its own rows', () => {
    const template = defaultStack().template;
    const permissions = listPermissions(template)['CanaryWorkerFunctionRole'] ?? [];
    const rows = (keys: string) => ({
      Condition: { 'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': [keys] } },
    });

    expect(permissions.filter((action) => !/^(logs|sqs)/.test(action))).toEqual(
      [
        ...['DeleteItem', 'GetItem', 'PutItem', 'UpdateItem'].map(
          (action) => `dynamodb:${action} on TablesJobs`,
        ),
      ]
        .concat(
          ['GetItem', 'PutItem', 'UpdateItem'].map(
            (action) => `dynamodb:${action} on TablesMessages`,
          ),
        )
        .toSorted(),
    );
    const [policy] = Object.entries(template.findResources('AWS::IAM::Policy')).filter(([id]) =>
      id.includes('CanaryWorkerFunctionRole'),
    );
    const statements: readonly { readonly Action: string | readonly string[] }[] =
      policy?.[1]['Properties'].PolicyDocument.Statement;
    expect(statements.filter(({ Action }) => [Action].flat()[0]?.startsWith('dynamodb'))).toEqual([
      expect.objectContaining(rows(`job#lanekeeper-canary-${'?'.repeat(32)}`)),
      expect.objectContaining(rows('canary')),
      expect.objectContaining(rows(`history#lanekeeper-canary-${'?'.repeat(32)}`)),
    ]);
  });

  it('is checked by the doctor', () => {
    defaultStack().template.hasResourceProperties('AWS::Lambda::Function', {
      Environment: {
        Variables: { LANEKEEPER_MAPPINGS: anyValue(), LANEKEEPER_TARGETS: anyValue() },
      },
    });
    expect(listPermissions(defaultStack().template)['DoctorFunctionRole']).toEqual(
      expect.arrayContaining([
        'sns:GetTopicAttributes on CanaryEvents',
        'sqs:GetQueueAttributes on CanaryWorkerMessagesQueue',
        'lambda:GetFunctionConfiguration on CanaryWorkerFunction',
      ]),
    );
  });

  it.each([
    [Duration.millis(9_999), '9999 ms'],
    [Duration.minutes(16), '960000 ms'],
  ])('rejects a timeout of %s', (timeout, got) => {
    expect(() => createLanekeeper({ canary: { timeout } })).toThrow(
      `canary.timeout must be between 10 s and 900 s, got ${got}`,
    );
  });

  it('reserves its job name', () => {
    const job = defineJob({
      name: 'lanekeeper-canary',
      input: v.null(),
      run: async () => {},
    });

    expect(() => createLanekeeper({ jobs: [job] })).toThrow(/"lanekeeper-canary" is reserved/);
  });
});

/** Lists the targets in a function's environment. */
function listTargetNames(template: Template, name: string): readonly string[] {
  const functions = Object.entries(template.findResources('AWS::Lambda::Function'));
  const [, found] = functions.find(([id]) => id.includes(`${name}Function`)) ?? [];
  const text = JSON.stringify(found?.['Properties'].Environment.Variables.LANEKEEPER_TARGETS);
  return [...text.matchAll(/\\"([a-z-]+)\\":/g)].map(([, target = '']) => target).toSorted();
}
