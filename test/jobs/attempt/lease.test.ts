import * as v from 'valibot';
import { beforeEach, describe, expect, it } from 'vitest';
import { defineJob, hours, minutes, seconds, transient } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { type CountRun, completeWithInput } from '../../support/count-job.ts';
import { testTime } from '../../support/job-rows.ts';
import { listKeys } from '../helpers.ts';
import { LeasedJob, type Network, networks } from '../leased-job.ts';

let job: LeasedJob;
beforeEach(() => {
  job = new LeasedJob();
});

const at = (count: number) => testTime(seconds(count));
const countEvents = (kind: string) => job.backend.kinds().filter((each) => each === kind).length;
const uncounted = { status: 'waiting', reason: 'retry', failures: 0, crashes: 0 };

const delayResponse =
  (count: number): Network =>
  (send) =>
    send().finally(() => job.sleep(count));
const delayRequest =
  (count: number): Network =>
  (send) =>
    job.sleep(count).then(send);

describe('the lease of a job in a container', () => {
  it('lasts 3 minutes, and is renewed every minute until the job ends', async () => {
    await job.start(job.workFor(200));
    const claimed = job.row;
    expect(claimed).toMatchObject({ leaseUntil: at(180) });
    await job.advance(190);
    expect(job.row).toEqual({ ...claimed, leaseUntil: at(360) });
    await job.advance(10);

    expect(job.renewals).toEqual([60, 120, 180]);
    expect(job.log).toEqual(['deleted at 200']);
    expect(job.backend.clock.next()).toBeUndefined();
  });

  it.each(['down', 'silent', 'hanging'] as const)(
    'is renewed every 5 seconds while DynamoDB is %s',
    async (name) => {
      await job.start(job.workFor(140));
      await job.advance(67, networks[name]);
      await job.advance(100, networks.up);

      expect(job.renewals).toEqual([60, 65, 70, 130]);
    },
  );

  it('counts from the sending of the renewal', async () => {
    await job.start(job.workFor(140));
    await job.advance(130, delayResponse(4));

    expect(job.renewals).toEqual([60, 120]);
  });

  it('is confirmed by a renewal that is refused because it arrived twice', async () => {
    await job.start(job.workFor(140));
    await job.advance(140, (send) => send().then(send));

    expect(job.renewals).toEqual([60, 120]);
    expect(job.log).toEqual(['deleted at 140']);
  });

  it.each([
    ['renewal', delayRequest],
    ['response', delayResponse],
  ])('is not shortened by a late %s', async (_, delay) => {
    await job.start(job.workFor(140));
    await job.advance(60, delay(20));
    await job.advance(30, networks.up);
    expect(job.row).toMatchObject({ leaseUntil: at(245) });
    await job.advance(50);

    expect(job.renewals).toEqual([60, 65, 125]);
  });

  it('is not lost by a renewal that arrives after the end of the attempt', async () => {
    await job.start(async () => {
      await job.sleep(61);
      throw new Error('broken');
    });
    await job.advance(60, delayRequest(20));
    await job.advance(10, networks.up);
    await job.retry();
    await job.advance(100);

    expect(job.log).toEqual(['deleted at 61']);
    expect(countEvents('write-refused')).toBe(0);
  });

  it('brings a cancel request to the code', async () => {
    await job.start(job.workFor(200));
    await job.cancel();
    await job.advance(200);

    expect(job.log).toEqual(['cancelled at 60', 'deleted at 60']);
    expect(job.row).toMatchObject({ status: 'cancelled' });
  });

  it('ends when a renewal is refused after a retry by force', async () => {
    await job.start(job.workFor(200));
    await job.retry(true);
    await job.advance(200);

    expect(job.log).toEqual(['superseded at 60', 'returned at 60']);
    expect(job.renewals).toEqual([60]);
    expect(job.backend.telemetry).toContainEqual(
      expect.objectContaining({ kind: 'write-refused', action: 'renew' }),
    );
  });

  it('frees the group but not the slot of code that ignores a cancel by force', async () => {
    await job.start(() => new Promise(() => {}));
    await job.cancel(true);
    await job.advance(200);

    expect(job.log).toEqual(['cancelled at 60', 'slot held at 61', 'deleted at 61']);
  });
});

describe('a job in a container without DynamoDB', () => {
  it.each(['down', 'silent'] as const)(
    'sends its outcome until it gets a response (%s)',
    async (name) => {
      await job.start(job.workFor(10));
      await job.advance(599, networks[name]);
      await job.advance(10, networks.up);

      expect(job.row).toMatchObject({ status: 'succeeded', generation: 1 });
      expect(job.row['changedAt']).toBeGreaterThan(at(598));
      expect(countEvents('write-delayed')).toBe(1);
    },
  );

  it('saves a step after the outage, without running it again', async () => {
    await job.start(async ({ step }) => {
      await step('work', () => job.sleep(10));
      await job.sleep(1);
    });
    await job.advance(604, networks.down);
    await job.advance(10, networks.up);

    expect(job.log).toEqual(['deleted at 606']);
    expect(countEvents('step-saved')).toBe(1);
    expect(job.reads).toBe(1);
  });

  it('warns once in each outage', async () => {
    await job.start(job.workFor(1_000));
    for (const name of ['down', 'up', 'silent'] as const) await job.advance(100, networks[name]);

    expect(countEvents('write-delayed')).toBe(2);
  });

  it('gives up saving its outcome at a shutdown', async () => {
    await job.start(job.workFor(10));
    await job.advance(102, networks.down);
    job.shutdown.abort(transient('shutdown', 'the worker stops'));
    await job.advance(10);

    expect(job.log).toEqual(['shutdown at 102', 'returned at 102']);
  });

  it('gives up saving its outcome once SQS may make its message visible', async () => {
    job.hiddenUntil = 300;
    await job.start(job.workFor(10));
    await job.advance(400, networks.down);

    expect(job.log).toEqual(['returned at 295']);
  });

  it.each([
    [0, 178],
    [300, 298],
  ])('whose message is hidden until %i s stops at %i s, uncounted', async (hiddenUntil, end) => {
    job.hiddenUntil = hiddenUntil;
    await job.start(job.workFor(1_000));
    await job.advance(end - 1, networks.hanging);
    await job.advance(100, networks.up);

    expect(job.log).toEqual([`lease-expired at ${end}`, `deleted at ${end}`]);
    expect(job.row).toMatchObject(uncounted);
    expect(countEvents('lease-expired')).toBe(1);
  });

  it('goes on if SQS confirms an extension during its last renewal', async () => {
    job.hiddenUntil = 180;
    await job.start(job.workFor(1_000));
    await job.advance(175, networks.down);
    job.hiddenUntil = 350;
    await job.advance(200);

    expect(job.log[0]).toBe('lease-expired at 348');
  });
});

