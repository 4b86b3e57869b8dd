import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { defineJob, minutes, seconds } from '../../../lib/index.ts';
import { runCli } from '../../support/cli.ts';
import { defineIndexing, toUpdate } from './indexing.config.ts';
import { startOperator } from './on-call.ts';

const report = defineJob({ name: 'report', input: z.null(), async run() {} });

/** Submits these versions of one product, one second apart. */
async function startShop(...versions: readonly number[]) {
  const { index, world } = defineIndexing();
  const { local, source, settle, paste } = startOperator({ jobs: [index, report] });
  async function submit(version: number) {
    await local.jobs.submit(index, toUpdate(version));
    await settle();
  }
  /** Runs a command without a terminal, so that no line is wrapped. */
  async function run(line: string, ask?: () => Promise<string>) {
    const { code, stdout, stderr } = await runCli(line.split(' '), { source, ask });
    await settle();
    return { code, stdout, text: stderr + stdout };
  }
  const submitFromCli = (version: number, flags = '') =>
    run(
      `jobs submit index p7:${version} --input {"id":"p7","version":${version}} --config test/tools/cli/indexing.config.ts${flags}`,
    );
  for (const version of versions) await submit(version);
  const wait = () => local.clock.advance(minutes(1));
  return { local, world, submit, submitFromCli, run, paste, wait };
}

