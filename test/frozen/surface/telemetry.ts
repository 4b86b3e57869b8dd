// Collects the log lines and the metrics, by passing one telemetry event of each kind to the public observers. The
// fields of each kind are frozen with the type `TelemetryEvent`.

import type { Observer, TelemetryEvent } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { consoleObserver, logObserver, metricsObserver } from 'lanekeeper/telemetry';
import { vi } from 'vitest';
import { sampleEvents } from '../../support/telemetry-events.ts';
import { listFields } from './json-fields.ts';
import { fact } from './surface-file.ts';

const events: readonly TelemetryEvent[] = Object.values(sampleEvents);

export function collectLogLines(): string[] {
  const facts: string[] = [];
  for (const event of events) {
    const log = (level: string) => (): void => void facts.push(fact(`level ${level}`, event.kind));
    logObserver({ debug: log('debug'), warn: log('warn'), error: log('error') })(event);
    if (readPrinted(consoleObserver, event).length > 0)
      facts.push(fact('logged by default', event.kind));
  }
  const [line = '{}'] = readPrinted(consoleObserver, sampleEvents['message-failed']);
  return [
    ...facts,
    ...listFields('the line of a failed message', { ...JSON.parse(line), facts: {} }),
  ];
}

export function collectMetrics(): string[] {
  return [...events.flatMap(listObserverMetrics), ...listAlarmMetrics()];
}

function listObserverMetrics(event: TelemetryEvent): string[] {
  const facts: string[] = [];
  let dimension = '';
  metricsObserver({
    addDimension(name) {
      dimension = ` by ${name}`;
    },
    addMetric: (name, unit) => facts.push(fact(`metricsObserver, ${unit}${dimension}`, name)),
    publishStoredMetrics() {},
  })(event);
  return facts;
}

/** A deployed function prints these metrics in CloudWatch's embedded metric format. */
function listAlarmMetrics(): string[] {
  vi.stubEnv('LANEKEEPER_METRICS', JSON.stringify({ construct: 'shop', name: 'orders' }));
  try {
    const { observe } = onAws({ observe: () => {} });
    // The observer marks each event that it has counted, so it gets copies of the shared samples.
    const lines = events.flatMap((event) => readPrinted(observe, { ...event }));
    return lines.flatMap((line) => {
      const [{ Namespace, Dimensions, Metrics }] = JSON.parse(line)._aws.CloudWatchMetrics;
      return Metrics.map(({ Name, Unit }: { readonly Name: string; readonly Unit: string }) =>
        fact(`namespace ${Namespace}, ${Unit} by ${Dimensions.flat().join(' and ')}`, Name),
      );
    });
  } finally {
    vi.unstubAllEnvs();
  }
}

function readPrinted(observe: Observer, event: TelemetryEvent): string[] {
  using write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  observe(event);
  return write.mock.calls.map(([line]) => String(line));
}
