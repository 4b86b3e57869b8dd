import { describe, expect, it, vi } from 'vitest';
import { days, hours, permanent } from '../../../lib/index.ts';
import { findJobRowDefect } from '../../../lib/jobs/engine/malformed-rows.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';
import { sweepHandler } from '../../../lib/jobs/maintenance/sweeper.ts';
import { listRecords } from '../../../lib/jobs/row/records.ts';
import { createContext, type TestBackend } from '../../support/backend.ts';
import { runRelay } from '../../support/count-job.ts';
import { queuedJob, toRow } from '../../support/job-rows.ts';
import { advanceClock, listKeys } from '../helpers.ts';
import { type Code, submitSteps } from './helpers.ts';

const text = { contentType: 'text/plain' };
/** Returns a step whose value has this size as JSON. */
const createStep = (bytes: number) => () => 'x'.repeat(bytes - 2);

/** Runs the sweeper on two days, and returns the names of the objects that remain. */
async function sweep(backend: TestBackend): Promise<string[]> {
  await runRelay(backend);
  for (const _ of [1, 2]) {
    advanceClock(backend, days(1));
    await sweepHandler(backend)({}, createContext(backend));
  }
  return (await listKeys(backend.bucket)).map((key) => key.split('/').slice(5).join('/'));
}

describe('the values of steps', () => {
  it('go to S3 if they would bring those in the row above 4 KB', async () => {
    const { deliver, backend, row } = await submitSteps(async (job) => {
      await job.step('large', createStep(4_097));
      for (let n = 1; n <= 5; n++) await job.step(`s${n}`, createStep(1_024));
      await job.step('tiny', createStep(32));
      await job.sleep('pause', days(3));
    });

    await deliver();

    expect(row()).not.toHaveProperty('mayHaveOrphans');
    expect(await sweep(backend)).toEqual(['steps/large', 'steps/s5']);
  });

  it('have room for 200 steps of the worst size, and no step runs without room', async () => {
    const step = vi.fn(createStep(4_096));
    const { deliver, row } = await submitSteps(async (job) => {
      for (let n = 0; ; n++) await job.step(String(n).padStart(64, 's'), step);
    });

    expect(await deliver()).toMatchObject({
      failure: { code: 'too-many-steps', message: expect.stringContaining('job.submit') },
    });
    expect(step.mock.calls.length).toBeGreaterThanOrEqual(200);
    expect(listRecords(row(), 'step')).toHaveLength(step.mock.calls.length);
  });

  it.each([
    [550, 550, undefined],
    [2_000, 0, 'too-many-steps'],
  ])('have their room before any of %i parallel steps runs', async (length, runs, code) => {
    const step = vi.fn(createStep(100));
    const { deliver, row } = await submitSteps(async (job) => {
      await Promise.all(Array.from({ length }, (_, n) => job.step(`s${n}`, step)));
    });

    await deliver();

    expect(row().failure?.code).toBe(code);
    expect(step).toHaveBeenCalledTimes(runs);
    expect(listRecords(row(), 'step')).toHaveLength(runs);
  });

  it('can have a text that was cut within a character', async () => {
    const half = '😀'.slice(0, 1);
    const { deliver } = await submitSteps(
      async (job) => (await job.step('a', () => half)) === half,
    );

    expect(await deliver()).toMatchObject({ output: true });
  });

  it.each<[string, unknown]>([
    ['NaN', { total: Number.NaN }],
    ['Map', new Map([[1, 2]])],
    ['Set', { ids: new Set([1]) }],
    ['Promise', [Promise.resolve(1)]],
    ['function', () => 1],
  ])('are refused if JSON would lose a %s', async (_, value) => {
    const { deliver } = await submitSteps((job) => job.step('a', () => value));

    expect(await deliver()).toMatchObject({ failure: { code: 'step-not-json' } });
  });

  it('are erased with waits and notifications, however many there are', async () => {
    const { deliver, notify, row, backend } = await submitSteps(async (job) => {
      await job.waitFor('vote', { timeout: hours(1) });
      await Promise.all(Array.from({ length: 250 }, (_, n) => job.step(`s${n}`, createStep(140))));
    });
    await notify('n');
    expect(await deliver()).toMatchObject({ status: 'succeeded' });

    await runRelay(backend);
    await eraseJob(backend, row().id, { reason: 'requested' });

    expect(Object.keys(row()).filter((field) => field.includes('#'))).toEqual([]);
    expect(await listKeys(backend.bucket)).toEqual([]);
  });

  it.each([
    ['step#a', { time: 1, generation: 1, files: [{}] }],
    ['wait#a', { time: 1 }],
    ['notification#a', null],
  ])('make the row malformed if %s is %j', (field, record) => {
    expect(findJobRowDefect({ ...toRow(queuedJob()), [field]: record })).toContain(field);
  });
});

describe('the objects of steps', () => {
  const createCode =
    (last: () => void): Code =>
    async (job) => {
      const { file } = await job.step('export', async () => {
        await job.writeFile('draft', 'unused', text);
        return { file: await job.writeFile('report', 'done', text) };
      });
      await job.step('large', createStep(5_000));
      await job.sleep('pause', days(3));
      await job.step('last', last);
      return job.complete({ file });
    };

  it('stay while the job waits or has failed, and then only the result does', async () => {
    const last = vi
      .fn(() => {})
      .mockImplementationOnce(() => {
        throw permanent('closed', 'the warehouse is closed');
      });
    const { deliver, wakeAfter, backend, jobs, job } = await submitSteps(createCode(last));

    await deliver();
    expect(await sweep(backend)).toEqual(['draft', 'report', 'steps/large']);

    await wakeAfter(days(1));
    expect(await deliver()).toMatchObject({ status: 'failed' });
    expect(await sweep(backend)).toEqual(['report', 'steps/large']);
    await jobs.retry(job, 'a');
    expect(await sweep(backend)).toEqual(['report', 'steps/large']);

    expect(await deliver()).toMatchObject({ file: { ...text, size: 4 } });
    expect(await sweep(backend)).toEqual(['report']);
  });

  it('are deleted after a cancel', async () => {
    const { deliver, backend, jobs, job } = await submitSteps(createCode(() => {}));
    await deliver();
    await sweep(backend);

    await jobs.cancel(job, 'a');

    expect(await sweep(backend)).toEqual([]);
  });
});
