import { readFileSync } from 'node:fs';
import { Duration, RemovalPolicy, Stack, aws_sns as sns } from 'aws-cdk-lib';
import type { Template } from 'aws-cdk-lib/assertions';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { symptoms } from '../../lib/core/metrics.ts';
import { defineJob } from '../../lib/index.ts';
import { QueueFunction } from '../../lib/infra/index.ts';
import { describeAlarms, listAlarms } from './alarms.ts';
import { formatValue } from './permissions.ts';
import {
  createLanekeeper,
  createStack,
  customStack,
  defaultStack,
  entry,
  memoize,
  queueStack,
  synthesizeWorker,
  toTemplate,
  unmonitoredStack,
  workerStack,
} from './stacks.ts';

const total = (name: string, statistic = 'Sum') =>
  `${statistic}(lanekeeper ${name} Test/Lanekeeper)`;
const successes = (id: string) =>
  `Sum(AWS/Lambda Invocations ${id}Function) - Sum(AWS/Lambda Errors ${id}Function)`;
const orMissing = 'no data is breaching';

const scheduleStack = memoize(() => {
  const schedules = { nightly: { cron: '0 2 * * *', input: null, overlap: 'skip' } } as const;
  const job = defineJob({ name: 'copy', input: v.null(), schedules, run: async () => {} });
  const props = { jobs: [job], consumers: [] };
  return { template: toTemplate(Stack.of(createLanekeeper(props))) };
});

describe('the alarms of a Lanekeeper', () => {
  it.each([defaultStack, customStack])(
    'watch totals, however many queues it has (%#)',
    (getStack) => {
      expect(describeAlarms(getStack().template)).toEqual({
        MessagesWait: `${total('MessagesWait')} >= 1 in 1 of 3 × 300 s`,
        DeadLetters: `${total('DeadLetters')} + Sum(AWS/SNS NumberOfNotificationsFailed Events) >= 1 in 1 of 3 × 300 s`,
        FunctionsFail: `${total('FunctionsFail')} >= 1 in 1 of 3 × 300 s`,
        WritesAreRefused: `${total('WritesAreRefused')} >= 10 in 300 s`,
        JobsNeedAttention: `${total('JobsNeedAttention')} >= 1 in 1 of 15 × 300 s`,
        EventsAreLate: `${total('EventsAreLate')} >= 1 in 1 of 15 × 300 s`,
        RelayMissesWork: `${total('RelayMissesWork')} >= 1 in 3 of 3 × 300 s`,
        TimerDoesNotRun: `${total('timer-ran')} < 1 in 300 s, ${orMissing}`,
        TimerLeavesWork: `${total('TimerLeavesWork')} >= 1 in 300 s`,
        SweeperFails: 'Sum(AWS/Lambda Errors SweeperFunction) >= 1 in 1200 s',
      });
    },
  );

  it('cover every symptom', () => {
    const alarms = describeAlarms(defaultStack().template);

    for (const symptom of Object.keys(symptoms)) expect(alarms[symptom]).toContain(total(symptom));
  });

  it('cover the function for schedules', () => {
    expect(describeAlarms(scheduleStack().template)['SchedulesDoNotRun']).toBe(
      `${successes('Schedules')} < 1 in 2 of 2 × 300 s, ${orMissing}`,
    );
  });

  it('notify the alarm topic when they fire and when they clear', () => {
    const actions = ['arn:aws:sns:eu-west-1:123456789012:on-call'];

    expect(listAlarms(customStack().template)).toMatchObject(
      Array(10).fill({ AlarmActions: actions, OKActions: actions }),
    );
  });

  it('watch only queues and functions if the config has no jobs', () => {
    expect(Object.keys(describeAlarms(queueStack().template))).toEqual([
      'MessagesWait',
      'DeadLetters',
      'FunctionsFail',
    ]);
  });
});

describe('the alarms of a QueueFunction', () => {
  it('watch its queue and its function, and allow for a long timeout', () => {
    const { template } = synthesizeWorker({ timeout: Duration.minutes(20) });
    const queue = (metric: string, id = 'Queue') =>
      `Maximum(AWS/SQS Approximate${metric} OrdersWorkerMessages${id})`;

    expect(describeAlarms(template)).toEqual({
      MessagesWait: `${queue('AgeOfOldestMessage')} >= 2100 in 300 s`,
      LongBacklog: `${queue('NumberOfMessagesVisible')} >= 60000 in 300 s`,
      DeadLetters: `${queue('NumberOfMessagesVisible', 'DeadLetters')} >= 1 in 300 s`,
      FunctionFails: 'Sum(AWS/Lambda Errors OrdersWorkerFunction) >= 1 in 300 s',
      FunctionIsThrottled: 'Sum(AWS/Lambda Throttles OrdersWorkerFunction) >= 1 in 300 s',
      NearTimeout: 'Maximum(AWS/Lambda Duration OrdersWorkerFunction) >= 1080000 in 300 s',
    });
  });
});

