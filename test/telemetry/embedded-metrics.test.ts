import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { metricNames, type TelemetryEvent } from '../../lib/core/telemetry-event.ts';
import { seconds } from '../../lib/core/time.ts';
import { fifoHandler, permanent } from '../../lib/index.ts';
import { createJobId } from '../../lib/jobs/job-row.ts';
import { startLocal } from '../../lib/local/index.ts';
import { overrideBackend } from '../../lib/ports/backend.ts';
import { combineObservers } from '../../lib/telemetry/index.ts';
import { extractMetrics } from '../support/embedded-metrics.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';
import { sampleEvents, uncountedFailures } from '../support/telemetry-events.ts';

let printed: string[] = [];
beforeEach(() => {
  printed = [];
  vi.stubEnv('LANEKEEPER_METRICS', '{"construct":"shop","source":"own"}');
  vi.spyOn(process.stdout, 'write').mockImplementation((line) => printed.push(String(line)) > 0);
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

function measure(event: TelemetryEvent, { observe } = onAws()): readonly string[] {
  observe({ ...event });
  return extractMetrics(printed);
}

const deadLetter = [
  'message-dead-lettered shop 1',
  'message-dead-lettered shop own 1',
  'DeadLetters shop 1',
];

describe('a monitored function', () => {
  it.each(metricNames)('counts %s once in total and once for its source', (kind) => {
    const event = sampleEvents[kind];
    const value = 'count' in event ? event.count : 1;

    expect(measure(event).filter((metric) => metric.startsWith(kind))).toEqual([
      `${kind} shop ${value}`,
      expect.stringMatching(`^${kind} shop [\\w-]+ ${value}$`),
    ]);
  });

  it.each(uncountedFailures)('writes no metric for $kind', (event) => {
    expect(measure(event)).toEqual([]);
  });

  it.each([
    ['message-dead-lettered', 'DeadLetters'],
    ['write-refused', 'WritesAreRefused'],
    ['command-ignored', 'JobsNeedAttention'],
    ['row-malformed', 'JobsNeedAttention'],
    ['sweep-failed', 'JobsNeedAttention'],
    ['jobs-overdue', 'JobsNeedAttention'],
    ['job-stuck', 'JobsNeedAttention'],
    ['line-repaired', 'JobsNeedAttention'],
    ['group-blocked', 'JobsNeedAttention'],
    ['event-late', 'EventsAreLate'],
    ['event-rejected', 'EventsAreLate'],
    ['relay-missed', 'RelayMissesWork'],
    ['timer-failed', 'TimerLeavesWork'],
    ['ticks-skipped', 'TimerLeavesWork'],
  ] as const)('adds %s to the metric of the alarm %s', (kind, alarm) => {
    expect(measure(sampleEvents[kind]).at(-1)).toMatch(`${alarm} shop `);
  });

  it.each([
    ['write-refused', { job: createJobId('copy-all', 'a') }, 'commands-copy-all'],
    ['event-rejected', { target: 'events' }, 'events'],
    ['gap-seen', { job: createJobId('copy', 'a') }, 'own'],
  ] as const)('names the source of %s, and never an id', (kind, fields, source) => {
    expect(measure({ ...sampleEvents[kind], ...fields })[1]).toBe(`${kind} shop ${source} 1`);
  });

  it.each([
    [99, false],
    [100, true],
  ])('raises an alarm for %i orphans: %s', (count, fires) => {
    const metrics = measure({ ...sampleEvents['orphans-collected'], count });

    expect(metrics.includes(`JobsNeedAttention shop ${count}`)).toBe(fires);
  });

  it('reports a run of the timer that had nothing to do, in a single metric', () => {
    expect(measure({ ...sampleEvents['timer-ran'], count: 0 })).toEqual(['timer-ran shop 1']);
  });

  it('writes no other metric while all is well', () => {
    expect(measure({ ...sampleEvents['ticks-skipped'], reason: 'overlap' })).toEqual([]);
  });

  it.each([
    [0, 0, ['outbox-measured shop 0']],
    [301, 2, ['outbox-measured shop 301000', 'outbox-blocks shop 2']],
  ])(
    'reports a PostgreSQL outbox whose oldest row is %i s old, since silence is an alarm too',
    (age, blocks, metrics) => {
      expect(measure({ ...sampleEvents['outbox-measured'], oldest: seconds(age), blocks })).toEqual(
        metrics,
      );
    },
  );

  it('gives a line the level and time that Lambda’s JSON format needs, and no field of the event', () => {
    const event = sampleEvents['message-dead-lettered'];
    measure(event);

    expect(JSON.parse(printed[0] ?? '')).toEqual({
      _aws: expect.objectContaining({ Timestamp: event.at }),
      level: 'WARN',
      timestamp: new Date(event.at).toISOString(),
      construct: 'shop',
      source: 'own',
      'message-dead-lettered': 1,
      DeadLetters: 1,
    });
  });

  it('counts an event once if its observer passes it on to that of another backend', () => {
    const seen: TelemetryEvent[] = [];
    const observe = combineObservers(onAws().observe, (event) => void seen.push(event));

    expect(measure(sampleEvents['message-dead-lettered'], onAws({ observe }))).toEqual(deadLetter);
    expect(seen).toEqual([sampleEvents['message-dead-lettered']]);
  });

  it('writes metrics although the handler has an observer of its own that throws', async () => {
    const fail = () => {
      throw permanent('broken', 'it is broken');
    };
    await using local = await startLocal({
      ...defineQueues({
        'orders.fifo': (backend) =>
          createQueueHandler(
            { parse: String, observe: fail, handle: fail },
            { ...overrideBackend(backend, {}), withMetrics: onAws().withMetrics },
          ),
      }),
    });

    await local.queue('orders.fifo').send({}, { group: 'a' });
    await local.runUntilIdle();

    expect(extractMetrics(printed)).toEqual(deadLetter);
  });

  it('writes metrics without a backend, if it is given the observer of one', async () => {
    const missing = Object.assign(new Error('no such key'), { name: 'NoSuchKey' });
    const handle = vi.fn(async () => {}).mockRejectedValueOnce(missing);
    await using local = await startLocal({
      handlers: {
        'orders.fifo': fifoHandler({ parse: String, handle, observe: onAws().observe }),
      },
    });

    await local.queue('orders.fifo').send({}, { group: 'a' });
    await local.runUntilIdle();

    expect(extractMetrics(printed)).toEqual([
      'not-found-retried shop 1',
      'not-found-retried shop own 1',
    ]);
  });
});

describe('a function without monitoring', () => {
  it('only logs', () => {
    vi.stubEnv('LANEKEEPER_METRICS', undefined);

    expect(measure(sampleEvents['message-dead-lettered'])).toEqual([]);
    expect(printed).toHaveLength(1);
  });
});
