import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { days, defineJob, minutes } from '../../../lib/index.ts';
import { startBadDeployment } from './bad-deployment.ts';
import { ada, awkwardKey, startOnCall, startOperator } from './on-call.ts';

type Operator = ReturnType<typeof startOperator>;

/** Begins with `status`, and then pastes the printed command that matches each step. Returns the last output. */
async function follow({ paste }: Operator, ...steps: readonly string[]) {
  let output = await paste('lanekeeper status');
  for (const step of steps) {
    const command = output.commands.find((each) => each.startsWith(`lanekeeper ${step} `));
    expect(command, `${step} in ${output.stdout}${output.stderr}`).toContain(' --stack shop');
    expect(output.commands.join()).not.toMatch(/--(yes|force|from|input)/);
    output = await paste(command ?? '');
  }
  return output;
}

/** Undoes the wrapping of sentences. */
const unwrap = (text: string) => text.replaceAll(/\n(?! {2}\$) */g, ' ');

const retryWarning =
  /Don't retry the job if its work was undone, for example by a refund\. [^$]+ forgotten the idempotency key\. [^$.]+:\n {2}\$ lanekeeper (jobs|groups) retry/;

describe('an operator who runs only the printed commands', () => {
  it('retries the message that blocks a group, so that the group keeps its order', async () => {
    const onCall = startOnCall();
    const { local, results, world, settle } = onCall;
    for (const body of ['first', 'second']) await local.queue(results).send(body, { group: ada });
    await settle();
    world.isFixed = true;

    await follow(onCall, 'groups show', 'groups retry');

    expect(world.done).toEqual(['first', 'second']);
    expect((await follow(onCall)).code).toBe(0);
  });

  it('skips a malformed message, learns that a redrive would not help, and purges it', async () => {
    const onCall = startOnCall();
    const { local, results, world, settle } = onCall;
    world.isFixed = true;
    for (const body of [7, 'second'])
      await local.queue(results).send(body as string, { group: ada });
    await settle();

    await follow(onCall, 'groups show', 'groups skip');
    const { stderr } = await follow(onCall, 'dead-letters list', 'dead-letters list');
    await follow(onCall, 'dead-letters list', 'dead-letters list', 'dead-letters purge');

    expect(unwrap(stderr)).toMatch(/a redrive helps only after you have deployed code .* "unwrap"/);
    expect(world.done).toEqual(['second']);
    expect((await follow(onCall)).code).toBe(0);
  });

  it('redrives a dead letter', async () => {
    const onCall = startOnCall();
    await onCall.local.queue(onCall.mail).send('welcome', { group: ada });
    await onCall.settle();
    onCall.world.isFixed = true;

    await follow(onCall, 'dead-letters list', 'dead-letters redrive');

    expect(onCall.world.done).toEqual(['welcome']);
    expect((await follow(onCall)).code).toBe(0);
  });

  it.each([
    ['retry', [awkwardKey]],
    ['cancel', []],
  ])('repairs a failed job with jobs %s', async (verb, done) => {
    const onCall = startOnCall();
    await onCall.local.jobs.submit(onCall.report, { key: awkwardKey, input: 'a' });
    await onCall.settle();
    onCall.world.isFixed = true;

    await follow(onCall, 'jobs list', 'jobs show', `jobs ${verb}`);

    expect(onCall.world.done).toEqual(done);
    expect((await follow(onCall)).code).toBe(0);
  });

  it.each([
    ['retry', ['first', 'second']],
    ['skip', ['second']],
  ])('frees a group of jobs whose id has a space and quotes with groups %s', async (verb, done) => {
    const onCall = startOnCall();
    const { local, payout, world, settle } = onCall;
    for (const key of ['first', 'second'])
      await local.jobs.submit(payout, { key, input: awkwardKey });
    await settle();
    world.isFixed = true;

    await follow(onCall, 'groups show', `groups ${verb}`);

    expect(world.done).toEqual(done);
    expect((await follow(onCall)).code).toBe(0);
  });

  it('reaches both the message and the job if jobs name their group after a queue', async () => {
    const { local, results, purchase, settle, paste } = startOnCall();
    await local.queue(results).send('first', { group: 'g' });
    await local.jobs.submit(purchase, { key: 'a', input: 'g' });
    await settle();

    const { commands } = await paste('lanekeeper status');

    const views: string[] = [];
    for (const command of commands.filter((each) => each.includes('groups show')))
      views.push((await paste(command)).stdout);
    expect(views.map((view) => /To skip the (\w+)/.exec(view)?.[1]).sort()).toEqual([
      'job',
      'message',
    ]);
  });

  it('can cancel a blocking job that the config no longer has', async () => {
    const { local, payout, source, settle, paste } = startOnCall();
    await local.jobs.submit(payout, { key: 'a', input: 'g' });
    await settle();
    const jobs = source.catalog.jobs.filter(({ name }) => name !== 'payout');
    const deployment = { ...source, catalog: { ...source.catalog, jobs } };

    const [show = ''] = (await paste('lanekeeper status', deployment)).commands;

    expect((await paste(show, deployment)).commands).toEqual([
      'lanekeeper jobs cancel payout a --stack shop',
    ]);
  });

  it('is led from a failed parent to its child, whose key is generated', async () => {
    const onCall = startOnCall();
    await onCall.local.jobs.submit(onCall.monthEnd, { key: 'may', input: 'a' });
    await onCall.settle();
    onCall.world.isFixed = true;

    const [child = '', _input, parent = ''] = (
      await onCall.paste('lanekeeper jobs show month-end may')
    ).commands;
    const [_childInput, retryChild = ''] = (await onCall.paste(child)).commands;
    for (const command of [retryChild, parent]) await onCall.paste(command);

    expect(await onCall.local.jobs.get(onCall.monthEnd, 'may')).toMatchObject({
      status: 'succeeded',
    });
  });
});

