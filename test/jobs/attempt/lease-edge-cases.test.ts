import { beforeEach, describe, expect, it } from 'vitest';
import { permanent, seconds } from '../../../lib/index.ts';
import { interpretRenewal } from '../../../lib/jobs/attempt/lease.ts';
import { runningJob, toRow } from '../../support/job-rows.ts';
import { LeasedJob, networks } from '../leased-job.ts';

let job: LeasedJob;
beforeEach(() => {
  job = new LeasedJob();
  job.hiddenUntil = 0;
});

const listWarnings = () =>
  job.backend.telemetry.flatMap((event) =>
    event.kind === 'write-delayed' ? event.failure.message : [],
  );

describe('a refused renewal', () => {
  it.each([
    [{}, 'confirmed'],
    [{ generation: 2 }, 'superseded'],
    [{ status: 'succeeded' }, 'unconfirmed'],
    [{ schema: 2 }, 'unconfirmed'],
  ])('whose row differs by %j is %s', (fields, kind) => {
    const row = { ...toRow(runningJob()), ...fields };

    expect(interpretRenewal(runningJob(), { kind: 'refused', index: 0, row }).kind).toBe(kind);
  });
});

describe('a renewed lease', () => {
  it('shortens its other times if it is short itself', async () => {
    job.leaseDuration = seconds(12);
    await job.start(job.workFor(100));
    await job.advance(100, networks.silent);

    expect(job.renewals).toEqual([4, 6, 8, 9]);
    expect(job.log[0]).toBe('lease-expired at 11');
    expect(listWarnings()).toEqual([expect.stringContaining('DynamoDB did not confirm')]);
  });

  it('refuses the requests of code that goes on after it has expired', async () => {
    let error: unknown;
    await job.start(async ({ writeFile }) => {
      async function* slowData() {
        await job.sleep(200);
        yield 'text';
      }
      error = await writeFile('a.txt', slowData(), { contentType: 'text/plain' }).catch(
        (cause) => cause,
      );
    });
    await job.advance(200, networks.down);

    expect(error).toMatchObject({
      code: 'lease-expired',
      action: 'retry-uncounted',
      message: expect.stringContaining(String(job.row['id'])),
    });
  });

  it('lets no request pass on a response from before a freeze', async () => {
    await job.start(async ({ step }) => {
      await job.sleep(61);
      job.frozenFor = 600;
      await step('charge', () => job.log.push('charged'));
    });
    await job.advance(60, (send) => send().finally(() => job.sleep(2)));
    await job.advance(20, networks.down);

    expect(job.renewals).toEqual([60, 661]);
    expect(job.log).toEqual(['lease-expired at 666', 'returned at 666']);
  });

  it('gets a last try after every freeze', async () => {
    await job.start(job.workFor(200));
    for (const frozenFor of [600, 1_200]) {
      job.frozenFor = frozenFor;
      await job.advance(100);
    }

    expect(job.log).toEqual(['deleted at 1400']);
  });

  it('is not renewed after a freeze that outlasts the attempt', async () => {
    await job.start(job.workFor(200));
    job.frozenFor = 7 * 3_600;
    await job.advance(100);

    expect(job.renewals).toEqual([]);
  });

  it('does not warn of a renewal that fails after the job has ended', async () => {
    await job.start(job.workFor(61));
    await job.advance(60, () => job.sleep(3).then(networks.down));
    await job.advance(10, networks.up);

    expect(listWarnings()).toEqual([]);
  });

  it('does not repeat the write of an outcome that is invalid', async () => {
    await job.start(job.workFor(10));
    await job.advance(100, async () => {
      job.network = networks.up;
      throw permanent('write-invalid', 'the write is invalid');
    });

    expect(job.row).toMatchObject({ status: 'failed', failure: { code: 'write-invalid' } });
  });

  it('leaves no alarm behind if the write of the outcome is refused', async () => {
    await job.start(job.workFor(10));
    await job.retry(true);
    await job.advance(10);

    expect(job.log).toEqual(['superseded at 10', 'returned at 10']);
    expect(job.backend.clock.next()).toBeUndefined();
  });
});
