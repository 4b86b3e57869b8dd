import { Readable } from 'node:stream';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { formatErasure } from '../../lib/cli/jobs-change.ts';
import { formatJobs, parseJobFilter } from '../../lib/cli/jobs-list.ts';
import { createHandler } from '../../lib/definitions/create-handler.ts';
import { createJobs, defineJob, permanent } from '../../lib/index.ts';
import { createJobId } from '../../lib/jobs/job-row.ts';
import { followUpJob, readCommandRecord } from '../aws/support/command-record.ts';
import { createStack } from '../aws/support/deployment.ts';
import { emulatorEndpoint, parseJsonLines, runCli, splitLines } from '../support/cli.ts';
import { queuedJob, testTime } from '../support/job-rows.ts';
import {
  context,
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

describe('lanekeeper jobs list', () => {
  it('filters jobs by status, group and age', async () => {
    const queuedId = await createQueuedJob(backend, 'list-queued');
    const doneId = await createSucceededJob(backend, 'list-done');
    const payout = defineJob({
      name: 'payout',
      input: v.string(),
      group: { key: (customer) => customer, name: 'account' },
      run: async () => {},
    });
    for (const key of ['ada', 'bob']) await createJobs(backend).submit(payout, { key, input: key });

    const byStatus = await lanekeeper('jobs', 'list', 'count', '--status', 'queued');
    const byGroup = await lanekeeper('jobs', 'list', 'payout', '--group', 'bob', '--json');
    const byAge = await lanekeeper('jobs', 'list', 'count', '--older-than', '1h');

    expect([byStatus.code, byGroup.code, byAge.code]).toEqual([0, 0, 0]);
    expect(byStatus.stdout).toMatch(
      /^JOB +STATUS +LAST CHANGE +GEN +GROUP +KEY +WHAT IS HAPPENING\n/,
    );
    expect(byStatus.stdout).toContain(`${queuedId}  queued  `);
    expect(byStatus.stdout).not.toContain(doneId);
    expect(parseJsonLines(byGroup.stdout)).toMatchObject([
      { id: createJobId('payout', 'bob'), groupId: 'bob', generation: 0 },
    ]);
    expect(byAge.stdout).toBe('no jobs found\n');
  });

  it('stops at the limit, and says that there are more jobs', async () => {
    for (const key of ['limit-1', 'limit-2', 'limit-3']) await createQueuedJob(backend, key);

    const { stdout, stderr, code } = await lanekeeper(
      'jobs',
      'list',
      'count',
      '--limit',
      '2',
      '--json',
    );

    expect(parseJsonLines(stdout)).toHaveLength(2);
    expect(stderr).toContain(
      'stopped at 2. Add a filter, or raise --limit to include the others\n',
    );
    expect(code).toBe(0);
  });

  it('shows how long ago each job changed', () => {
    const job = queuedJob({ group: 'group#export#a' });

    expect(formatJobs([job], testTime(120_000))).toEqual([
      `${'JOB'.padEnd(job.id.length)}  STATUS  LAST CHANGE  GEN  GROUP  KEY  WHAT IS HAPPENING`,
      `${job.id}  queued  2 min ago    0    A      a    No worker has taken it yet`,
    ]);
  });

  it.each([
    [{}, true],
    [{ code: 'bad' }, false],
    [{ 'older-than': '1m' }, true],
    [{ 'older-than': '61s' }, false],
    [{ 'newer-than': '1m' }, true],
    [{ 'newer-than': '59s' }, false],
  ])('with %j, includes a job that was queued a minute ago: %s', (options, isIncluded) => {
    expect(parseJobFilter(options).matches(queuedJob(), testTime(60_000))).toBe(isIncluded);
  });
});

describe('lanekeeper jobs show', () => {
  it('shows a crash and the refused write of the stale worker', async () => {
    const id = await createJobWithStaleWorker(backend, 'zombie');

    const { stdout, stderr, code } = await lanekeeper('jobs', 'show', 'count', 'zombie');

    expect([code, stderr]).toEqual([0, '']);
    expect(splitLines(maskTimesAndIds(stdout))).toEqual([
      'It succeeded <age> ago.',
      '',
      `job            ${id}`,
      'key            zombie',
      'status         succeeded',
      'version        6, generation 2',
      'last change    <time> (<age> ago)',
      'attempts used  failures 0, crashes 1, interruptions 0',
      'stored input   7 bytes in the row',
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
      '<time>  Write refused   "complete" of attempt 1: attempt-ended in generation 2',
      '',
      'CANDIDATE  BYTES  STATE',
      `results/${id}/<1>/0000000001/<3>/n.txt  5      not promoted`,
      `results/${id}/<1>/0000000002/<2>/n.txt  1      promoted`,
    ]);
  });

  it('shows the input only with --data', async () => {
    const id = await createQueuedJob(backend, 'data', 4_711);

    const withoutData = await lanekeeper('jobs', 'show', id, '--json');
    const withData = await lanekeeper('jobs', 'show', id, '--data');

    expect(parseJsonLines(withoutData.stdout)).toMatchObject([{ job: { id, status: 'queued' } }]);
    expect(withoutData.stdout).not.toContain('4711');
    expect(withData.stdout).toContain('input          {"n":4711}');
  });

  it('finds the resources by the name of their stack', async () => {
    const id = await createQueuedJob(backend, 'by-stack');
    const stack = await createStack({ LanekeeperResources: { ...settings, mappings: {} } });
    const options = ['--stack', stack, '--endpoint', emulatorEndpoint, '--region', 'us-east-1'];

    const { stdout, code } = await runCli(['jobs', 'show', id, ...options]);

    expect([code, splitLines(stdout)[2]]).toEqual([0, `job            ${id}`]);
  });

  it('exits with 1 if the job does not exist', async () => {
    const { code, stdout, stderr } = await lanekeeper('jobs', 'show', missingId);

    expect(stderr).toMatch(/^job-missing: there is no job count-.*\n$/);
    expect([code, stdout]).toEqual([1, '']);
  });
});

describe('lanekeeper jobs cancel, retry and erase', () => {
  it.each([
    ['cancel', createQueuedJob, '(dry run): The job ends as cancelled'],
    ['retry', createFailedJob, '(dry run): It runs again with the same input'],
    ['erase', createSucceededJob, 'would be erased'],
  ])(
    '%s --dry-run says what would happen, and changes nothing',
    async (action, createJob, preview) => {
      const id = await followUpJob(backend, await createJob(backend, `dry-${action}`));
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

    const first = await lanekeeper('jobs', 'cancel', id, '--reason', 'not needed');
    const second = await lanekeeper('jobs', 'cancel', 'count', 'cancel', '--json');

    expect([first.code, first.stdout]).toEqual([0, `${id}: The job is cancelled.\n`]);
    expect([second.code, parseJsonLines(second.stdout)]).toEqual([
      0,
      [{ id, kind: 'unchanged', message: 'The job is already cancelled.' }],
    ]);
    expect(await readJobRow(backend, id)).toMatchObject({
      status: 'cancelled',
      events: [{ name: 'cancelled', json: '{"reason":"not needed"}' }],
    });
  });

  it('requests that a running job stops, and ends it with --force', async () => {
    const id = await createRunningJob(backend, 'force');

    const request = await lanekeeper('jobs', 'cancel', id);
    const force = await lanekeeper('jobs', 'cancel', id, '--force');

    expect(request.stdout).toBe(
      `${id}: Its worker is asked to stop. Only a cancel by force ends the job without its worker.\n`,
    );
    expect([request.code, force.code, force.stdout]).toEqual([
      0,
      0,
      `${id}: The job is cancelled.\n`,
    ]);
    expect(await readJobRow(backend, id)).toMatchObject({ status: 'cancelled', generation: 2 });
  });

  it('takes a running job from its worker only with --force', async () => {
    const id = await createRunningJob(backend, 'take');

    expect((await lanekeeper('jobs', 'retry', id)).stdout).toContain('Only a retry by force');
    expect(await readJobRow(backend, id)).toMatchObject({ status: 'running', generation: 1 });

    expect((await lanekeeper('jobs', 'retry', id, '--force')).code).toBe(0);
    await followUpJob(backend, id);
    expect(await readJobRow(backend, id)).toMatchObject({ status: 'queued', generation: 2 });
  });

  it('lets the group of a failed job go on with cancel', async () => {
    const job = defineJob({
      name: 'blocking',
      input: v.null(),
      group: { key: () => 'ada', onFailure: 'block' },
      run: async () => {
        throw permanent('bad', 'bad input');
      },
    });
    const id = createJobId('blocking', 'a');
    await createJobs(backend).submit(job, { key: 'a', input: null });
    await createHandler(job, backend)(
      { Records: [await readCommandRecord(backend, { id })] },
      context,
    );
    expect((await lanekeeper('jobs', 'show', id)).stdout).toContain(
      'it has the turn in the group ada',
    );

    const { stdout } = await lanekeeper('jobs', 'cancel', id);

    expect(stdout).toBe(`${id}: The job is cancelled.\n`);
    expect(await readJobRow(backend, id)).not.toHaveProperty('turn');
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
    expect(refusal.stdout).toContain('Only a failed job that still has its input can be retried');
  });

  it('erases a job that has ended, and deletes leftovers when it runs again', async () => {
    const id = await createJobWithStaleWorker(backend, 'erase');
    await followUpJob(backend, id);
    const incarnation = (await readJobRow(backend, id))?.['incarnation'];

    const first = await lanekeeper('jobs', 'erase', id, '--reason', 'request 7');
    await backend.bucket.create(
      `results/${id}/${incarnation}/late`,
      Readable.from([Buffer.from('late')]),
      {
        contentType: 'text/plain',
        uploadId: 'late',
      },
    );
    const second = await lanekeeper('jobs', 'erase', id, '--reason', 'request 7', '--json');
    const show = await lanekeeper('jobs', 'show', id, '--data');

    expect(first.stdout).toBe(`${id}: erased\ndeleted 2 objects and 1 related row\n`);
    expect(parseJsonLines(second.stdout)).toEqual([
      { id, kind: 'already', objects: 1, left: 0, rows: 0 },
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
    expect(show.stdout).toMatch(/succeeded, erased\nversion +7, generation 2\n/);
    expect(show.stdout).toMatch(/erase reason +request 7/);
  });

  it('refuses to erase a job that has not ended', async () => {
    const id = await createQueuedJob(backend, 'unfinished');

    const { code, stderr } = await lanekeeper('jobs', 'erase', id, '--reason', 'test');

    expect(stderr).toBe(
      `job-unfinished: job ${id} is queued, and only a job that has ended can be erased: cancel it first\n`,
    );
    expect([code, (await readJobRow(backend, id))?.['status']]).toEqual([1, 'queued']);
  });

  it('reports the objects of an erased job that only the sweeper may delete', () => {
    const { id } = queuedJob();

    expect(formatErasure(id, { kind: 'changed', objects: 0, left: 2, rows: 1 })).toEqual([
      `${id}: erased`,
      'deleted 0 objects and 1 related row',
      'only the sweeper may delete the remaining 2 objects, and does so in its next run',
    ]);
  });

  it('exits with 1 if the job does not exist', async () => {
    expect(await lanekeeper('jobs', 'cancel', missingId)).toMatchObject({
      code: 1,
      stdout: `${missingId}: There is no such job. Find jobs with "lanekeeper jobs list NAME".\n`,
    });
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
    .replace(/^(START|TIME|CANDIDATE) .*/gm, (header) => header.replace(/ +/g, '  '));
}