describe('after a deployment with two bugs', () => {
  it('the printed commands retry only the jobs of the fixed bug, and then their parents', async () => {
    const shop = await startBadDeployment();

    const children = await follow(shop, 'jobs list ship', 'jobs retry');
    const parents = await follow(shop, 'jobs list order', 'jobs retry');

    expect(shop.ran.toSorted()).toEqual(['ada-1', 'ada-2', 'child-1', 'child-2']);
    expect(shop.ran.filter((key) => key.startsWith('ada'))).toEqual(['ada-1', 'ada-2']);
    expect(children).toMatchObject({ code: 1, stdout: 'Retried 4 of 4 jobs.\n' });
    expect(children.stderr).toContain('leaves out 2 jobs that would only get a saved error');
    expect(unwrap(parents.stderr)).toContain('fails again, unless that child is repaired first');
    const succeeded = await shop.paste('lanekeeper jobs list order --status succeeded');
    expect(succeeded.stdout.match(/^child-\d/gm)).toHaveLength(2);
  });

  it('the question counts the jobs by the ids that status shows, and gives each warning', async () => {
    const { paste } = await startBadDeployment();
    const status = await paste('lanekeeper status ship');
    const [common, rare] = status.stdout.match(/^TypeError\.\w+/gm) ?? [];

    const question = unwrap((await paste('lanekeeper jobs retry ship --error TypeError')).stderr);

    expect(question).toContain(`4 with "${common}", 2 with "${rare}"`);
    expect(question).toMatch(/if its work was undone.+ forgotten the idempotency key/);
    expect(question).toMatch(
      /parent has already compensated.+ first make it skip what was already refunded/,
    );
    expect(question).toContain('can overwrite the work of those jobs with older data');
  });

  it('the view of one job also warns of a second refund, and of newer jobs in its group', async () => {
    const { paste } = await startBadDeployment();

    const view = unwrap((await paste('lanekeeper jobs show ship child-1')).stdout);

    expect(view).toMatch(
      /parent has already compensated.+ first make it skip what was already refunded/,
    );
    expect(view).toContain('can overwrite the work of newer jobs');
  });

  it.each(['ship child-1', 'ship --status failed', 'order child-1'])(
    "the question of jobs cancel %s says how to avoid repeating a parent's refund",
    async (selection) => {
      const { paste } = await startBadDeployment();

      const { stderr } = await paste(`lanekeeper jobs cancel ${selection}`);

      expect(unwrap(stderr)).toMatch(/parent has already undone.+ skip only what was undone/);
    },
  );

  it('the retry has the filters of the list, with a fixed time and without the limit', async () => {
    const shop = await startBadDeployment();
    const [list = ''] = (await shop.paste('lanekeeper status ship')).commands;
    const since = new Date(shop.local.clock.now() - days(1)).toISOString();

    const { commands, stderr } = await shop.paste(`${list} --since 1d --group ada --limit 1`);

    expect(commands.at(-1)).toBe(
      list.replace('list', 'retry').replace('--stack', `--since ${since} --group ada --stack`),
    );
    expect(unwrap(stderr)).toMatch(/work was undone.+ idempotency key.+\n.+ jobs retry/);
  });

  it('no retry is offered for mixed errors, declined cards, or jobs that would refuse it', async () => {
    const { paste } = await startBadDeployment();
    const { stdout } = await paste('lanekeeper status ship');
    const [bug, _rare, declined] = stdout.match(/^[\w-]+\.\w{6}/gm) ?? [];

    expect(declined).toContain('card-declined');
    for (const filters of [
      '--status failed',
      `--error ${bug}`,
      '--status failed --error TypeError --group ada',
      `--status failed --error ${declined}`,
      `--status failed --error ${bug} --group refunded`,
    ]) {
      const { commands } = await paste(`lanekeeper jobs list ship ${filters}`);
      expect(commands, filters).toEqual([expect.stringContaining('jobs show')]);
    }
  });
});

