import {
  aws_cloudwatch_actions as actions,
  aws_cloudwatch as cloudwatch,
  Duration,
  type aws_lambda as lambda,
} from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { getMaxMessageAge, thresholds } from '../../core/metrics.ts';
import type { PostgresDescription } from '../../plan/project.ts';
import type { Deployment } from '../deployment.ts';
import type { MonitoringProps } from '../props.ts';
import type { LambdaQueue } from '../queues/lambda-queue.ts';
import { grantAlarmTopic } from './alarm-topic.ts';
import { getConstructName, getTotal } from './metrics.ts';

/** Unless it says otherwise, an alarm fires when its metric reaches 1 in a period of 5 minutes. */
interface AlarmDefinition extends Partial<cloudwatch.CreateAlarmOptions> {
  readonly metric: cloudwatch.IMetric;
  /** What the alarm means. */
  readonly text: string;
  /** The anchor of the section in docs/reference/alarms.md that says what to do. */
  readonly runbook: string;
}

/** The keys are the construct ids, and the last part of the alarms' names. */
type AlarmDefinitions = Readonly<Record<string, AlarmDefinition>>;

/** Makes an alarm fire when a function has not run for this long. */
function whenMissingFor(minutes: number) {
  return {
    evaluationPeriods: minutes / 5,
    comparisonOperator: cloudwatch.ComparisonOperator.LESS_THAN_THRESHOLD,
    treatMissingData: cloudwatch.TreatMissingData.BREACHING,
  };
}

/** Keeps an alarm firing between two reports of the same problem, so that it doesn't notify again for each. */
function holdFor(minutes: number) {
  return { evaluationPeriods: Math.ceil(minutes / 5), datapointsToAlarm: 1 };
}

export function createAlarms(
  parent: Construct,
  definitions: AlarmDefinitions,
  { alarmTopic }: MonitoringProps,
): readonly cloudwatch.Alarm[] {
  const scope = new Construct(parent, 'Alarms');
  const construct = getConstructName(parent);
  if (alarmTopic !== undefined) grantAlarmTopic(parent, alarmTopic);
  return Object.entries(definitions).map(([id, { text, runbook, ...props }]) => {
    const alarm = new cloudwatch.Alarm(scope, id, {
      alarmName: `${construct}/${id}`,
      alarmDescription: `${text} "lanekeeper doctor --stack ${construct}" says more. See docs/reference/alarms.md#${runbook}`,
      threshold: 1,
      evaluationPeriods: 1,
      comparisonOperator: cloudwatch.ComparisonOperator.GREATER_THAN_OR_EQUAL_TO_THRESHOLD,
      treatMissingData: cloudwatch.TreatMissingData.NOT_BREACHING,
      ...props,
    });
    if (alarmTopic !== undefined) {
      alarm.addAlarmAction(new actions.SnsAction(alarmTopic));
      alarm.addOkAction(new actions.SnsAction(alarmTopic));
    }
    return alarm;
  });
}

/** These alarms watch totals, so their number doesn't depend on the jobs and consumers. */
export function defineAlarms(deployment: Deployment): AlarmDefinitions {
  const { scope, topic, relay, timer, sweeper, schedules } = deployment;
  const { postgres } = deployment.plan;
  return {
    ...defineWorkerAlarms(scope, topic),
    ...(relay && { ...defineJobAlarms(scope), ...defineEventAlarms(scope) }),
    ...(timer && defineTimerAlarms(scope)),
    ...(schedules && defineScheduleAlarm(schedules)),
    ...(sweeper && defineSweeperAlarm(sweeper)),
    ...(postgres && definePostgresAlarm(scope, postgres)),
  };
}

function defineWorkerAlarms(scope: Construct, topic: Deployment['topic']): AlarmDefinitions {
  return {
    MessagesWait: {
      ...holdFor(15),
      metric: getTotal(scope, 'MessagesWait'),
      runbook: 'messages-wait',
      text: 'A message has waited for 15 minutes, a queue has 60,000 messages, or no container reads a queue.',
    },
    DeadLetters: {
      ...holdFor(15),
      metric: addUp({
        queues: getTotal(scope, 'DeadLetters'),
        ...(topic && { undelivered: topic.metricNumberOfNotificationsFailed() }),
      }),
      runbook: 'dead-letters',
      text: 'A dead-letter queue has messages, or SNS could not deliver an event to a consumer.',
    },
    FunctionsFail: {
      ...holdFor(15),
      metric: getTotal(scope, 'FunctionsFail'),
      runbook: 'functions-fail',
      text: 'A worker or a consumer crashed or was throttled, or an invocation took 90% of its timeout.',
    },
  };
}

/** `+` counts a missing value as 0 (CloudWatch user guide, "Using metric math"). */
function addUp(usingMetrics: Record<string, cloudwatch.IMetric>): cloudwatch.IMetric {
  const expression = Object.keys(usingMetrics).join(' + ');
  return new cloudwatch.MathExpression({ expression, usingMetrics });
}

function defineJobAlarms(scope: Construct): AlarmDefinitions {
  return {
    WritesAreRefused: {
      metric: getTotal(scope, 'WritesAreRefused'),
      threshold: 10,
      runbook: 'refused-writes',
      text: 'DynamoDB refused ten writes of superseded attempts in 5 minutes, so workers lose their jobs while they run.',
    },
    JobsNeedAttention: {
      // The sweeper reports every hour, and a run may take 15 minutes.
      ...holdFor(75),
      metric: getTotal(scope, 'JobsNeedAttention'),
      runbook: 'jobs-need-attention',
      text: 'A failed job blocks its group, a job is overdue or stuck, a row is missing or damaged, or jobs leave objects behind.',
    },
  };
}

