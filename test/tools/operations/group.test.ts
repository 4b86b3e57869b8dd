import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { defineJob, defineQueue, hours, minutes, seconds } from '../../../lib/index.ts';
import { readGroup } from '../../../lib/tools/operations/groups-and-limits/groups.ts';
import { readGroups } from '../../../lib/tools/operations/groups-and-limits/job-groups.ts';
import type { GroupView } from '../../../lib/tools/operations/jobs/views.ts';
import { applyResend } from '../../../lib/tools/operations/outbox/late-events.ts';
import { readOverview } from '../../../lib/tools/operations/overview.ts';
import { applyMessageAction } from '../../../lib/tools/operations/queues/message-actions.ts';
import { denyReads, requireValue, secret, startProject, toWords, transfer } from './project.ts';

const listTitles = ({ causes }: GroupView) => causes.map(({ title }) => toWords(title));

const findButton = ({ causes }: GroupView, label: string) =>
  causes.flatMap(({ offers }) => offers).find((offer) => offer.label === label);

describe('the page of a group', () => {
  it.each([
    ['confirm', 'waits for the notification "confirmation"', 'Send notification'],
    ['sleep', 'waits for the end of the sleep "cool-off"', 'Skip the wait'],
    ['confirm', 'waits for the notification "confirmation"', 'Skip the wait'],
    ['retry', 'waits for a retry, after "bank-busy" in the step "pay"', 'Cancel first'],
    ['fail', 'has failed with "iban-rejected" in the step "pay"', 'Correct the input'],
    ['fail', 'has failed with "iban-rejected" in the step "pay"', 'Cancel first'],
  ] as const)(
    'for the plan %s, says that the holder %s, and "%s" starts the next job',
    async (plan, cause, label) => {
      const { source, submit, press, getStatus } = startProject();
      const dev = { ...source, kind: 'dev' } as const;
      await submit('first', plan);
      for (const key of ['second', 'third']) await submit(key);

      const group = await readGroup(dev, { name: 'seller', key: 'ada' });
      const fields = {
        name: 'confirmation',
        id: '1',
        data: 'ok',
        input: { seller: 'ada', plan: 'succeed', iban: '' },
      };
      await press(findButton(group, label), fields, dev);

      expect(listTitles(group)).toEqual([
        '2 jobs wait behind payout first',
        `payout first ${cause}`,
      ]);
      expect(requireValue(group.jobGroup?.waiting).map(({ key }) => key)).toEqual([
        'second',
        'third',
      ]);
      expect(group.isBlocked).toBe(plan === 'fail');
      expect(await getStatus('third')).toBe('succeeded');
    },
  );

  it('offers to start a holder that waits for its start', async () => {
    const { local, submit, readSeller, press, getStatus } = startProject();
    await submit('first', 'succeed', { startAt: new Date(local.clock.now() + hours(5)) });
    await submit('second');

    const group = await readSeller();
    await press(findButton(group, 'Start now'));

    expect(await getStatus('second')).toBe('succeeded');
  });

  it('follows the holder into its child, and that into a full limit, whose running job can be cancelled by force', async () => {
    const { submit, readSeller, press, getStatus } = startProject();
    await submit('slow', 'work', { job: transfer, seller: 'bob' });
    await submit('first', 'delegate');
    await submit('second');

    const group = await readSeller();
    await press(findButton(group, 'Cancel slow'));
    await press(findButton(await readSeller(), 'Cancel slow by force'));

    expect(listTitles(group)).toEqual([
      '1 job waits behind payout first',
      'payout first waits for its child',
      'transfer of-first waits for a slot of the limit bank',
      'transfer slow has been running for 5 s, in attempt 1',
    ]);
    for (const { detail } of group.causes) expect(toWords(detail)).toContain('If you do nothing');
    expect(await getStatus('second')).toBe('succeeded');
  });

  it('keeps showing the holder of a slot that was just cancelled, and not the next one in its place', async () => {
    const call = defineJob({
      name: 'call',
      input: v.string(),
      group: { name: 'seller', key: (seller) => seller },
      limit: { concurrency: 2 },
      run: (): Promise<void> => local.clock.sleep(seconds(50)),
    });
    const { local, settle, readSeller, press } = startProject({ jobs: [call] });
    for (const key of ['bob', 'cy', 'ada']) {
      await local.jobs.submit(call, { key, input: key });
      await settle();
    }

    await press(findButton(await readSeller(), 'Cancel bob'));

    expect((await readSeller()).causes.at(-1)?.offers).toMatchObject([
      { label: 'Cancel bob by force' },
    ]);
  });

  it('follows a child into another group, and stops after three links', async () => {
    const { submit, readSeller } = startProject();
    await submit('slow', 'work', { job: transfer, seller: 'bob' });
    await submit('earlier', 'succeed', { job: transfer });
    await submit('first', 'delegate');

    const group = await readSeller();

    expect(listTitles(group).slice(2)).toEqual([
      'transfer of-first waits in the group ada',
      'transfer earlier waits for a slot of the limit bank',
    ]);
    expect(toWords(group.causes[3]?.detail)).toContain('The slot is taken by transfer slow.');
  });

  it('says so if a group has no unfinished job', async () => {
    const { submit, readSeller } = startProject();
    await submit('only');

    expect(await readSeller()).toMatchObject({
      causes: [{ title: ['This group has no unfinished job'] }],
    });
  });

  it('names a holder whose row is malformed or gone, and never shows a group that it could not read as empty', async () => {
    const { source, store, submit, readSeller } = startProject();
    const id = await submit('first', 'sleep');
    await submit('second');
    const row = { table: 'jobs', key: jobRowKey(id), when: [] } as const;

    await store.commit([{ ...row, kind: 'update', set: { events: null } }]);
    await expect(readSeller()).rejects.toThrow(id);
    await store.commit([{ ...row, kind: 'delete' }]);
    await expect(readSeller()).rejects.toThrow(`there is no job ${id}`);

    const denied = denyReads(source, /^group#/);
    await expect(readGroup(denied, { name: 'seller', key: 'ada' })).rejects.toThrow(
      'access denied',
    );
    await expect(readGroups(denied)).rejects.toThrow('access denied');
  });
});

describe('a group that is blocked', () => {
  it('is found by the name of its job, although the group has another', async () => {
    const { source, submit } = startProject();
    await submit('first', 'fail');

    expect(await readGroup(source, { name: 'payout', key: 'ada' })).toMatchObject({
      isBlocked: true,
    });
  });

  it('names its failing message here and in the overview, until that is skipped', async () => {
    const hooks = defineQueue({
      name: 'hooks',
      schema: v.string(),
      poison: 'block',
      handle: () => Promise.reject(new RangeError(secret)),
    });
    const { local, source, settle } = startProject({ queues: [hooks] });
    await local.queue(hooks).send('', { group: 'ada' });
    await local.clock.advance(minutes(10));
    const read = () =>
      Promise.all([readGroup(source, { name: 'hooks', key: 'ada' }), readOverview(source)]);

    const [group, { alerts }] = await read();
    await applyMessageAction(source, { kind: 'skip-message', queue: 'hooks', group: 'ada' });
    await settle();

    expect(group).toMatchObject({
      isBlocked: true,
      causes: [{ message: { error: 'RangeError' } }],
    });
    expect(toWords(alerts[0]?.detail)).toMatch(/times with "RangeError". The next attempt is in/);
    expect(JSON.stringify([group, alerts])).not.toContain(secret);
    expect(await read()).toMatchObject([
      { isBlocked: false },
      { alerts: [{ kind: 'dead-letters' }] },
    ]);
  });
});

describe('a group that waits for an event', () => {
  async function start() {
    const project = startProject();
    project.local.faults.outage('events', minutes(7));
    for (const key of ['first', 'second']) await project.submit(key);
    const explanation =
      'The group waits until the event "payout.succeeded" is published. The last attempt to publish it failed with "the queue or topic "events" is unavailable until the injected outage ends". If you do nothing, lanekeeper keeps trying. Fix the SNS topic and run "lanekeeper outbox retry --stack shop", or give up on the event with "lanekeeper outbox drop payout first --stack shop".';
    return { ...project, explanation };
  }

  it('names the event and the ways out on its page, and on those of both jobs', async () => {
    const { readSeller, read, explanation } = await start();

    const group = await readSeller();

    expect(group.isBlocked).toBe(false);
    expect(listTitles(group)).toEqual(['The event of payout first is not published yet']);
    expect(toWords(group.causes[0]?.detail)).toBe(explanation);
    for (const key of ['first', 'second'])
      expect(toWords((await read(key)).sentence)).toContain(explanation);
  });

  it('is named in the overview, but not as blocked', async () => {
    const { local, source } = await start();
    await local.clock.advance(minutes(5));

    const { alerts } = await readOverview(source);

    expect(alerts.map(({ kind }) => kind)).toEqual(['events']);
    expect(toWords(alerts[0]?.detail)).toContain(
      `"payout.succeeded" of the job first, which has been waiting to be published for 5 min. Group ada of payout can't continue until then`,
    );
  });

  it('goes on at once if the event is resent after the outage', async () => {
    const { local, source, settle, getStatus } = await start();
    await local.clock.advance(minutes(7));
    expect(await getStatus('second')).toBe('waiting');

    await applyResend(source, {}, { caller: 'console' });
    await settle();

    expect(await getStatus('second')).toBe('succeeded');
  });
});
