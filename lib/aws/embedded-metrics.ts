// The metrics behind the alarms of `lanekeeper/infra`.

import { tryParseJson } from '../core/json.ts';
import {
  findSymptom,
  type MetricDimensions,
  metricsNamespace,
  thresholds,
} from '../core/metrics.ts';
import { environmentVariables, targets } from '../core/resources.ts';
import { metricNames, type TelemetryEvent } from '../core/telemetry-event.ts';
import { formatIsoTime, type Instant } from '../core/time.ts';
import type { Observer } from '../ports/backend.ts';

interface Measurement {
  readonly name: string;
  readonly value: number;
  /** Only counts are also written by source. @default 'Count' */
  readonly unit?: 'Milliseconds' | 'None';
  /** @default the function's own */
  readonly source?: string | undefined;
}

const metricNameSet: ReadonlySet<string> = new Set(metricNames);

/** Marks an event, because it can pass several wrapped observers, such as those of a handler and its backend. */
const measured: unique symbol = Symbol.for('lanekeeper.measured');

/** Makes an observer write metrics too, if the function has `LANEKEEPER_METRICS`. So no observer can silence an alarm. */
export function withMetrics(observe: Observer): Observer {
  if (readDimensions() === undefined) return observe;
  const measureAndObserve: Observer = (event) => {
    for (const measurement of measured in event ? [] : measure(event)) {
      Object.defineProperty(event, measured, { value: true });
      writeMetric(measurement, event.at);
    }
    return observe(event);
  };
  return Object.assign(measureAndObserve, { instrument: observe.instrument });
}

function readDimensions(): MetricDimensions | undefined {
  const json = process.env[environmentVariables.metrics];
  return json ? (tryParseJson(json) as MetricDimensions | undefined) : undefined;
}

function measure(event: TelemetryEvent): readonly Measurement[] {
  const { kind: name } = event;
  if (event.kind === 'timer-ran') return [{ name, value: 1, unit: 'None' }];
  if (event.kind === 'outbox-measured')
    return [
      { name, value: event.oldest, unit: 'Milliseconds' },
      { name: 'outbox-blocks', value: event.blocks, unit: 'None' },
    ];
  return countEvent(event);
}

function countEvent(event: TelemetryEvent): readonly Measurement[] {
  const { kind: name } = event;
  // The schedule has asked for this with `overlap: 'skip'`, so it must not raise an alarm.
  if (event.kind === 'ticks-skipped' && event.reason === 'overlap') return [];
  if (!metricNameSet.has(name)) return [];
  const count = { name, value: 'count' in event ? event.count : 1, source: findSource(event) };
  const isMany = name === 'orphans-collected' && count.value >= thresholds.orphans;
  return isMany ? [count, { ...count, name: 'many-orphans' }] : [count];
}

/** One function can work for many jobs or targets. A gap names a job too, but belongs to its consumer. */
function findSource(event: TelemetryEvent): string | undefined {
  if ('job' in event && !('projection' in event))
    return targets.commands(event.job.replace(/-.{32}$/, ''));
  return 'target' in event ? event.target : undefined;
}

/**
 * Prints a line from which CloudWatch Logs extracts metrics ("Specification: Embedded metric format").
 *
 * A metric is billed for the hours in which it gets data, so a count of 0 is left out. An age of 0 is written, because
 * its alarm fires on silence.
 */
function writeMetric(measurement: Measurement, time: Instant): void {
  const { name, value, unit = 'Count', source } = measurement;
  const dimensions = readDimensions();
  if (dimensions === undefined || (value === 0 && unit !== 'Milliseconds')) return;
  const symptom = findSymptom(name);
  const define = (Name: string, hasSource: boolean) => ({
    Namespace: metricsNamespace,
    Dimensions: [['construct'], ...(hasSource ? [['construct', 'source']] : [])],
    Metrics: [{ Name, Unit: unit }],
  });
  const metrics = [define(name, unit === 'Count'), ...(symptom ? [define(symptom, false)] : [])];
  const line = {
    _aws: { Timestamp: Math.floor(time), CloudWatchMetrics: metrics },
    // Without both fields, Lambda's JSON log format takes the line for INFO (developer guide, "Log-level filtering").
    level: 'WARN',
    timestamp: formatIsoTime(time),
    ...dimensions,
    ...(source && { source }),
    [name]: value,
    ...(symptom && { [symptom]: value }),
  };
  // That format would also wrap the output of `console.log`, which hides it from CloudWatch.
  process.stdout.write(`${JSON.stringify(line)}\n`);
}
