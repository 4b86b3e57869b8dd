import { aws_cloudwatch as cloudwatch, Duration } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { findSymptom, metricsNamespace, symptoms, thresholds } from '../../core/metrics.ts';
import { durations } from '../../core/resources.ts';
import { metricNames } from '../../core/telemetry-event.ts';
import type { Deployment } from '../deployment.ts';
import type { HandlerQueue } from '../queues/handler-queue.ts';
import type { LambdaQueue } from '../queues/lambda-queue.ts';
import { getConstructName, getTotal } from './metrics.ts';

/**
 * Shows the alarms, then their causes by source, then the metrics of SQS and Lambda.
 *
 * Each queue adds at most nine lines, and no graph. CloudWatch allows 500 lines in a graph, and 2,500 in a dashboard.
 */
export function createDashboard(
  deployment: Deployment,
  alarms: readonly cloudwatch.Alarm[],
): cloudwatch.Dashboard {
  const { scope, workers } = deployment;
  const queues = workers.map(({ construct }) => construct);
  const uncovered = metricNames.filter((name) => findSymptom(name) === undefined);
  return new cloudwatch.Dashboard(scope, 'Dashboard', {
    defaultInterval: Duration.hours(12),
    widgets: [
      [new cloudwatch.AlarmStatusWidget({ alarms: [...alarms], width: cloudwatch.GRID_WIDTH })],
      Object.entries(symptoms).map(([title, causes]) => drawBySource(scope, title, causes)),
      drawQueues(queues),
      [
        ...drawFunctions(queues.filter((queue) => 'function' in queue)),
        drawBySource(scope, 'Recoveries and other events without an alarm', uncovered),
      ],
      drawOutbox(deployment),
      drawPostgres(deployment),
    ],
  });
}

/** A search draws a line only for the sources that have reported something. It may have 1,024 characters. */
function drawBySource(scope: Construct, title: string, names: readonly string[]) {
  const schema = `{${metricsNamespace},construct,source}`;
  const anyName = names.map((name) => `"${name}"`).join(' OR ');
  const query = `${schema} construct="${getConstructName(scope)}" MetricName=(${anyName})`;
  const expression = `SEARCH('${query}', 'Sum', 300)`;
  return drawGraph(title, [new cloudwatch.MathExpression({ expression, label: '' })]);
}

function drawQueues(queues: readonly HandlerQueue[]): cloudwatch.IWidget[] {
  const ages = queues.map(({ queue, node }) =>
    queue.metricApproximateAgeOfOldestMessage({ label: node.id }),
  );
  const countMessages = (kind: 'queue' | 'deadLetters') =>
    queues.map((worker) =>
      worker[kind].metricApproximateNumberOfMessagesVisible({ label: worker.node.id }),
    );
  return [
    drawGraph('Oldest message', ages, [{ value: thresholds.waitTime / 1_000, label: 'alarm' }]),
    drawGraph('Messages visible', countMessages('queue')),
    drawGraph('Dead letters', countMessages('deadLetters')),
  ];
}

function drawFunctions(workers: readonly LambdaQueue[]): cloudwatch.IWidget[] {
  if (workers.length === 0) return [];
  const listLines = (metric: string, statistic: string) =>
    workers.map((worker) => worker.function.metric(metric, { statistic, label: worker.node.id }));
  const timeouts = [...new Set(workers.map(({ limits }) => limits.timeout))];
  const marks = timeouts.map((value) => ({ value, label: 'timeout' }));
  return [
    drawGraph('Errors', listLines('Errors', 'sum')),
    drawGraph('Throttles', listLines('Throttles', 'sum')),
    drawGraph('Concurrency', listLines('ConcurrentExecutions', 'max')),
    drawGraph('Duration: p50', listLines('Duration', 'p50')),
    drawGraph('Duration: p99', listLines('Duration', 'p99'), marks),
  ];
}

function drawOutbox({ relay, timer, topic, workers }: Deployment): cloudwatch.IWidget[] {
  if (!relay || !timer || !topic) return [];
  const ofJobs = workers.filter(({ planned }) => planned.kind === 'job');
  const lag = [relay.function.metric('IteratorAge', { statistic: 'max' })];

  // The targets count what they receive, so the relay doesn't have to log its successes.
  const published = [topic.metricNumberOfMessagesPublished({ label: 'events' })];
  for (const { queue, node } of ofJobs.map(({ construct }) => construct))
    published.push(queue.metricNumberOfMessagesSent({ label: node.id }));
  return [
    drawGraph('Relay: lag', lag, [{ value: durations.relayGrace, label: 'the timer steps in' }]),
    drawGraph('Published events and commands', published),
    drawGraph('Relay: failures and undelivered events', [
      relay.function.metricErrors(),
      relay.function.metricThrottles(),
      topic.metricNumberOfNotificationsFailed(),
    ]),
    drawGraph('Timer: failures', [timer.function.metricErrors(), timer.function.metricThrottles()]),
  ];
}

function drawPostgres({ scope, plan }: Deployment): cloudwatch.IWidget[] {
  if (plan.postgres === undefined) return [];
  const oldest = getTotal(scope, 'outbox-measured', { statistic: 'max' });
  const blocks = getTotal(scope, 'outbox-blocks', { statistic: 'max' });
  return [
    drawGraph(
      'PostgreSQL: oldest row',
      [oldest],
      [{ value: thresholds.outboxAge, label: 'alarm' }],
    ),
    drawGraph('PostgreSQL: blocked groups and targets', [blocks]),
  ];
}

function drawGraph(
  title: string,
  left: cloudwatch.IMetric[],
  leftAnnotations: cloudwatch.HorizontalAnnotation[] = [],
): cloudwatch.IWidget {
  const width = cloudwatch.GRID_WIDTH / 3;
  return new cloudwatch.GraphWidget({ title, width, left, leftAnnotations, leftYAxis: { min: 0 } });
}
