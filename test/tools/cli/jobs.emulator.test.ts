import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { createJobs } from '../../../lib/index.ts';
import { describeErasure } from '../../../lib/tools/operations/jobs/actions/erase.ts';
import { createStack } from '../../aws/support/deployment.ts';
import { reconcileStoredJob } from '../../aws/support/job-message-record.ts';
import { emulatorEndpoint, parseJsonLines, runCli, splitLines } from '../../support/cli.ts';
import {
  createCliDeployment,
  createFailedJob,
  createJobWithStaleWorker,
  createQueuedJob,
  createRunningJob,
  createSucceededJob,
  readJobRow,
  testJob,
} from './deployment.ts';

const { backend, settings, lanekeeper } = await createCliDeployment();
const missingId = createJobId('count', 'missing');

describe('lanekeeper jobs show', () => {
  it('shows a crash and the refused write of the stale worker', async () => {
    const id = await createJobWithStaleWorker(backend, 'zombie');

    const { stdout, stderr, code } = await lanekeeper('jobs', 'show', 'count', 'zombie');

    expect([code, stderr]).toEqual([0, '']);
    expect(splitLines(maskTimesAndIds(stdout))).toEqual([
      'The job succeeded <age> ago.',
      '',
      'job            count zombie',
      'status         succeeded',
      `id             ${id}`,
      'generation     2',
      'last change    <time> (<age> ago)',
      'attempts used  failures 0, crashes 1',
      'stored input   7 bytes in DynamoDB',
      `file           results/${id}/<1>/0000000002/<2>/n.txt, 1 byte, text/plain`,
      '',
      'START  TOOK  NAME  STATE  DETAILS',
      '<time>  <took>  Attempt 1  stopped  worker stopped, request id "request"',
      '<time>  <took>  Attempt 2  done     succeeded, request id "request"',
      '',
      'TIME  CHANGE  DETAIL',
      '<time>  Submitted',
      '<time>  Worker crashed  in attempt 1',
      '<time>  Event           count.succeeded, not published yet',
      '<time>  Write refused   Attempt 1 tried "complete" after it had lost the job',
      '',
      'FILE  BYTES  STATE',
      `results/${id}/<1>/0000000001/<3>/n.txt  5      unused`,
      `results/${id}/<1>/0000000002/<2>/n.txt  1      the result`,
    ]);
  });

  it('shows the input only with --data', async () => {
    const id = await createQueuedJob(backend, 'data', 4_711);

    const withoutData = await lanekeeper('jobs', 'show', id, '--json');
    const withData = await lanekeeper('jobs', 'show', id, '--data');

    expect(parseJsonLines(withoutData.stdout)).toMatchObject([
      { name: 'count', key: 'data', status: 'queued' },
    ]);
    expect(withoutData.stdout).not.toContain('4711');
    expect(withData.stdout).toContain('input          {"n":4711}');
  });

  it('finds the resources by the name of their stack', async () => {
    const id = await createQueuedJob(backend, 'by-stack');
    const stack = await createStack({ LanekeeperResources: { ...settings, mappings: {} } });
    const options = ['--stack', stack, '--endpoint', emulatorEndpoint, '--region', 'us-east-1'];

    const { stdout, code } = await runCli(['jobs', 'show', id, ...options]);

    expect([code, splitLines(stdout)[2]]).toEqual([
      0,
      expect.stringMatching(/^job +count by-stack$/),
    ]);
  });

  it('exits with 1 if the job does not exist', async () => {
    const { code, stdout, stderr } = await lanekeeper('jobs', 'show', missingId);

    expect(stderr).toMatch(/^job-missing: there is no job count-.*\n$/);
    expect([code, stdout]).toEqual([1, '']);
  });
});