describe.each([
  ['a Lanekeeper', defaultStack],
  ['a Lanekeeper with schedules', scheduleStack],
  ['a QueueFunction', workerStack],
])('each alarm of %s', (_, getStack) => {
  it('is explained in the section of the runbook that it names', () => {
    const runbook = readFileSync('docs/reference/alarms.md', 'utf8');

    for (const { AlarmName, AlarmDescription } of listAlarms(getStack().template)) {
      const [, anchor] = AlarmDescription.split('docs/reference/alarms.md#');
      expect(runbook).toContain(`[\`${AlarmName.split('/').at(-1)}\`](#${anchor})`);
      expect(AlarmDescription.length).toBeLessThanOrEqual(1_024);
    }
  });

  it('is in the output that the doctor reads', () => {
    const { template } = getStack();
    const [output] = Object.values(template.findOutputs('*'));
    const { construct, alarms } = JSON.parse(formatValue(output?.['Value'])).monitoring;

    expect(alarms.map((id: string) => `${construct}/${id}`)).toEqual(
      listAlarms(template).map(({ AlarmName }) => AlarmName),
    );
  });
});

const listDimensions = (template: Template) =>
  Object.values(template.findResources('AWS::Lambda::Function')).map(({ Properties }) =>
    JSON.parse(Properties.Environment.Variables.LANEKEEPER_METRICS),
  );

describe('monitoring', () => {
  it.each([
    [defaultStack, ['commands-copy', 'consumer-audit']],
    [scheduleStack, ['commands-copy', 'schedules']],
  ])('makes every function write metrics (%#)', (getStack, ownSources) => {
    const sources = [...ownSources, 'relay', 'timer', 'sweeper'];
    const dimensions = listDimensions(getStack().template);

    expect(dimensions.toSorted((a, b) => a.source.localeCompare(b.source))).toEqual(
      sources.toSorted().map((source) => ({ construct: 'Test/Lanekeeper', source })),
    );
  });

  it('replaces the characters of a construct’s id that a dimension can’t have', () => {
    const stack = createStack();
    createLanekeeper({}, stack, 'Aufträge');

    expect(listDimensions(toTemplate(stack))).toContainEqual({
      construct: 'Test/Auftr-ge',
      source: 'relay',
    });
  });

  it('offers the metrics for alarms of your own, in total and by source', () => {
    const { lanekeeper } = defaultStack();
    const [construct, source] = ['Test/Lanekeeper', 'consumer-audit'];

    expect(lanekeeper.metric('write-refused')).toMatchObject({
      metricName: 'write-refused',
      dimensions: { construct },
    });
    expect(lanekeeper.metric('write-refused', { dimensionsMap: { source } })).toMatchObject({
      metricName: 'write-refused',
      dimensions: { construct, source },
    });
  });

  it.each([
    ['a Lanekeeper', unmonitoredStack],
    ['a QueueFunction', () => synthesizeWorker({ monitoring: false })],
  ])('can be turned off in %s', (_, getStack) => {
    expect(JSON.stringify(getStack().template)).not.toMatch(
      /cloudwatch|LANEKEEPER_METRICS|monitoring/i,
    );
  });

  it('is off in a temporary stack, unless a setting needs it', () => {
    const stack = createStack();
    const alarmTopic = new sns.Topic(stack, 'OnCall');
    const removalPolicy = RemovalPolicy.DESTROY;

    expect(createLanekeeper({ removalPolicy })).toMatchObject({
      alarms: [],
    });
    expect(createLanekeeper({ removalPolicy, alarmTopic }, stack).alarms).toHaveLength(10);
  });

  it.each([
    [{}, true],
    [{ monitoring: false }, false],
  ])('says that it is off in a temporary stack with %j: %s', (settings, isSaid) => {
    const props = { removalPolicy: RemovalPolicy.DESTROY, ...settings } as const;
    const worker = new QueueFunction(createStack(), 'Orders', { entry, ...props });

    for (const { node } of [createLanekeeper(props), worker])
      expect(node.metadata.some(({ data }) => /has no alarms/.test(data))).toBe(isSaid);
  });

  it('refuses a topic or a dashboard while it is off', () => {
    const alarmTopic = new sns.Topic(createStack(), 'OnCall');

    expect(() => synthesizeWorker({ monitoring: false, alarmTopic })).toThrow(
      'alarmTopic has no effect with monitoring: false',
    );
    expect(() => createLanekeeper({ monitoring: false, dashboard: true })).toThrow(
      'dashboard has no effect',
    );
  });
});
