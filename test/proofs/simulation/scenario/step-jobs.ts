import * as v from 'valibot';
import { type Attempt, hours, minutes, permanent, seconds } from '../../../../lib/index.ts';
import { completeWithFile, type FileInput } from './file-jobs.ts';

/** No job waits for a comment. */
export const notifications = { approval: v.string(), comment: v.string() };

export const approvalTimeout = minutes(10);

type Task = Attempt<FileInput, never, typeof notifications>;

const plainText = { contentType: 'text/plain' };

/** Runs steps of every kind. Their values differ between attempts, so that a second save would be noticed. */
export async function runSteps(job: Task) {
  const { generation } = job;
  const [result] = await Promise.all([
    job.step('file', () => job.writeFile('final.txt', `generation ${generation}`, plainText)),
    job.step('large', () => String(generation).repeat(5_000)),
    job.step('small', () => generation),
  ]);
  try {
    await job.step('book', () => {
      if (generation === 1) throw permanent('sold-out', 'the first attempt can’t book');
    });
  } catch {
    await job.step('apologize', () => generation);
  }
  await job.sleep('pause', seconds(5));
  await job.step('flaky', () => {
    if (generation === 1) throw new Error('the first attempt throws');
  });
  return completeWithFile(job, result);
}

/** Takes one of two branches, depending on the outcome of a wait. */
export async function runApproval(job: Task) {
  const { generation } = job;
  await job.step('charge', () => generation);
  if ((await job.waitFor('approval', { timeout: approvalTimeout })) === undefined) {
    await job.step('refund', () => generation);
    throw permanent('requested', 'no approval arrived');
  }
  await job.sleep('cooling-off', minutes(3));
  await job.step('ship', () => generation);
  return { generation };
}

/** Fails unexpectedly before its wait, until an operator retries it. */
export async function runApprovalAfterBug(job: Task) {
  await job.step('reserve', () => job.generation);
  if (job.generation < 3) throw new Error('the first two attempts throw');
  return runApproval(job);
}

/** Two waits compete for notifications. One lasts until the sweeper has seen an orphan beside the file of a step. */
export async function runTwoWaits(job: Task) {
  const { generation } = job;
  const [result] = await Promise.all([
    job.step('file', async () => {
      await job.writeFile('draft.txt', 'draft', plainText);
      return job.writeFile('final.txt', `generation ${generation}`, plainText);
    }),
    job.waitFor('approval', { timeout: approvalTimeout }),
    job.waitFor('approval', { timeout: hours(1.5), as: 'second-approval' }),
  ]);
  return completeWithFile(job, result);
}
