import { describe, expect, it } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { hours, minutes } from '../../../lib/index.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';
import { completeWithInput, countJob, runRelay, runTimer } from '../../support/count-job.ts';
import { advanceClock, deliverLastJobMessage } from '../helpers.ts';
import { LeasedJob, networks } from '../leased-job.ts';
import { stepsJob, submitSteps } from '../steps/helpers.ts';

/** Runs an attempt of which nothing arrives after its claim, and lets the timer find the expired lease. */
async function crashOnce(codeVersion = 1) {
  const job = await submitSteps(
    async () => {
      store.commit = async () => ({ kind: 'unconfirmed' });
    },
    { codeVersion },
  );
  const { backend } = job;
  const { store } = backend;
  const { commit } = store;
  await job.deliver();
  store.commit = commit;
  backend.deployed['steps'] ??= {};
  advanceClock(backend, minutes(4));
  await runTimer(backend);
  expect(job.row()).toMatchObject({ status: 'queued', crashes: 1 });
  return job;
}

describe('a job whose worker has crashed', () => {
  it('waits for the code that began it, if that was rolled back meanwhile', async () => {
    const job = await crashOnce(2);
    const deploy = (codeVersion: number) => stepsJob(async () => codeVersion, { codeVersion });

    expect(await job.deliver(deploy(1))).toMatchObject({ status: 'waiting' });
    expect(await job.deliver(deploy(2))).toMatchObject({ status: 'succeeded', output: 2 });
    expect(job.row()).toMatchObject({ generation: 2, crashes: 1, failures: 0 });
  });

  it('is retried in a function, if a deployment has moved it there from its container', async () => {
    const container = new LeasedJob();
    const { backend } = container;
    await container.start(container.workFor(3_600));
    await container.advance(600, networks.hanging);
    backend.deployed['count'] ??= {};

    await runTimer(backend);
    expect(container.row).toMatchObject({ status: 'running', crashes: 0 });
    // The first delivery finds the crash, and the second one is the retry.
    await deliverLastJobMessage(backend, countJob(completeWithInput));
    await deliverLastJobMessage(backend, countJob(completeWithInput));

    expect(container.row).toMatchObject({ status: 'succeeded', crashes: 1 });
    expect(container.row).not.toHaveProperty('renewsLease');
  });

  it('can be erased after a cancel, and its message then starts nothing', async () => {
    const { backend, jobs, job, row, deliver } = await crashOnce();
    await jobs.cancel(job, 'a');
    await runRelay(backend);
    advanceClock(backend, hours(1));

    await eraseJob(backend, createJobId('steps', 'a'), { reason: 'on request' });

    expect(await deliver()).toMatchObject({ status: 'erased', isAcknowledged: true });
    expect(row()).toMatchObject({ generation: 1, eraseReason: 'on request' });
  });
});