function defineEventAlarms(scope: Construct): AlarmDefinitions {
  return {
    EventsAreLate: {
      // The timer may wait an hour before it sends a rejected event again.
      ...holdFor(75),
      metric: getTotal(scope, 'EventsAreLate'),
      runbook: 'events-are-late',
      text: 'An event is still unpublished after 10 minutes, or its target rejects it.',
    },
    RelayMissesWork: {
      // The timer makes up for a crash of the relay, so only a lasting problem needs a person.
      evaluationPeriods: 3,
      metric: getTotal(scope, 'RelayMissesWork'),
      runbook: 'relay',
      text: 'For 15 minutes the timer has done the work of the relay. Nothing is lost, but events and jobs are minutes late.',
    },
  };
}

function defineTimerAlarms(scope: Construct): AlarmDefinitions {
  return {
    TimerDoesNotRun: {
      ...whenMissingFor(5),
      // Lambda's count of invocations would not do, because the wake-up queue invokes the same function.
      metric: getTotal(scope, 'timer-ran'),
      runbook: 'timer',
      text: 'The timer has not finished a run for 5 minutes, so long waits don’t end, and lost commands and events are not sent again.',
    },
    TimerLeavesWork: {
      metric: getTotal(scope, 'TimerLeavesWork'),
      runbook: 'timer-failures',
      text: 'An index, a line or a schedule could not be handled, or ticks of a schedule got no job.',
    },
  };
}

function defineScheduleAlarm(handler: lambda.Function): AlarmDefinitions {
  return {
    SchedulesDoNotRun: {
      ...whenMissingFor(10),
      metric: countSuccesses(handler),
      runbook: 'schedules',
      text: 'The function for schedules has not finished a run for 10 minutes, so no scheduled job is submitted.',
    },
  };
}

/** Unlike a metric of our own, those of Lambda cost nothing. */
function countSuccesses(handler: lambda.Function): cloudwatch.IMetric {
  const usingMetrics = { invocations: handler.metricInvocations(), errors: handler.metricErrors() };
  return new cloudwatch.MathExpression({ expression: 'invocations - errors', usingMetrics });
}

function defineSweeperAlarm(handler: lambda.Function): AlarmDefinitions {
  // Lambda dates an error by the start of its invocation, so the period must be longer than the timeout.
  const timeout = Math.floor(handler.timeout?.toMinutes({ integral: false }) ?? 0);
  return {
    SweeperFails: {
      metric: handler.metricErrors({ period: Duration.minutes(Math.max(timeout + 5, 10)) }),
      runbook: 'sweeper',
      text: 'The sweeper failed, so old objects and jobs stay. Its next run continues the work.',
    },
  };
}

/**
 * The alarm has a single period of three intervals. So one old row fires it at once, and so does a period without data.
 *
 * CloudWatch allows seven days for it, and `interval` is at most one (API reference, "PutMetricAlarm").
 */
function definePostgresAlarm(scope: Construct, postgres: PostgresDescription): AlarmDefinitions {
  const period = Duration.millis(3 * postgres.interval);
  return {
    PostgresOutboxIsLate: {
      metric: getTotal(scope, 'outbox-measured', { statistic: 'max', period }),
      threshold: thresholds.outboxAge,
      treatMissingData: cloudwatch.TreatMissingData.BREACHING,
      runbook: 'postgresql',
      text: `A row has waited in the outbox of PostgreSQL for 5 minutes, or the relay has not read the database for ${period.toHumanString()}.`,
    },
  };
}

/** A `QueueFunction` has one queue, so its alarms watch the metrics of SQS and Lambda. */
export function defineQueueAlarms(worker: LambdaQueue, isFifo: boolean): AlarmDefinitions {
  const maxAge = Duration.millis(getMaxMessageAge(worker.limits.timeout));
  return {
    MessagesWait: {
      metric: worker.queue.metricApproximateAgeOfOldestMessage(),
      threshold: maxAge.toSeconds({ integral: false }),
      runbook: 'waiting',
      text: `A message has waited for ${maxAge.toHumanString()}. ${isFifo ? 'Its group is blocked' : 'It keeps failing'}, or there are too few workers.`,
    },
    ...(isFifo && {
      LongBacklog: {
        metric: worker.queue.metricApproximateNumberOfMessagesVisible(),
        threshold: thresholds.backlog,
        runbook: 'long-backlog',
        text: '60,000 messages are waiting. SQS looks only at the first 120,000, so a blocked group can soon stop all others.',
      },
    }),
    DeadLetters: {
      metric: worker.deadLetters.metricApproximateNumberOfMessagesVisible(),
      runbook: 'dead-letters',
      text: 'The dead-letter queue has messages.',
    },
    FunctionFails: {
      metric: worker.function.metricErrors(),
      runbook: 'worker-errors',
      text: 'An invocation threw an error, crashed or timed out. SQS redelivers its messages.',
    },
    FunctionIsThrottled: {
      metric: worker.function.metricThrottles(),
      runbook: 'throttled',
      text: 'The function is throttled, because it or the account has no concurrency left.',
    },
    NearTimeout: {
      metric: worker.function.metricDuration({ statistic: 'max' }),
      threshold: Math.round(worker.limits.timeout * thresholds.shareOfTimeout),
      runbook: 'near-timeout',
      text: 'An invocation took 90% of its timeout.',
    },
  };
}
