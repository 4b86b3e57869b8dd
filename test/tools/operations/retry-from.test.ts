import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { defineJob, permanent } from '../../../lib/index.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';
import { previewBulkAction } from '../../../lib/tools/operations/jobs/actions/bulk.ts';
import { previewJobAction } from '../../../lib/tools/operations/jobs/actions/preview.ts';
import { payout, startProject, toWords, transfer } from './project.ts';

const order = defineJob({
  name: 'order',
  input: v.boolean(),
  async run(job) {
    for (const name of ['check', 'charge', 'pack', 'label']) await job.step(name, () => {});
    try {
      await job.step('ship', () => Promise.reject(permanent('bug', 'there is a bug')));
    } catch (error) {
      if (job.input) await job.step('refund', () => {});
      throw error;
    }
  },
});

async function failOrders() {
  const project = startProject({ jobs: [order] });
  await project.local.jobs.submit(order, { key: 'refunded', input: true });
  await project.local.jobs.submit(order, { key: 'plain', input: false });
  await project.settle();
  return { ...project, job: { id: createJobId('order', 'refunded') } };
}

describe('a job that would only replay its error', () => {
  it('says so, and offers a retry from a step first', async () => {
    const { read } = await failOrders();

    const { advice, offers } = await read('refunded', order);

    expect(advice.map(toWords).join()).toMatch(
      /would take the same path.*retry with --force.*retry with --from/,
    );
    expect(offers.slice(0, 2)).toMatchObject([
      { label: 'Retry from a step', steps: ['check', 'charge', 'pack', 'label', 'ship', 'refund'] },
      { label: 'Force a retry', force: true },
    ]);
  });

  it('lists every step that runs again', async () => {
    const { source, job } = await failOrders();

    const preview = await previewJobAction(source, { kind: 'retry', job, from: 'charge' });

    expect(preview.effects.map(toWords)).toEqual([
      'The job forgets the success of the steps "charge", "pack", "label" and "refund", and can do that work a second time. Each step that had succeeded gets a new idempotency key, so a customer may be charged twice unless you have undone the work.',
      'The job tries the failed step "ship" again.',
      'A step that had not succeeded sends its old idempotency key again, as long as its name is the same. A service that has already seen that key may repeat its old answer instead of doing the work.',
      `The job's step "check" is saved and won't run again, even if that work was undone.`,
      'The job runs again with the same input, and gets all its attempts back.',
    ]);
  });

  it.each([{ from: 'refund' }, { force: true }])(
    'warns that %j keeps the error',
    async (options) => {
      const { source, job } = await failOrders();

      const { effects } = await previewJobAction(source, { kind: 'retry', job, ...options });

      expect(effects.map(toWords)).toContain(
        `The job's code gets the saved error or timeout of "ship" again.`,
      );
    },
  );

  it('is left out of a retry of all failed jobs, which counts it', async () => {
    const { source } = await failOrders();

    const filters = { error: 'bug' };
    const { jobs, effects } = await previewBulkAction(source, { kind: 'retry', filters });

    expect(jobs).toMatchObject([{ id: createJobId('order', 'plain') }]);
    expect(toWords(effects.at(-1))).toBe(
      'This leaves out 1 job that would only get a saved error or timeout again. Retry order refunded from a step instead.',
    );
  });

  it('can be neither retried nor cancelled once it is erased', async () => {
    const { local, job } = await failOrders();
    await eraseJob(local.backend, job.id, { reason: 'asked' });

    const retrying = local.jobs.retry(order, 'refunded', { from: 'charge', force: true });

    await expect(retrying).rejects.toMatchObject({ code: 'job-ended' });
    await expect(local.jobs.cancel(order, 'refunded')).rejects.toMatchObject({ code: 'job-ended' });
  });
});