describe('a job whose container was frozen for longer than its lease', () => {
  type Work = (attempt: Parameters<CountRun>[0], effects: string[]) => Promise<unknown>;
  const works: [string, Work][] = [
    ['an upload', ({ writeFile }) => writeFile('a.txt', 'text', { contentType: 'text/plain' })],
    [
      'an empty upload',
      ({ writeFile }) => writeFile('a.txt', [] as never, { contentType: 'text/plain' }),
    ],
    ['a step', ({ step }, effects) => step('charge', () => effects.push('charged'))],
    ['a progress note', ({ progress }) => progress('half')],
  ];

  /** Starts a job that wakes up at second 601, and returns a function that counts its effects. */
  async function freezeBefore(work: Work) {
    const effects: string[] = [];
    job.hiddenUntil = 180;
    await job.start(async (attempt) => {
      await job.sleep(1);
      job.frozenFor = 600;
      await work(attempt, effects);
      return job.workFor(20)(attempt);
    });
    return async () =>
      effects.length + (await listKeys(job.backend.bucket)).length + Number('progress' in job.row);
  }

  it.each(works)('renews it before %s', async (_, work) => {
    const countEffects = await freezeBefore(work);
    await job.advance(3, delayResponse(3));
    expect(await countEffects()).toBe(0);
    await job.advance(2, networks.up);

    expect(await countEffects()).toBe(1);
    expect(job.renewals).toEqual([601]);
  });

  it.each(works)('learns that it has lost the job before %s', async (_, work) => {
    const countEffects = await freezeBefore(work);
    await job.retry(true);
    await job.advance(10);

    expect(await countEffects()).toBe(0);
    expect(job.log).toEqual(['superseded at 601', 'returned at 601']);
  });

  it.each(works)('stops before %s if the renewal gets no response', async (_, work) => {
    const countEffects = await freezeBefore(work);
    await job.advance(2, networks.hanging);
    await job.advance(10, networks.up);

    expect(await countEffects()).toBe(0);
    expect(job.log).toEqual(['lease-expired at 606', 'deleted at 606']);
    expect(job.row).toMatchObject(uncounted);
  });

  it('does not start its code after a claim that is out of date', async () => {
    job.hiddenUntil = 180;
    job.network = delayResponse(600);
    await job.start(async () => ({ n: job.log.push('started') }));
    await job.retry(true);
    await job.advance(700, networks.up);

    expect(job.log).toEqual(['returned at 600']);
  });
});

describe('a job of hours in the local environment', () => {
  const long = defineJob({
    name: 'count',
    input: v.object({ n: v.number() }),
    group: () => 'g',
    timeout: hours(11),
    runOn: 'container',
    run: completeWithInput,
  });

  async function startLongJob(duration = hours(1)) {
    const local = await startLocal({ jobs: [long] });
    local.faults.slow('handle', duration);
    await local.jobs.submit(long, { key: 'a', input: { n: 1 } });
    await local.clock.advance(minutes(5));
    return local;
  }

  it.each(['dynamodb', 'sqs'] as const)('outlives 30 minutes without %s', async (service) => {
    await using local = await startLongJob();
    local.faults.outage(service, minutes(30));

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    expect(await local.jobs.get(long, 'a')).toMatchObject({ status: 'succeeded', generation: 1 });
  });

  it('is not stalled, and neither is the job behind it', async () => {
    await using local = await startLongJob(hours(3));
    await local.jobs.submit(long, { key: 'b', input: { n: 2 } });
    await local.clock.advance(hours(3));

    for (const kind of ['job-overdue', 'engine-late', 'wait-repaired'] as const)
      expect(local.telemetry(kind)).toEqual([]);
    expect(local.telemetry('job-succeeded')).toMatchObject([{ generation: 1 }, { generation: 1 }]);
  });

  it('is retried as soon as the lease of a crashed worker has ended', async () => {
    await using local = await startLongJob();
    local.faults.crash({ at: 'commit', when: 'after', functionName: 'job-count' });
    await local.runUntilIdle();

    // The crash comes right after a renewal. The next worker allows 2 seconds for clock skew, and 1 for SQS.
    expect(local.telemetry('job-crashed')).toMatchObject([{ leaseExpiredFor: seconds(3) }]);
  });

  it('hears of a cancel within 30 seconds', async () => {
    await using local = await startLongJob();
    await local.jobs.submit(long, { key: 'b', input: { n: 2 } });
    await local.jobs.cancel(long, 'a', { force: true });
    await local.clock.advance(seconds(30));

    expect(await local.jobs.get(long, 'b')).toMatchObject({ status: 'succeeded' });
  });
});
