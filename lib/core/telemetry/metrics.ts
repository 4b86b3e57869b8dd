import type { Instrument, Observer } from '../ports/backend.ts';
import { parseJobName } from '../stored/job-keys.ts';
import { parseResourceName, type TelemetryFormat, telemetryFormats } from './formats.ts';
import type { TelemetryEvent } from './telemetry-event.ts';

/**
 * The object through which {@link metricsObserver} publishes metrics. It can be a Powertools `Metrics` instance, or any
 * other object with these methods that writes CloudWatch's embedded metric format.
 */
export interface Metrics {
  /** Adds a dimension to all metrics that are published next. */
  addDimension(name: string, value: string): unknown;
  /** Stores one value of a metric until the metrics are published. */
  addMetric(name: string, unit: TelemetryFormat['unit'], value: number): unknown;
  /** Publishes the stored metrics, and then clears them and their dimensions. */
  publishStoredMetrics(): unknown;
}

type Kind = TelemetryEvent['kind'];

/** The unpublished values of all metrics that share a dimension. */
interface MetricGroup {
  readonly dimension: { readonly name: string; readonly value: string } | undefined;
  readonly valuesByKind: Map<Kind, number[]>;
}

/**
 * Creates an observer that records a CloudWatch metric for each kind of telemetry event, and publishes the metrics at
 * the end of each invocation.
 *
 * Each metric is named after the event's kind, such as `job-failed`. Its dimension is a name, such as the name of the
 * job or the queue, and is never an id.
 *
 * Give the observer a `Metrics` instance that nothing else uses. A dimension applies to everything that an instance
 * publishes, so the observer's dimensions would otherwise be added to your own metrics.
 *
 * @example
 * const metrics = new Metrics({ namespace: 'exports', serviceName: 'export' });
 * export const handler = createHandler(exportJob, onAws({ observe: metricsObserver(metrics) }));
 */
export function metricsObserver(metrics: Metrics): Observer {
  const buffer = new Map<string, MetricGroup>();
  /** How many pieces of work are in progress, not counting messages. At 0, each event is published immediately. */
  let running = 0;

  const observe: Observer = (event) => {
    record(buffer, event);
    // `process-ended` means that lanekeeper is about to exit the process, so this is our last chance to publish.
    if (running === 0 || event.kind === 'process-ended') flush(buffer, metrics);
  };
  // lanekeeper calls `instrument` around each piece of work, such as an invocation, a message or a job's submission.
  const instrument: Instrument = async (work, run) => {
    // A message is part of an invocation, so its metrics are published when that invocation ends.
    if (work.kind === 'message') return run();
    running += 1;
    try {
      return await run();
    } finally {
      running -= 1;
      // We publish after every invocation, because in a container they overlap, and `running` may never reach 0.
      if (running === 0 || work.kind === 'invocation') flush(buffer, metrics);
    }
  };
  return Object.assign(observe, { instrument });
}

/** Counts are added up. Durations are kept one by one, so that CloudWatch can compute percentiles. */
function record(buffer: Map<string, MetricGroup>, event: TelemetryEvent): void {
  const dimension = getDimension(event);
  const key = `${dimension?.name}=${dimension?.value}`;
  const group: MetricGroup = buffer.get(key) ?? { dimension, valuesByKind: new Map() };
  buffer.set(key, group);

  const format = telemetryFormats[event.kind];
  // `format.value` names the event's field that holds the measurement. Without such a field, the event counts as 1.
  const value = format.value === undefined ? 1 : Number(Reflect.get(event, format.value));
  const values = group.valuesByKind.get(event.kind) ?? [];
  if (format.unit === 'Count') values[0] = (values[0] ?? 0) + value;
  else values.push(value);
  group.valuesByKind.set(event.kind, values);
}

/**
 * Returns the dimension of an event's metric, such as `job=invoice`. CloudWatch bills each value of a dimension as a
 * separate metric, so we use a job's name instead of its id. We also shorten an ARN to the resource's name.
 */
function getDimension(event: TelemetryEvent): MetricGroup['dimension'] {
  // Each kind of event normally has one fixed field as its dimension. The kind `response-lost` uses `table`, but if the
  // lost response came from a queue or a topic, the event has the field `target` instead.
  const name = 'target' in event ? 'target' : telemetryFormats[event.kind].dimension;
  if (name === undefined) return undefined;
  const id = String(Reflect.get(event, name));
  return { name, value: name === 'job' ? parseJobName(id) : parseResourceName(id) };
}

function flush(buffer: Map<string, MetricGroup>, metrics: Metrics): void {
  const groups = [...buffer.values()];
  buffer.clear();
  for (const group of groups) publishGroup(group, metrics);
}

/**
 * Once a metric has 100 values, Powertools publishes them by itself and clears the dimension. Any further values would
 * have no dimension, so we publish at most 99 at a time. Each publication is one log line.
 */
const maxValuesPerLine = 99;

function publishGroup({ dimension, valuesByKind }: MetricGroup, metrics: Metrics): void {
  const count = Math.max(...[...valuesByKind.values()].map((values) => values.length));
  for (let start = 0; start < count; start += maxValuesPerLine) {
    if (dimension !== undefined) metrics.addDimension(dimension.name, dimension.value);
    for (const [kind, values] of valuesByKind)
      for (const value of values.slice(start, start + maxValuesPerLine))
        metrics.addMetric(kind, telemetryFormats[kind].unit, value);
    metrics.publishStoredMetrics();
  }
}
