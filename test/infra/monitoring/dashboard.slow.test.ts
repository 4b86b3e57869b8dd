import { RemovalPolicy } from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import { createLanekeeper, defaultStack, temporaryStack } from '../stacks.ts';

interface Widget {
  readonly type: string;
  readonly properties: {
    readonly title: string;
    readonly metrics: readonly (readonly unknown[])[];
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
  it('begins with the jobs, and names each line after its job or consumer', () => {
    const graphs = listWidgets().map(({ properties: { title, metrics } }) => [
      title,
      ...metrics.map(getOptions).map(({ expression, label }) => expression ?? label),
    ]);
    const search = (metric: string) =>
      `SEARCH('{lanekeeper,construct,name} construct="Test/Lanekeeper" MetricName="${metric}"', 'Sum', 300)`;

    expect(graphs).toEqual([
      ['Jobs that succeeded', search('succeeded')],
      ['Jobs that failed', search('failed')],
      ['Attempts that are retried', search('retried')],
      ['Oldest message', 'copy', 'audit'],
      ['Waiting messages', 'copy', 'audit'],
      ['Dead letters', 'copy', 'audit'],
      ['Lambda: errors', 'copy', 'audit'],
      ['Lambda: throttles', 'copy', 'audit'],
      ['Lambda: longest duration', 'copy', 'audit'],
      ['Relay: lag', undefined],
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