describe('jobs cancel', () => {
  it("says that the debounce key keeps the cancelled job's version", async () => {
    const { run } = await startShop(1, 9_000);

    const { text } = await run('jobs cancel index p7:9000 --dry-run');

    expect(text).toMatch(/still remembers the job's version 9000.* also use "jobs reset-version"/);
  });
});

describe('a superseded job', () => {
  it('is listed as superseded, and not as cancelled', async () => {
    const { run } = await startShop(3, 40);

    const list = await run('jobs list index --status superseded');
    const json = await run('jobs list index --status superseded --json');

    expect(list.text).toMatch(/p7:3 +p7 +superseded .* Superseded by p7:40 \(version 40\)\n$/);
    expect(JSON.parse(json.stdout)).toMatchObject({ status: 'superseded', supersededBy: 'p7:40' });
    expect((await run('jobs list index --status cancelled')).text).toBe('no jobs found\n');
  });

  it('shows the versions, has no input, and points to the reset', async () => {
    const { run } = await startShop(3, 40, 41);

    const { text } = await run('jobs show index p7:3 --data');
    const json = JSON.parse((await run('jobs show index p7:3 --data --json')).stdout);

    expect(text).toContain('The job was superseded by p7:40 (version 40)');
    expect(text).toContain('has version 3, and its debounce key remembers version 41, from p7:41.');
    expect(text).toMatch(/^input +none, because a superseded job doesn't keep it$/m);
    expect(text).toMatch(/Only if version 41 is wrong.*\n.* jobs reset-version index p7:3 --stack/);
    expect(text).not.toMatch(/cancel|null/i);
    expect(json.debounce).toEqual({ version: 3, rememberedVersion: 41 });
    expect(json.data).not.toHaveProperty('input');
  });

  it('can be erased, but neither retried, cancelled nor submitted again', async () => {
    const { run, submitFromCli } = await startShop(3, 40);

    const results = [
      await run('jobs retry index p7:3'),
      await run('jobs retry index p7:3 --force --yes'),
      await run('jobs cancel index p7:3 --yes'),
      await submitFromCli(3),
      await run('jobs erase index p7:3 --reason asked', async () => 'y'),
      await run('jobs show index p7:3'),
    ];

    expect(results.map(({ code }) => code)).toEqual([1, 1, 1, 0, 0, 0]);
    for (const { text } of results) {
      expect(text).toContain('was superseded by p7:40 (version 40)');
      expect(text).not.toMatch(/cancelled|consumer/i);
    }
    expect((await run('jobs cancel index --status superseded')).text).toContain('no job to cancel');
  });
});

describe('a debounced job', () => {
  it('shows when its quiet time ends at the latest, and a retry ends it', async () => {
    const { run, world } = await startShop(3, 40);

    const { text } = await run('jobs show index p7:40');
    const cancellation = await run('jobs cancel index p7:40 --dry-run');
    const retry = await run('jobs retry index p7:40');

    expect(text).toContain('waits for the end of its quiet time');
    // `maxWait` counts from the submission of the job that it has superseded.
    expect(text).toContain('"maxWait" ends it at 2026-01-01T00:05:00.000Z at the latest');
    expect(text).not.toMatch(/start time|reset-version/);
    expect(cancellation.text).toContain('none of them runs in its place');
    expect(retry.text).toContain('no longer waits for its quiet time');
    expect(world.indexed).toEqual(['p7:40']);
  });

  it('is debounced if the command line submits it, which says whether it can run', async () => {
    const { submitFromCli, world, wait } = await startShop(3);

    const newer = await submitFromCli(40);
    const older = [await submitFromCli(39, ' --dry-run'), await submitFromCli(39)];
    await wait();

    expect(newer.text).toContain('has been quiet for 30 s, but at most 5 min');
    for (const { text } of older)
      expect(text).toMatch(/won't run, because it has version 39, .* by p7:40 \(version 40\)/);
    expect(world.indexed).toEqual(['p7:40']);
  });

  it('should be cancelled if it has failed and a newer job has started', async () => {
    const { run, submit, world, wait } = await startShop(1);
    world.isBroken = true;
    await wait();
    world.isBroken = false;
    const advice = 'only fails with "job-superseded". Cancel the job instead.';

    const alone = await run('jobs retry index p7:1 --dry-run');
    await submit(2);
    const behindNewer = await run('jobs retry index p7:1 --dry-run');
    await wait();
    const shownBefore = await run('jobs show index p7:1');
    const retry = await run('jobs retry index p7:1 --yes');
    const shownAfter = await run('jobs show index p7:1');

    expect(alone.text).not.toContain('job-superseded');
    expect(behindNewer.text).toContain('The job p7:2 is newer. If it starts first');
    expect(retry.text).toContain(advice);
    expect(shownAfter.text).toContain('The job has failed with "job-superseded"');
    for (const { text } of [shownBefore, shownAfter]) {
      expect(text).toContain(advice);
      expect(text.match(/(?<=\$ lanekeeper jobs )\w+/g)).toEqual(['cancel']);
    }
    expect((await run('status')).text).toContain("Such a job can't run again, so cancel it.");
    expect((await run('jobs retry index --status failed --yes')).text).toMatch(
      /no job to retry.*leaves out 1/s,
    );
    expect(world.indexed).toEqual(['p7:2']);
  });

  it('leaves a row for its key that reindex and replay pass over', async () => {
    const { run, wait } = await startShop(3, 40);
    await wait();

    expect((await run('reindex --dry-run')).text).toContain('Checked 2 jobs, and found nothing');
    expect((await run('outbox replay index --since 1h --dry-run')).text).toContain('1 event');
  });
});

describe('jobs reset-version', () => {
  it('lets a key run again after a version that was far too high', async () => {
    const { paste, submit, world, wait } = await startShop(9000);
    await wait();
    await submit(41);

    const [command = ''] = (await paste('lanekeeper jobs show index p7:41')).commands;
    const { code, stdout, stderr } = await paste(command);
    await submit(42);
    await wait();

    const preview = stderr.replaceAll(/\s+/g, ' ');
    expect(code).toBe(0);
    expect(preview).toContain('whatever its version is. So an old update that arrives late could');
    expect(preview).toContain('forgets version 9000, which it remembers from the job p7:9000');
    expect(preview).toContain("don't come back, so submit the current version under a new job key");
    expect(stdout).toContain('has forgotten version 9000');
    expect(world.indexed).toEqual(['p7:9000', 'p7:42']);
  });

  it('changes nothing in a dry run or without a confirmation', async () => {
    const { run } = await startShop(9000, 41);

    const dryRun = await run('jobs reset-version index p7:41 --dry-run --json');
    const inScript = await run('jobs reset-version index p7:41');
    const declined = await run('jobs reset-version index p7:41', async () => 'n');

    expect(JSON.parse(dryRun.stdout)).toMatchObject({ key: 'p7:41', kind: 'done', dryRun: true });
    expect(inScript.text).toContain('p7:9000 has not started yet, and still runs unless you');
    expect([dryRun.code, inScript.code, declined.code]).toEqual([0, 1, 1]);
    expect((await run('jobs show index p7:41')).text).toContain('remembers version 9000');
  });

  it('keeps a version that has arrived during the question', async () => {
    const { run, submit } = await startShop(9000);

    const result = await run('jobs reset-version index p7:9000', async () => {
      await submit(9001);
      return 'y';
    });

    expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining('version 9001') });
    expect((await run('jobs show index p7:9000')).text).toContain('remembers version 9001');
  });

  it('refuses a job that is not debounced, and a key that remembers no version', async () => {
    const { local, run } = await startShop(9000, 41);
    await local.jobs.submit(report, { key: 'r-1', input: null });
    await local.clock.advance(seconds(1));
    await run('jobs reset-version index p7:41 --yes');

    const plain = await run('jobs reset-version report r-1 --yes');
    const again = await run('jobs reset-version index p7:41 --yes');

    expect(plain).toMatchObject({ code: 1, text: expect.stringContaining('is not debounced') });
    expect(again).toMatchObject({ code: 1, text: expect.stringContaining('remembers no version') });
    expect((await run('jobs show index p7:41')).text).not.toContain('reset-version');
  });
});