describe('the hint for a job that waits for a notification', () => {
  it('names jobs notify with a warning, but has nothing to paste', async () => {
    const sign = defineJob({
      name: 'sign',
      input: z.null(),
      notifications: { approval: z.null() },
      run: async (job) => void (await job.waitFor('approval', { timeout: days(3) })),
    });
    const { local, settle, paste } = startOperator({ jobs: [sign] });
    await local.jobs.submit(sign, { key: 'a', input: null });
    await settle();

    const { stdout, commands } = await paste('lanekeeper jobs show sign a');

    expect(unwrap(stdout)).toMatch(
      /really happened.+"jobs notify".+ same id and data.+ can't take/,
    );
    expect(commands).toEqual([]);
  });
});

describe('the hints for a failed job', () => {
  it('lead to its input, and name --input with a warning, but not ready to paste', async () => {
    const onCall = startOnCall();
    await onCall.local.jobs.submit(onCall.payout, { key: awkwardKey, input: 'g' });
    await onCall.settle();

    const { stdout, commands } = await follow(onCall, 'groups show', 'jobs show', 'jobs show');

    expect(stdout).toMatch(/^input +"g"$/m);
    expect(unwrap(stdout)).toMatch(/--input, but if the job may already have acted on the wrong/);
    expect(commands.join()).not.toMatch(/--input|--data/);
    expect(stdout, 'a blocking job keeps its place').not.toContain('overwrite');
  });

  it.each(['jobs show payout a', 'groups show payout g'])(
    'of %s warn directly above the retry, which does not ask',
    async (line) => {
      const { local, payout, settle, paste } = startOnCall();
      await local.jobs.submit(payout, { key: 'a', input: 'g' });
      await settle();

      expect(unwrap((await paste(`lanekeeper ${line}`)).stdout)).toMatch(retryWarning);
    },
  );

  it.each([
    ['jobs show purchase a', 'To give up on the job:\n  $ lanekeeper jobs cancel'],
    ['groups show purchase g', 'which cancels it:\n  $ lanekeeper groups skip'],
  ])('of %s name the guide if a plain retry would be refused', async (line, giveUp) => {
    const { local, purchase, settle, paste } = startOnCall();
    await local.jobs.submit(purchase, { key: 'a', input: 'g' });
    await settle();

    const { stdout, commands } = await paste(`lanekeeper ${line}`);

    expect((await paste('lanekeeper jobs retry purchase a')).code).toBe(1);
    expect(commands.join()).not.toContain(' retry ');
    expect(stdout).toContain('node_modules/lanekeeper/docs/guides/repair-failed-jobs.md');
    expect(stdout).toContain(giveUp);
    expect(stdout).not.toContain('--input');
  });
});

