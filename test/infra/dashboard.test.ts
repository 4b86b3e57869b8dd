import { RemovalPolicy } from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import { metricNames } from '../../lib/core/telemetry-event.ts';
import { defaultStack, createLanekeeper, customStack, temporaryStack } from './stacks.ts';

interface Widget {
  readonly type: string;
  readonly properties: {
    readonly title: string;
    readonly metrics: readonly (readonly unknown[])[];
    readonly annotations?: { readonly horizontal: readonly { value: number; label: string }[] };
  };
}

function listWidgets({ template } = defaultStack()) {
  const [dashboard] = Object.values(template.findResources('AWS::CloudWatch::Dashboard'));
  const parts: readonly unknown[] = dashboard?.['Properties'].DashboardBody['Fn::Join'][1];
  const text = parts.map((part) => (typeof part === 'string' ? part : 'token')).join('');
  const { widgets }: { readonly widgets: readonly Widget[] } = JSON.parse(text);
  return widgets.filter(({ type }) => type === 'metric');
}

const getOptions = (line: readonly unknown[]) =>
  line.at(-1) as { readonly label?: string; readonly expression?: string };

describe('a dashboard', () => {
  it('has nine lines for a job', () => {
    const lines = listWidgets().flatMap(({ properties: { title, metrics } }) =>
      metrics
        .filter((line) => getOptions(line).label === 'Job-copy')
        .map((line) => [title, line[1]]),
    );

    expect(lines).toEqual([
      ['Oldest message', 'ApproximateAgeOfOldestMessage'],
      ['Messages visible', 'ApproximateNumberOfMessagesVisible'],
      ['Dead letters', 'ApproximateNumberOfMessagesVisible'],
      ['Errors', 'Errors'],
      ['Throttles', 'Throttles'],
      ['Concurrency', 'ConcurrentExecutions'],
      ['Duration: p50', 'Duration'],
      ['Duration: p99', 'Duration'],
      ['Published events and commands', 'NumberOfMessagesSent'],
    ]);
  });

  it('gets more lines with more queues, but no more graphs', () => {
    const widgets = listWidgets(customStack());
    const errors = widgets.find(({ properties }) => properties.title === 'Errors');

    expect(widgets).toHaveLength(listWidgets().length);
    expect(errors?.properties.metrics.map((line) => getOptions(line).label)).toEqual([
      'Job-copy',
      'Consumer-audit',
      'Consumer-totals',
      'Consumer-lanekeeper-bus',
    ]);
  });

  it('shows every counted event by its source, in searches that leave room for a long stack name', () => {
    const searches = listWidgets()
      .flatMap(({ properties }) => properties.metrics)
      .flatMap((line) => getOptions(line).expression ?? []);

    expect(searches).toContain(
      `SEARCH('{lanekeeper,construct,source} construct="Test/Lanekeeper" MetricName=("timer-failed" OR "ticks-skipped")', 'Sum', 300)`,
    );
    expect(metricNames.filter((name) => !searches.join().includes(`"${name}"`))).toEqual([]);
    expect(searches.filter(({ length }) => length > 1_024 - 255)).toEqual([]);
  });

  it('marks timeouts and alarm thresholds', () => {
    const lines = listWidgets().flatMap(({ properties: { title, annotations } }) =>
      (annotations?.horizontal ?? []).map(({ value, label }) => [title, label, value]),
    );

    expect(lines).toEqual([
      ['Oldest message', 'alarm', 900],
      ['Duration: p99', 'timeout', 60_000],
      ['Relay: lag', 'the timer steps in', 120_000],
    ]);
  });

  it('follows the prop "dashboard", whatever the removal policy', () => {
    const temporary = createLanekeeper({ removalPolicy: RemovalPolicy.DESTROY, dashboard: true });
    const permanent = createLanekeeper({ dashboard: false });

    expect(temporary.dashboard).toBeDefined();
    expect(permanent.dashboard).toBeUndefined();
    expect(permanent.alarms.length).toBeGreaterThan(0);
  });

  it.each([
    ['is created by default', defaultStack, 1],
    ['is left out of a stack that deletes its data', temporaryStack, 0],
  ])('%s', (_, getStack, count) => {
    const { lanekeeper, template } = getStack();

    template.resourceCountIs('AWS::CloudWatch::Dashboard', count);
    expect(lanekeeper.dashboard === undefined).toBe(count === 0);
    expect(lanekeeper.alarms.length).toBeGreaterThan(0);
  });
});
