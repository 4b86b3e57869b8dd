import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import { fatal } from '../../../lib/core/failures/failure.ts';
import { overrideBackend } from '../../../lib/core/ports/backend.ts';
import { combineObservers } from '../../../lib/core/telemetry/index.ts';
import type { TelemetryEvent } from '../../../lib/core/telemetry/telemetry-event.ts';
import { minutes } from '../../../lib/core/time.ts';
import { permanent } from '../../../lib/index.ts';
import { createJobId } from '../../../lib/jobs/row/job-row.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { extractMetrics } from '../../support/embedded-metrics.ts';
import { createQueueHandler, defineQueues } from '../../support/queues.ts';
import { sampleEvents } from '../../support/telemetry-events.ts';

let printed: string[] = [];
beforeEach(() => {
  printed = [];
  vi.stubEnv('LANEKEEPER_METRICS', '{"construct":"shop","name":"own"}');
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

const job = createJobId('copy-all', 'a');
const succeeded = { ...sampleEvents['job-succeeded'], job };

describe('a monitored function', () => {
  it.each<[TelemetryEvent['kind'], object, string[]]>([
    ['job-succeeded', { job }, ['succeeded shop copy-all 1']],
    ['job-failed', { job, failure: permanent('declined', '') }, ['failed shop copy-all 1']],
    ['job-failed', { job, failure: fatal('child-failed', '') }, ['failed shop copy-all 1']],
    ['job-crashed', { job, failingFor: minutes(9) }, ['retried shop copy-all 1']],
    [
      'job-crashed',
      { job, failingFor: minutes(10) },
      ['retried shop copy-all 1', 'faults shop copy-all 1'],
    ],
    ['job-crashed', { job, failingFor: undefined }, []],
    ['row-malformed', { key: `job#${job}` }, ['faults shop copy-all 1']],
    ['scheduled-runs-skipped', { reason: 'late' }, ['faults shop copy 1']],
    ['job-message-invalid', {}, ['faults shop own 1']],
    ['message-failed', { failingFor: minutes(9) }, []],
    ['message-failed', { failingFor: minutes(10) }, ['faults shop own 1']],
    ['outbox-measured', { oldest: minutes(4) }, ['ran shop own 1']],
    ['outbox-measured', { oldest: minutes(5) }, ['ran shop own 1', 'events-late shop 1']],
    ['engine-late', {}, ['engine-late shop 1']],
    ['timer-failed', {}, ['engine-late shop 1']],
    ['write-refused', {}, []],
  ])('counts %s (%#)', (kind, fields, metrics) => {
    expect(measure({ ...sampleEvents[kind], ...fields })).toEqual(metrics);
  });

  it('gives a line the level and time that Lambda’s JSON format needs, and no field of the event', () => {
    const event = succeeded;
    measure(event);

    expect(JSON.parse(printed[0] ?? '')).toEqual({
      _aws: expect.objectContaining({ Timestamp: event.at }),
      level: 'WARN',
      timestamp: new Date(event.at).toISOString(),
      construct: 'shop',
      name: 'copy-all',
      succeeded: 1,
    });
  });

  it('counts an event once if its observer passes it on to that of another backend', () => {
    const seen: TelemetryEvent[] = [];
    const observe = combineObservers(onAws().observe, (event) => void seen.push(event));

    expect(measure(succeeded, onAws({ observe }))).toEqual(['succeeded shop copy-all 1']);
    expect(seen).toEqual([succeeded]);
  });

  it('writes metrics although the handler has an observer of its own that throws', async () => {
    const fail = () => {
      throw permanent('broken', 'it is broken');
    };
    await using local = await startLocal({
      ...defineQueues({
        'orders.fifo': (backend) =>
          createQueueHandler(
            { parse: String, observe: fail, handle: fail, poison: 'block' },
            { ...overrideBackend(backend, {}), withMetrics: onAws().withMetrics },
          ),
      }),
    });

    await local.queue('orders.fifo').send({}, { group: 'a' });
    await local.clock.advance(minutes(1));

    expect(extractMetrics(printed)).toEqual(['blocked shop own 1']);
  });
});

describe('a function without monitoring', () => {
  it('only logs', () => {
    vi.stubEnv('LANEKEEPER_METRICS', undefined);

    expect(measure(sampleEvents['job-failed'])).toEqual([]);
    expect(printed).toHaveLength(1);
  });
});
