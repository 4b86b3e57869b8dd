import { text } from 'node:stream/consumers';
import { defineJob, hours, minutes, transient } from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { getFile } from '../support/job-file.ts';
import { request, task } from '../support/tasks.ts';

const first = request('ada', 1);
const plainText = { contentType: 'text/plain' };

/** Defines a job that returns the number of its input, and counts its runs. */
function defineCounted() {
  const counter = { runs: 0 };
  const job = defineJob({
    name: 'count',
    input: task,
    async run({ input: { n } }) {
      counter.runs += 1;
      return { n };
    },
  });
  return { job, counter };
}

describe('a worker', () => {
  it('publishes one event with the data of the completion', async () => {
    const { job } = defineCounted();
    await using local = await startLocal({ jobs: [job] });
    local.faults.crash({ at: 'complete', when: 'after' });
    await local.jobs.submit(job, first);

    await local.runUntilIdle();

    expect(local.triggeredFaults()).toMatchObject([{ kind: 'crash' }]);
    expect(local.events(job)).toMatchObject([
      { type: 'count.succeeded', sequence: 1, job: { version: 3, generation: 1 }, data: { n: 1 } },
    ]);
  });

  it('acknowledges a duplicate job message without running the job again', async () => {
    const { job, counter } = defineCounted();
    await using local = await startLocal({ jobs: [job] });
    local.faults.deliverTwice('job-count.fifo');
    await local.jobs.submit(job, first);

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(counter.runs).toBe(1);
    expect(local.telemetry('message-repeated')).toHaveLength(1);
  });

  it('recognizes its own completion when it sends it again', async () => {
    const { job, counter } = defineCounted();
    await using local = await startLocal({ jobs: [job] });
    local.faults.loseResponse('complete');
    await local.jobs.submit(job, first);

    await local.runUntilIdle();

    expect(local.telemetry('response-lost')).toHaveLength(1);
    expect(local.telemetry('job-succeeded')).toHaveLength(1);
    expect(local.telemetry('write-refused')).toEqual([]);
    expect([counter.runs, local.events(job).length]).toEqual([1, 1]);
  });
});

describe('a job whose own call to AWS is throttled', () => {
  it('is retried after an outage without counting towards a limit', async () => {
    const job = defineJob({
      name: 'call',
      input: task,
      retry: { maxAttempts: 2 },
      async run({ generation }) {
        // This failure would fail the job if it were not the first.
        if (generation === 102) throw transient('busy', 'once');
        if (generation === 103) return;
        throw Object.assign(new Error('slow down'), { name: 'ThrottlingException', $metadata: {} });
      },
    });
    await using local = await startLocal({ jobs: [job] });
    await local.jobs.submit(job, first);

    await local.runUntilIdle();

    expect(await local.jobs.get(job, first.key)).toMatchObject({
      status: 'succeeded',
      generation: 103,
    });
  });
});

describe('writeFile', () => {
  it('accepts the same bytes twice under one name, and never overwrites them with others', async () => {
    const files: unknown[] = [];
    const job = defineJob({
      name: 'write',
      input: task,
      async run(job) {
        for (const content of ['x', 'x', 'other'])
          files.push(await job.writeFile('file', content, plainText));
      },
    });
    await using local = await startLocal({ jobs: [job] });
    await local.jobs.submit(job, first);

    await local.runUntilIdle();

    expect(files).toEqual([files[0], files[0]]);
    expect(await local.jobs.get(job, first.key)).toMatchObject({
      status: 'failed',
      failure: { code: 'file-taken' },
    });
  });
});

describe('the sweeper', () => {
  it('never deletes an object that can still become the result, however old it is', async () => {
    const job = defineJob({
      name: 'write',
      input: task,
      runOn: 'container',
      timeout: hours(6),
      async run(job) {
        const file = await job.writeFile('file', `attempt ${job.generation}`, plainText);
        if (job.generation === 1) throw transient('busy', 'once');
        await local.clock.sleep(hours(3));
        return job.complete({ file });
      },
    });
    await using local: LocalEnvironment = await startLocal({ jobs: [job] });
    await local.jobs.submit(job, first);

    await local.clock.advance(minutes(170));
    expect(await local.jobs.get(job, first.key)).toMatchObject({
      status: 'running',
      generation: 2,
    });
    await local.clock.advance(hours(3));

    const file = await getFile(local.jobs, job, first.key);
    expect(file && (await text(file.open()))).toBe('attempt 2');
    expect(local.telemetry('leftover-files-deleted')).toMatchObject([{ count: 1 }]);
  });
});