describe('lanekeeper jobs cancel, retry and erase', () => {
  it.each([
    [
      'cancel',
      createQueuedJob,
      "(dry run):\n- A cancellation is final, so you can't retry the job",
    ],
    ['retry', createFailedJob, '(dry run):\n- The job runs again with the same input'],
    ['erase', createSucceededJob, "(dry run):\n- This permanently deletes the job's input"],
  ])(
    '%s --dry-run says what would happen, and changes nothing',
    async (action, createJob, preview) => {
      const id = await reconcileStoredJob(backend, await createJob(backend, `dry-${action}`));
      const before = await readJobRow(backend, id);

      const { stdout, code } = await lanekeeper(
        'jobs',
        action,
        id,
        '--reason',
        'test',
        '--dry-run',
      );

      expect(stdout).toContain(preview);
      expect(code).toBe(0);
      expect(await readJobRow(backend, id)).toEqual(before);
    },
  );

  it('cancels a queued job once, with the reason in its event', async () => {
    const id = await createQueuedJob(backend, 'cancel');

    const first = await lanekeeper('jobs', 'cancel', id, '--reason', 'not needed', '--yes');
    const second = await lanekeeper('jobs', 'cancel', 'count', 'cancel', '--json', '--yes');

    expect([first.code, first.stdout]).toEqual([0, 'count cancel: The job is cancelled.\n']);
    expect([second.code, parseJsonLines(second.stdout)]).toEqual([
      0,
      [
        {
          name: 'count',
          key: 'cancel',
          kind: 'unchanged',
          message: 'The job is already cancelled.',
          dryRun: false,
        },
      ],
    ]);
    expect(await readJobRow(backend, id)).toMatchObject({
      status: 'cancelled',
      events: [{ name: 'cancelled', json: '{"reason":"not needed"}' }],
    });
  });

  it('requests that a running job stops, and ends it with --force', async () => {
    const id = await createRunningJob(backend, 'force');

    const request = await lanekeeper('jobs', 'cancel', id, '--yes');
    const force = await lanekeeper('jobs', 'cancel', id, '--force', '--yes');

    expect(request.stdout).toBe(
      "count force: The job's worker is asked to stop, but the job may still do more work, or even succeed. To cancel the job without waiting for its worker, cancel it by force.\n",
    );
    expect([request.code, force.code, force.stdout]).toEqual([
      0,
      0,
      'count force: The job is cancelled. The job was running, so its code may still do more work, even beside the next job of the same group or limit.\n',
    ]);
    expect(await readJobRow(backend, id)).toMatchObject({ status: 'cancelled', generation: 2 });
  });

  it('takes a running job from its worker only with --force', async () => {
    const id = await createRunningJob(backend, 'take');

    expect((await lanekeeper('jobs', 'retry', id)).stdout).toContain('Only a retry by force');
    expect(await readJobRow(backend, id)).toMatchObject({ status: 'running', generation: 1 });

    expect((await lanekeeper('jobs', 'retry', id, '--force', '--yes')).code).toBe(0);
    await reconcileStoredJob(backend, id);
    expect(await readJobRow(backend, id)).toMatchObject({ status: 'queued', generation: 2 });
  });

  it('retries a job that failed, but not one that succeeded', async () => {
    const id = await createFailedJob(backend, 'retry');

    const retry = await lanekeeper('jobs', 'retry', id);
    const refusal = await lanekeeper('jobs', 'retry', await createSucceededJob(backend, 'done'));

    expect([retry.code, refusal.code]).toEqual([0, 1]);
    expect(await readJobRow(backend, id)).toMatchObject({
      status: 'queued',
      generation: 2,
      failures: 0,
    });
    expect(refusal.stdout).toContain('The job has already succeeded.');
  });

  it('erases a job that has ended, and deletes leftovers when it runs again', async () => {
    const id = await createJobWithStaleWorker(backend, 'erase');
    await reconcileStoredJob(backend, id);
    const incarnation = (await readJobRow(backend, id))?.['incarnation'];

    const first = await lanekeeper('jobs', 'erase', id, '--reason', 'request 7', '--yes');
    await backend.bucket.create(
      `results/${id}/${incarnation}/late`,
      Readable.from([Buffer.from('late')]),
      {
        contentType: 'text/plain',
        uploadId: 'late',
      },
    );
    const second = await lanekeeper(
      'jobs',
      'erase',
      id,
      '--reason',
      'request 7',
      '--json',
      '--yes',
    );
    const show = await lanekeeper('jobs', 'show', id, '--data');

    expect(first.stdout).toBe(
      'count erase: The job is erased. Deleted 2 files and 1 related row.\n',
    );
    expect(parseJsonLines(second.stdout)).toEqual([
      {
        name: 'count',
        key: 'erase',
        kind: 'already',
        objects: 1,
        left: 0,
        rows: 0,
        children: [],
        submitted: 0,
        dryRun: false,
      },
    ]);
    for (const prefix of [`inputs/${id}/`, `results/${id}/`])
      expect(await Readable.from(backend.bucket.list(prefix)).toArray()).toEqual([]);
    const row = await readJobRow(backend, id);
    expect(row).toMatchObject({
      status: 'succeeded',
      generation: 2,
      version: 7,
      lastEvent: 1,
      events: [],
      eraseReason: 'request 7',
    });
    expect(row).not.toHaveProperty('input');
    expect(await createJobs(backend).get(testJob, 'erase')).toMatchObject({ status: 'erased' });
    expect(show.stdout).toMatch(/succeeded, erased\n/);
    expect(show.stdout).toMatch(/erase reason +request 7/);
  });

  it('refuses to erase a job that has not ended', async () => {
    const id = await createQueuedJob(backend, 'unfinished');

    const { code, stderr } = await lanekeeper('jobs', 'erase', id, '--reason', 'test', '--yes');

    expect(stderr).toBe(
      `job-unfinished: job ${id} is queued, and only a finished job can be erased. Cancel it first. If one of your consumers reacts to cancellations, for example with a refund, let it finish before you erase the job\n`,
    );
    expect([code, (await readJobRow(backend, id))?.['status']]).toEqual([1, 'queued']);
  });

  it('reports the files of an erased job that only the cleanup may delete', () => {
    expect(describeErasure({ kind: 'changed', objects: 0, left: 2, rows: 1 })).toBe(
      'The job is erased. Deleted 0 files and 1 related row. The next cleanup deletes the remaining 2 files.',
    );
  });
});

/** Replaces times and ages with placeholders, and numbers the ULIDs in the order of their first appearance. */
function maskTimesAndIds(text: string): string {
  const ulidPattern = /\b[0-7][0-9A-Z]{25}\b/g;
  const ulids = [...new Set(text.match(ulidPattern))];
  return text
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, '<time>')
    .replace(/\d+ (s|min|h)(?= ago|\))/g, '<age>')
    .replace(ulidPattern, (ulid) => `<${ulids.indexOf(ulid) + 1}>`)
    .replace(/(?<=<time> {2})\d+ (s|min) +/g, '<took>  ')
    .replace(/^(START|TIME|FILE) .*/gm, (header) => header.replace(/ +/g, '  '));
}
