import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { defineJob, minutes } from '../../../lib/index.ts';
import { createCli } from '../../support/cli.ts';
import { payout, startProject } from './project.ts';

describe('lanekeeper jobs retry', () => {
  it('mends the jobs that had handled a timeout before a bug failed them', async () => {
    let hasBug = true;
    const approval = defineJob({
      name: 'approval',
      input: v.null(),
      retry: { maxAttempts: 1 },
      notifications: { answer: v.null() },
      async run(job) {
        await job.waitFor('answer', { timeout: minutes(1) });
        await job.step('remind', () => {});
        if (hasBug) throw new TypeError('cents is undefined');
      },
    });
    const { local, source, settle } = startProject({ jobs: [approval] });
    for (const key of ['a', 'b']) await local.jobs.submit(approval, { key, input: null });
    await local.clock.advance(minutes(2));
    hasBug = false;

    await createCli(source)('jobs retry approval --error TypeError --yes');
    await settle();

    expect(local.telemetry('job-succeeded')).toHaveLength(2);
  });
});

describe('lanekeeper jobs show', () => {
  it('tells of a retry from a step', async () => {
    const { local, source, submit, settle } = startProject();
    const id = await submit('a', 'fail');
    await local.jobs.retry(payout, 'a', { from: 'reserve' });
    await settle();

    const { stdout } = await createCli(source)(`jobs show ${id}`);

    expect(stdout).toMatch(/Retried from a step +which forgot the earlier run of reserve\n/);
  });

  it('links to the logs of its function, also if it shares that with other jobs', async () => {
    const mail = defineJob({
      name: 'mail',
      input: v.null(),
      sharedQueue: 'small-jobs',
      async run() {},
    });
    const { local, source } = startProject({ jobs: [mail] });
    const { id } = await local.jobs.submit(mail, { key: 'a', input: null });
    const queues = source.catalog.queues.map((queue) => ({ ...queue, logGroup: queue.name }));
    const lanekeeper = createCli({
      ...source,
      catalog: { ...source.catalog, queues },
      aws: { region: 'eu-west-1' },
    });

    const { stdout } = await lanekeeper(`jobs show ${id}`);

    expect(stdout).toMatch(/\nlogs +https:.*region=eu-west-1#.*\/small-jobs\/log-events\n/);
  });
});

describe('lanekeeper jobs erase', () => {
  it('names the children that it leaves, also when it is run again', async () => {
    const { source, submit } = startProject();
    const [id, child] = [await submit('a', 'delegate'), createJobId('transfer', 'of-a')];
    const erase = async (job: string) =>
      (await createCli(source)(`jobs erase ${job} --reason asked --yes`)).stdout;

    expect(await erase(id)).toContain(child);
    expect(await erase(id)).toContain(child);
    expect(await erase(child)).toMatch(/^transfer of-a: The job is erased.*\n$/);
  });
});

describe('lanekeeper outbox replay', () => {
  it('says that consumers skip what they have processed, and names --as', async () => {
    const { source, submit } = startProject();

    const { stdout } = await createCli(source)(`outbox replay ${await submit('a')} --dry-run`);

    expect(stdout).toMatch(
      /^- A consumer skips the events that it has processed .* --for CONSUMER and --as LABEL/m,
    );
  });
});
