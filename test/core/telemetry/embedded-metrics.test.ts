import * as v from 'valibot';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import { fatal } from '../../../lib/core/failures/failure.ts';
import { overrideBackend } from '../../../lib/core/ports/backend.ts';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { combineObservers } from '../../../lib/core/telemetry/index.ts';
import type { TelemetryEvent } from '../../../lib/core/telemetry/telemetry-event.ts';
import { minutes, seconds } from '../../../lib/core/time.ts';
import { defineConsumer, defineJob, defineQueue, permanent } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { applyMessageAction } from '../../../lib/tools/operations/queues/message-actions.ts';
import { extractMetrics } from '../../support/embedded-metrics.ts';
import { startLocalSource } from '../../support/local-source.ts';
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
    ['outbox-dropped', { job, call: 'submit' }, ['faults shop copy-all 1']],
    ['outbox-dropped', { job, call: 'notify' }, ['faults shop copy-all 1']],
    ['outbox-dropped', { job, call: 'cancel' }, []],
    ['outbox-dropped', { job, call: 'submit', failure: permanent('tenant-closed', 'no') }, []],
    ['scheduled-runs-skipped', { schedule: 'copy-all/daily', reason: 'tenant-closed' }, []],
    ['scheduled-runs-skipped', { reason: 'missed' }, []],
    ['scheduled-runs-skipped', { schedule: 'copy/@a\nb', reason: 'late' }, ['faults shop copy 1']],
    ['call-refused', { failure: fatal('input-invalid', '') }, ['faults shop own 1']],
    ['call-refused', { failure: fatal('job-notified', '') }, []],
    ['call-refused', { failure: fatal('submit-in-transaction', '') }, []],
    ['job-message-invalid', {}, ['faults shop own 1']],
    ['message-dead-lettered', { failure: fatal('row-malformed', '') }, []],
    ['message-failed', { failingFor: minutes(9) }, []],
    ['message-failed', { failingFor: minutes(10) }, ['faults shop own 1']],
    ['outbox-measured', { oldest: minutes(4) }, ['ran shop own 1']],
    ['outbox-measured', { oldest: minutes(5) }, ['ran shop own 1', 'events-late shop 1']],
    ['engine-late', {}, ['engine-late shop 1']],
    ['timer-failed', {}, ['engine-late shop 1']],
    ['job-not-deployed', {}, ['engine-late shop 1']],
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

describe.each(['lambda', 'container'] as const)('a dead letter on %s', (runOn) => {
  function startFailing(error: Error) {
    const handle = () => Promise.reject(error);
    const order = defineJob({ name: 'order', input: v.null(), async run() {} });
    const { local, source } = startLocalSource({
      jobs: [order],
      queues: [defineQueue({ name: 'mails', schema: v.null(), handle })],
      consumers: [defineConsumer({ name: 'audit', events: order, handle })],
      runOn,
      observe: onAws({ observe() {} }).observe,
    });
    async function finish() {
      await local.clock.advance(minutes(9));
      const faults = extractMetrics(printed).filter((line) => line === 'faults shop own 1').length;
      return { deadLetters: local.telemetry('message-dead-lettered').length, faults };
    }
    return {
      local,
      source,
      order,
      finish,
      [Symbol.asyncDispose]: () => local[Symbol.asyncDispose](),
    };
  }

  it.each([
    ['is a fault after a bug', new TypeError('a bug'), 2],
    ['is no fault after permanent', permanent('no-address', 'it is missing'), 0],
  ])('of a queue or a consumer %s', async (_, error, faults) => {
    await using shop = startFailing(error);

    await shop.local.queue('mails.fifo').send(null, { group: 'a' });
    await shop.local.jobs.submit(shop.order, { key: 'a', input: null });

    expect(await shop.finish()).toEqual({ deadLetters: 2, faults });
  });

  it('is no fault if an operator has skipped the message', async () => {
    await using shop = startFailing(new TypeError('a bug'));
    await shop.local.queue('mails.fifo').send(null, { group: 'a' });
    await shop.local.clock.advance(seconds(10));

    await applyMessageAction(shop.source, {
      kind: 'skip-message',
      queue: 'mails',
      group: 'a',
      reason: 'spam',
    });

    expect(await shop.finish()).toEqual({ deadLetters: 1, faults: 0 });
  });
});

describe('a function without monitoring', () => {
  it('only logs', () => {
    vi.stubEnv('LANEKEEPER_METRICS', undefined);

    expect(measure(sampleEvents['job-failed'])).toEqual([]);
    expect(printed).toHaveLength(1);
  });
});
