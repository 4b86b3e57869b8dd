import { describe, expect, it } from 'vitest';
import type { JobId } from '../../../lib/core/ids.ts';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { minutes } from '../../../lib/index.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { createCli } from '../../support/cli.ts';
import { countJob } from '../../support/count-job.ts';
import { plantParent } from '../operations/plant.ts';
import { denyReads, payout, secret, startProject } from '../operations/project.ts';

async function show(source: Source, id: JobId, hasData = false) {
  return (await createCli(source)(`jobs show ${id}${hasData ? ' --data' : ''}`)).stdout.trimEnd();
}

describe('the output of "jobs show"', () => {
  it('begins with what a job waits for and which job is ahead of it, and later says how long it waited', async () => {
    const { local, source, submit, settle } = startProject();
    await submit('first', 'confirm');
    const id = await submit('second');

    const output = await show(source, id);
    await local.jobs.cancel(payout, 'first');
    await settle();

    expect(output).toMatch(
      /^The job waits in the group ada, behind payout first, which waits for the notification "confirmation"\./,
    );
    expect(await show(source, id)).toMatch(/Z +2 s +Earlier jobs of its group +done\n/);
  });

  it('lists all files of the result by their exact names', async () => {
    const job = countJob(async ({ input, writeFile, complete }) => {
      const write = (name: string) => writeFile(name, 'text', { contentType: 'text/plain' });
      const files = { page: await write('a.txt'), dataSheet: await write('b.txt') };
      return complete({ output: input, files });
    });
    const { local, source } = startProject({ jobs: [job] });
    const { id } = await local.jobs.submit(job, { key: 'a', input: { n: 1 } });
    await local.runUntilIdle();

    const output = await show(source, id);

    expect(output).toMatch(
      /\nfile page +\S+a\.txt, 4 bytes, text\/plain\nfile dataSheet +\S+b\.txt/,
    );
    expect(output.match(/the result/g)).toHaveLength(2);
  });

  it('has each distinct error once, with its stack trace', async () => {
    const job = countJob(async function countAgain({ input, generation }) {
      if (generation < 3) throw new Error(`try ${generation}`);
      if (generation < 4) throw new TypeError('no total');
      return input;
    });
    const { local, source } = startProject({ jobs: [job] });
    const { id } = await local.jobs.submit(job, { key: 'a', input: { n: 1 } });
    await local.runUntilIdle();

    expect(await show(source, id)).toMatch(
      /\nattempts 1, 2 failed with Error: try 2\n.*countAgain.*\nattempt 3 failed with TypeError: no total\n/s,
    );
  });

  it('says whether each event was published, and has reasons and values with --data', async () => {
    const { local, source, submit, settle } = startProject();
    const id = await submit('a', 'fail');
    local.faults.outage('events', minutes(1));
    await local.jobs.retry(payout, 'a', { reason: 'fixed' });
    await settle();

    const output = await show(source, id, true);

    expect(output).toMatch(/payout.failed, published\n.*payout.failed, not published yet\n\n/);
    expect(output).toMatch(/\nretry reason +fixed\n/);
    expect(output).toMatch(new RegExp(` reserve .*"${secret}"\n`));
  });

  it('shows the attempt from which an operator has taken the job', async () => {
    const { local, source, submit } = startProject();
    const id = await submit('a', 'work');
    await local.jobs.cancel(payout, 'a', { force: true });

    expect(await show(source, id)).toMatch(
      /Attempt 1 +stopped +stopped by an operator.*Stopped by an operator +in attempt 1/s,
    );
  });

  it('counts any number of children, or says that it could not', async () => {
    const { source } = startProject();
    const id = await plantParent(source.backend, { name: 'payout', count: 2_000 });
    const [failed, open] = [0, 1_999].map((i) => createJobId('payout', `parent-of-2000/${i}`));

    const output = await show(source, id);

    expect(output).toMatch(
      new RegExp(`\nall +2000 +1998 +1 +1 +${failed} \\(failed\\), ${open} \\(waiting\\)\n`),
    );
    expect(await show(denyReads(source, /^children#/), id)).toContain('not read: access denied');
  });
});