describe('hints', () => {
  const lists = ['jobs list payout', 'dead-letters list mail'];
  const views = ['jobs show payout a', 'groups show payout g', 'groups show results g'];

  async function startWithWork(isFixed: boolean) {
    const onCall = startOnCall();
    const { local, payout, mail, results } = onCall;
    onCall.world.isFixed = isFixed;
    await local.jobs.submit(payout, { key: 'a', input: 'g' });
    for (const queue of [mail, results]) await local.queue(queue).send('a', { group: 'g' });
    await onCall.settle();
    return onCall;
  }

  it.each(lists)('of %s stay out of a pipeline', async (line) => {
    const { stdout, stderr } = await (await startWithWork(false)).paste(`lanekeeper ${line}`);

    expect(stdout).not.toContain('lanekeeper');
    expect(stderr).toContain('  $ lanekeeper');
  });

  it.each([...lists, ...views])('of %s stay out of --json', async (line) => {
    const { stdout, stderr } = await (await startWithWork(false)).paste(
      `lanekeeper ${line} --json`,
    );

    expect(stdout).toMatch(/^\{.*\}\n$/);
    expect(stdout).not.toContain('--stack');
    expect(stderr).toBe('');
  });

  it.each([...lists, ...views])('are missing from %s if nothing is wrong', async (line) => {
    const { commands, code } = await (await startWithWork(true)).paste(`lanekeeper ${line}`);

    expect({ commands, code }).toEqual({ commands: [], code: 0 });
  });

  it("are set apart from a dead letter's body, which could imitate them", async () => {
    const { local, mail, settle, paste } = startOnCall();
    await local.queue(mail).send(7 as never, { group: 'g' });
    await settle();
    const [show = ''] = (await paste('lanekeeper dead-letters list mail')).commands;

    expect((await paste(show)).stdout).toMatch(/\n\| 7\n$/);
  });

  it('repeat the filters of a list for the redrive, but not its limit', async () => {
    const { paste } = await startWithWork(false);
    const filters = '--group g --error broken --since 2025-12-31T22:00:00.000Z';

    const { commands } = await paste(`lanekeeper dead-letters list mail --limit 1 ${filters}`);

    expect(commands.at(-1)).toBe(`lanekeeper dead-letters redrive mail ${filters} --stack shop`);
  });

  it('redrive the listed dead letters and no others, even if they are pasted much later', async () => {
    const { local, mail, world, paste } = startOnCall();
    for (const body of ['first', 'second', 'too new']) {
      await local.queue(mail).send(body, { group: 'g' });
      await local.clock.advance(minutes(15));
    }
    const { commands } = await paste('lanekeeper dead-letters list mail --since 1h --until 20m');
    world.isFixed = true;
    await local.clock.advance(minutes(20));

    await paste(commands.at(-1) ?? '');

    expect(world.done).toEqual(['first', 'second']);
  });

  it.each(['purge', 'redrive'])(
    'lead to the ids after a %s has failed with a wrong one',
    async (verb) => {
      const { paste } = await startWithWork(false);
      const line = `lanekeeper dead-letters ${verb} mail`;

      expect(await paste(`${line} --id wrong`)).toMatchObject({
        code: 1,
        commands: ['lanekeeper dead-letters list mail --stack shop'],
      });
      expect((await paste(`${line} --id wrong --dry-run`)).code).toBe(1);
      expect((await paste(`${line} --group empty`)).code).toBe(0);
    },
  );
});
