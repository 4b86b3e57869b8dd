// `npm run test:suite -- long-job`: a job of 20 minutes must outlive a 10-minute outage of DynamoDB. It runs on the emulator in
// real time, with the real lease of 3 minutes. A second worker, which has no outage, must not get the job.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { overrideBackend } from '../../../lib/core/ports/backend.ts';
import { createJobs, minutes, type Observer } from '../../../lib/index.ts';
import { readJobRow } from '../../../lib/jobs/row/job-row.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { startWorker } from '../../../lib/worker/index.ts';
import { setup } from '../../aws/emulator.ts';
import { stopClock } from '../../aws/support/clocks.ts';
import { startProxy } from '../../aws/support/proxy.ts';
import { countMessages } from '../../aws/support/queues.ts';
import { createTestResources } from '../../aws/support/resources.ts';
import { countJob } from '../../support/count-job.ts';

const job = countJob(
  async ({ signal }) => {
    await sleep(minutes(20), undefined, { signal });
  },
  { timeout: minutes(60), runOn: 'container' },
);

const stopEmulator = await setup();
try {
  await runThroughOutage();
} finally {
  await stopEmulator?.();
}

async function runThroughOutage(): Promise<void> {
  await using proxy = await startProxy();
  const { backend, connectVia, url, id } = await submitJob();
  const kinds: string[] = [];
  const observe: Observer = ({ kind }) => void kinds.push(kind);
  const stop = new AbortController();
  const start = (via: typeof backend) =>
    startWorker({
      queues: { [url]: createHandlerOn(job, overrideBackend(via, { observe })) },
      signal: stop.signal,
    });

  const workers = [start(connectVia(proxy.url))];
  const leasesLeft: number[] = [];
  for (let minute = 0.5; minute < 21; minute++) {
    await sleep(minutes(Math.min(minute, 1)));
    if (workers.length === 1) workers.push(start(backend));
    const isDown = minute > 4 && minute < 14;
    proxy.setOutage(isDown);
    const { status, generation, leaseUntil = 0 } = (await readJobRow(backend.store, id)) ?? {};
    const left = Math.round((leaseUntil - Date.now()) / 1_000);
    leasesLeft.push(left);
    console.log(
      `minute ${minute}: ${status}, generation ${generation}, lease ${left} s, DynamoDB ${isDown ? 'down' : 'up'}`,
    );
  }
  stop.abort();
  await Promise.all(workers);

  const row = await readJobRow(backend.store, id);
  assert.deepEqual([row?.status, row?.generation], ['succeeded', 1]);
  assert.deepEqual(
    kinds.filter((kind) => /^(job|write|lease)-/.test(kind)),
    ['job-claimed', 'write-delayed', 'job-succeeded'],
  );
  assert.ok(Math.max(...leasesLeft) <= 180, 'the lease was longer than 3 minutes');
  assert.ok(Math.min(...leasesLeft) < 0, 'the outage did not outlast the lease');
  assert.ok(Number(leasesLeft.at(-1)) > 0, 'the lease was not renewed after the outage');
  assert.equal(await countMessages(url), 0);
  console.log('The job succeeded in generation 1.');
}

/** Submits the job, which also sends the job's message. */
async function submitJob() {
  const { backend, settings, connectVia } = await createTestResources();
  const submission = await createJobs(stopClock(backend)).submit(job, {
    key: 'long',
    input: { n: 1 },
  });
  const { id } = submission;
  const url = String(settings.targets?.['job-count']);
  return { backend, connectVia, url, id };
}