it('offers to retry a cancelled child from a step before it offers a plain retry', async () => {
  const payroll = defineJob({
    name: 'payroll',
    input: v.null(),
    uses: [payout],
    async run(job) {
      const input = { seller: 'ada', plan: 'sleep', iban: 'DE1' } as const;
      await job.call('pay', payout, { key: 'a', input });
    },
  });
  const { local, settle, read } = startProject({ jobs: [payroll, payout, transfer] });
  await local.jobs.submit(payroll, { key: 'may', input: null });
  await settle();
  await local.jobs.cancel(payout, 'a');
  await settle();

  const { offers } = await read('a');

  expect(offers).toMatchObject([
    { kind: 'retry-from', force: true },
    { kind: 'retry', force: true },
    { kind: 'correct', force: true },
  ]);
});

it('erases a failed job that blocks its group only after its cancel', async () => {
  const { local, submit, settle } = startProject();
  const id = await submit('a', 'fail');
  const erase = () => eraseJob(local.backend, id, { reason: 'asked' });

  await expect(erase()).rejects.toMatchObject({
    code: 'job-unfinished',
    message: expect.stringMatching(/blocks its group.*Cancel it first/),
  });
  await local.jobs.cancel(payout, 'a');
  await settle();

  expect(await erase()).toMatchObject({ kind: 'changed' });
});

describe.each(['child', 'step beside the child'])('a parent whose %s has failed', (culprit) => {
  function failIfCulprit(name: string): void {
    if (name === culprit) throw permanent('bug', 'there is a bug');
  }
  const salary = defineJob({
    name: 'salary',
    input: v.null(),
    run: async () => failIfCulprit('child'),
  });
  const payroll = defineJob({
    name: 'payroll',
    input: v.null(),
    uses: [salary],
    async run(job) {
      await job.step('collect', () => {});
      await Promise.all([
        job.all('salaries', salary, [{ input: null }]),
        job.step('mail', () => failIfCulprit('step beside the child')),
      ]);
    },
  });

  async function failPayroll() {
    const project = startProject({ jobs: [payroll, salary] });
    await project.local.jobs.submit(payroll, { key: 'may', input: null });
    await project.settle();
    return project;
  }

  it('needs force for a retry from an earlier step', async () => {
    const { jobs } = (await failPayroll()).local;

    await expect(jobs.retry(payroll, 'may', { from: 'collect' })).rejects.toMatchObject({
      code: 'step-started-jobs',
      message: expect.stringMatching(
        /step "salaries".* "force".* ignores any new or changed requests.* only if no job's work was undone, the old requests are still right and complete, and every step that starts jobs has the same name in every run/,
      ),
    });
    await jobs.retry(payroll, 'may', { from: 'collect', force: true });

    expect(await jobs.get(payroll, 'may')).toMatchObject({ ended: false });
  });

  it('is offered force in the console, whose preview warns of the children', async () => {
    const { source, read } = await failPayroll();
    const job = { id: createJobId('payroll', 'may') };

    const { offers } = await read('may', payroll);
    const action = { kind: 'retry', job, from: 'collect', force: true } as const;
    const { effects } = await previewJobAction(source, action);

    expect(offers).toContainEqual(expect.objectContaining({ hasStartedJobs: true }));
    expect(effects.map(toWords).join()).toMatch(/has started other jobs in the step "?salaries"?,/);
  });
});

it("warns that a parent's new input starts no new children, because an added customer would not be billed", async () => {
  const { local, source, submit, settle } = startProject();
  await submit('slow', 'work', { job: transfer, seller: 'bob' });
  const parentId = await submit('a', 'delegate');
  const plainId = await submit('b', 'fail', { seller: 'eve' });
  await local.jobs.cancel(transfer, 'of-a');
  await settle();
  async function preview(id: typeof parentId, seller: string) {
    const input = { seller, plan: 'succeed', iban: 'new' };
    const { effects } = await previewJobAction(source, { kind: 'retry', job: { id }, input });
    return effects.map(toWords).join();
  }

  expect(await preview(parentId, 'ada')).toContain('ignores any new or changed requests');
  expect(await preview(plainId, 'eve')).toMatch(/^(?!.*changed requests).*the new input/);
});
