import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import {
  type Backend,
  defineJob,
  minutes,
  permanent,
  seconds,
  type TelemetryEvent,
  transient,
} from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { subscribeHandler } from '../support/consumers.ts';
import { createQueueHandler } from '../support/queues.ts';

const importJob = defineJob({
  name: 'import',
  input: v.object({ rows: v.number() }),
  group: () => 'imports',
  async run(job) {
    await job.progress({ rows: job.input.rows });
    const file = await job.writeFile('rows.txt', 'row\n'.repeat(job.input.rows), {
      contentType: 'text/plain',
    });
    return job.complete({ file, output: { rows: job.input.rows } });
  },
});

const mailJob = defineJob({
  name: 'mail',
  input: v.object({ to: v.string() }),
  async run(job) {
    if (job.input.to === '') throw permanent('no-recipient', 'a mail needs a recipient');
    if (job.generation === 1) return job.retryLater({ after: seconds(5) });
    if (job.generation === 2) throw transient('greylisted', 'come back later');
    return { generation: job.generation };
  },
});

/** Serializes a telemetry event, including the messages of its errors. */
const serializeEvent = (event: TelemetryEvent): string =>
  JSON.stringify(event, (_, value: unknown) =>
    value instanceof Error ? { ...value, message: value.message } : value,
  );

/** Runs several jobs with many faults. Returns the telemetry, the consumed events and the triggered faults. */
async function runWithFaults(seed: number) {
  const telemetry: string[] = [];
  const bodies: string[] = [];
  const consumer = (backend: Backend) =>
    createQueueHandler(
      {
        parse: (text) => text,
        async handle(message) {
          bodies.push(message.body);
        },
      },
      backend,
    );
  await using local = await startLocal({
    seed,
    jobs: [importJob, mailJob],
    consumers: [subscribeHandler('consumer', consumer)],
    workers: 3,
    observe: (event) => void telemetry.push(serializeEvent(event)),
  });
  const { faults, jobs, clock } = local;
  faults.crash({ at: 'handle', when: 'before' });
  faults.crash({ at: 'mark-reconciled', when: 'before' });
  faults.loseResponse('complete');
  faults.loseResponse('publish');
  faults.deliverTwice('consumer.fifo');
  const frozen = faults.freeze({ at: 'write', when: 'after' });

  for (const key of ['a', 'b', 'c'])
    await jobs.submit(importJob, { key, input: { rows: key.charCodeAt(0) } });
  for (const to of ['ada', 'bob', '', 'eve', 'joe'])
    await jobs.submit(mailJob, { key: `to ${to}`, input: { to } });
  await clock.advance(seconds(30));
  faults.outage('s3', minutes(2));
  await jobs.submit(importJob, { key: 'd', input: { rows: 4 } });
  await clock.advance(minutes(20));
  frozen.thaw();
  const result = await local.runUntilIdle();

  return { result, telemetry, bodies, triggeredFaults: local.triggeredFaults() };
}

describe('a local environment', () => {
  it('produces identical runs for the same seed', async () => {
    for (const seed of [1, 2, 3]) {
      const first = await runWithFaults(seed);

      expect(await runWithFaults(seed)).toEqual(first);
      expect(first.result).toEqual({ kind: 'idle' });
      expect(first.bodies.length).toBeGreaterThan(9);
    }
  });

  it('triggers the injected faults and reports how the jobs went', async () => {
    const { triggeredFaults, telemetry } = await runWithFaults(1);

    const kinds = new Set(triggeredFaults.map(({ kind }) => kind));
    for (const kind of ['crash', 'freeze', 'thaw', 'loseResponse', 'deliverTwice', 'outage'])
      expect(kinds).toContain(kind);
    const telemetryKinds = new Set(
      telemetry.map((line) => (JSON.parse(line) as TelemetryEvent).kind),
    );
    for (const kind of ['job-crashed', 'job-failed', 'job-succeeded', 'job-waiting'])
      expect(telemetryKinds).toContain(kind);
  });

  it('produces different runs for different seeds', async () => {
    const runs = await Promise.all([1, 2, 3].map(runWithFaults));

    const published = new Set(runs.map(({ bodies }) => bodies.join('\n')));
    expect(published.size).toBe(3);
  });
});

describe('the timeout of local functions', () => {
  it.each([-1, Number.NaN, '1m'])('is refused at start if it is %s', async (timeout) => {
    const start = startLocal({ jobs: [importJob], timeout: timeout as never });

    await expect(start).rejects.toMatchObject({ code: 'mapping-invalid' });
  });
});
