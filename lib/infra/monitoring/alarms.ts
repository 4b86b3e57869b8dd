import {
  aws_cloudwatch_actions as actions,
  aws_cloudwatch as cloudwatch,
  Duration,
} from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { mapValues } from '../../core/values/json.ts';
import { describeAlarm, formatAlarmId, type PlannedAlarm } from '../../plan/alarms.ts';
import type { MonitoringProps } from '../props.ts';
import type { HandlerQueue } from '../queues/handler-queue.ts';
import { LambdaQueue } from '../queues/lambda-queue.ts';
import { grantAlarmTopic } from './alarm-topic.ts';
import { createMetric, getConstructName } from './metrics.ts';

/** @param findNestedStack - returns where an alarm lives, if not in the stack of `parent` */
export function createAlarms(
  parent: Construct,
  plannedAlarms: readonly PlannedAlarm[],
  { alarmTopic }: MonitoringProps,
  findNestedStack: (planned: PlannedAlarm) => Construct | undefined = () => undefined,
): readonly cloudwatch.Alarm[] {
  const construct = getConstructName(parent);
  if (alarmTopic !== undefined) grantAlarmTopic(parent, alarmTopic);
  return plannedAlarms.map((planned) => {
    const nested = findNestedStack(planned);
    const host = nested ?? parent;
    const scope = host.node.tryFindChild('Alarms') ?? new Construct(host, 'Alarms');
    const id = formatAlarmId(planned);
    // CloudFormation creates an alarm that has moved to another stack before it deletes the old one, so their names
    // must differ.
    const alarmName = [construct, ...(nested ? [nested.node.id] : []), id].join('/');
    const alarm = new cloudwatch.Alarm(scope, id, {
      alarmName,
      alarmDescription: describeAlarm(planned, '--stack', construct),
      ...toCondition(planned),
    });
    if (alarmTopic !== undefined) {
      alarm.addAlarmAction(new actions.SnsAction(alarmTopic));
      alarm.addOkAction(new actions.SnsAction(alarmTopic));
    }
    return alarm;
  });
}

function toCondition(planned: PlannedAlarm): cloudwatch.AlarmProps {
  const { expression, metrics, period, threshold, periods, datapoints, isHeartbeat } = planned;
  const { ComparisonOperator, TreatMissingData } = cloudwatch;
  return {
    metric: new cloudwatch.MathExpression({
      expression,
      usingMetrics: mapValues(metrics, (metric) =>
        createMetric(metric).with({ period: Duration.millis(period) }),
      ),
      period: Duration.millis(period),
    }),
    threshold,
    evaluationPeriods: periods,
    datapointsToAlarm: datapoints,
    comparisonOperator: isHeartbeat
      ? ComparisonOperator.LESS_THAN_THRESHOLD
      : ComparisonOperator.GREATER_THAN_OR_EQUAL_TO_THRESHOLD,
    treatMissingData: isHeartbeat ? TreatMissingData.BREACHING : TreatMissingData.NOT_BREACHING,
  };
}

/** Returns the name as text. The construct's own `alarmName` is a reference. */
export function readAlarmName({ node }: cloudwatch.Alarm): string {
  return String((node.defaultChild as cloudwatch.CfnAlarm).alarmName);
}

export function listWorkerNames(worker: HandlerQueue) {
  return {
    queue: worker.queue.queueName,
    deadLetters: worker.deadLetters.queueName,
    function: worker instanceof LambdaQueue ? worker.function.functionName : undefined,
  };
}
