import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import { defineJob, defineQueue, hours, minutes, permanent, transient } from '../../lib/index.ts';
import { jobRowKey } from '../../lib/jobs/job-row.ts';
import { previewBulkAction } from '../../lib/operations/jobs/bulk.ts';
import { countJobs } from '../../lib/operations/jobs/counts.ts';
import { readJobData } from '../../lib/operations/jobs/data.ts';
import { readJob } from '../../lib/operations/jobs/details.ts';
import { readJobs } from '../../lib/operations/jobs/list.ts';
import { previewJobAction } from '../../lib/operations/jobs/preview.ts';
import { search } from '../../lib/operations/jobs/search.ts';
import type { JobsQuery, Overview } from '../../lib/operations/jobs/views.ts';
import { readGroup, readGroups } from '../../lib/operations/lines/groups.ts';
import { readLimits } from '../../lib/operations/lines/limits.ts';
import { readOverview } from '../../lib/operations/overview.ts';
import { applyQueueAction } from '../../lib/operations/queues/actions.ts';
import type { Source } from '../../lib/operations/source.ts';
import type { Row } from '../../lib/ports/store.ts';
import { plantEndedJobs, plantLine } from './plant.ts';
import {
  denyReads,
  payout,
  requireValue,
  secret,
  startProject,
  toWords,
  transfer,
} from './project.ts';

const listAlerts = ({ alerts }: Overview) =>
  alerts.map(({ title, detail }) => `${toWords(title)}: ${toWords(detail)}`);

const webhooks = defineQueue({
  name: 'webhooks',
  schema: v.string(),
  handle: () => Promise.reject(permanent('body-invalid', secret)),
});

async function listKeys(source: Source, query: JobsQuery): Promise<readonly string[]> {
  const { jobs, next } = await readJobs(source, query);
  const keys = requireValue(jobs).map(({ key }) => key);
  expect(keys.length).toBeLessThanOrEqual(50);
  return next === undefined
    ? keys
    : [...keys, ...(await listKeys(source, { ...query, after: next }))];
}

describe('the overview', () => {
  it('lists the checks that passed, and a long wait alone is no alert', async () => {
    const { local, source, submit } = startProject();
    await submit('first', 'confirm');
    await submit('second');
    await local.clock.advance(hours(3));

    const { alerts, checks, groups, jobs } = await readOverview(source);

    expect(alerts).toEqual([]);
    expect(checks.map(({ name }) => name)).toEqual(['Failed jobs', 'Waits', 'Queues', 'Events']);
    expect(requireValue(groups)).toMatchObject([
      { key: 'ada', cause: 'Notification', isBlocked: false },
    ]);
    expect(jobs[0]).toMatchObject({
      name: 'payout',
      inLine: { kind: 'read', value: 1 },
      failed: { value: 0 },
    });
  });

  it('reports failed and retrying groups, dead letters, and failed jobs by their code', async () => {
    const { local, source, submit } = startProject({ queues: [webhooks] });
    await submit('blocked', 'fail');
    for (const [seller, plan] of [
      ['bob', 'retry'],
      ['cy', 'confirm'],
    ] as const)
      for (const n of [1, 2]) await submit(`${seller}-${n}`, plan, { seller });
    await submit('refused', 'fail', { job: transfer });
    await local.queue(webhooks).send('', { group: 'cy' });
    await local.clock.advance(minutes(55));
    expect(listAlerts(await readOverview(source)).join()).not.toContain('bob');
    await local.clock.advance(minutes(10));

    expect(listAlerts(await readOverview(source))).toEqual([
      'ada is blocked, and has not moved for 65 min: It waits behind payout blocked, which has failed with "iban-rejected" in the step "pay".',
      'bob is blocked, and has not moved for 65 min: 1 job waits behind payout bob-1, which waits for a retry, after "bank-busy" in the step "pay".',
      '1 payout job has failed: 1 with "iban-rejected", the latest 65 min ago.',
      '1 transfer job has failed: 1 with "bank-refused", the latest 65 min ago.',
      expect.stringMatching(/^The queue webhooks has about 1 dead letter/),
    ]);
  });

  it('counts the blocked groups that it has no room for, and says that the codes are a sample', async () => {
    const { source } = startProject();
    for (let i = 0; i < 12; i++)
      await plantLine(source.backend, {
        name: 'payout',
        count: 1,
        group: { name: 'seller', key: `s${i}` },
      });

    expect(listAlerts(await readOverview(source)).slice(5)).toEqual([
      expect.stringMatching(/^Failed jobs block 7 other groups/),
      '12 payout jobs have failed: Of the newest 10: 10 with "planted", the latest 0 s ago.',
    ]);
  });

  it('reports waits that the timer has not ended', async () => {
    const { local, source, submit } = startProject();
    await submit('a', 'retry');
    local.faults.outage('timer', hours(1));
    await local.clock.advance(minutes(20));

    expect(listAlerts(await readOverview(source))).toEqual([
      expect.stringMatching(/^The timer is late for 1 job: The first was due 10 min ago/),
    ]);
  });

  it('doesn’t blame the timer for jobs that wait in a paused queue', async () => {
    const { local, source, submit } = startProject();
    await applyQueueAction(source, { kind: 'pause', queue: 'payout' });
    await submit('a');
    // In a long queue, the timer skips most jobs. An outage has that effect on a single one.
    local.faults.outage('timer', hours(1));
    await local.clock.advance(minutes(9));

    expect(listAlerts(await readOverview(source))).toEqual([
      expect.stringMatching(/^The queue payout is paused/),
      expect.stringMatching(/^The workers are behind with 1 job/),
    ]);
  });

  it('reports a holder that has been retrying for an hour, however short its delays', async () => {
    const ping = defineJob({
      name: 'ping',
      input: v.string(),
      group: { key: (host) => host },
      retry: { maxAttempts: 100 },
      run: () => Promise.reject(transient('busy', 'later', { retryAfter: minutes(3) })),
    });
    const { local, source } = startProject({ jobs: [ping] });
    for (const key of ['a', 'b']) await local.jobs.submit(ping, { key, input: 'host' });
    await local.clock.advance(minutes(55));
    expect(listAlerts(await readOverview(source))).toEqual([]);
    await local.clock.advance(minutes(10));

    expect(listAlerts(await readOverview(source))).toEqual([
      expect.stringMatching(/^host is blocked, and has not moved for 65 min/),
    ]);
  });

  it('says so if it has examined only some of the lines', async () => {
    const { source, submit } = startProject();
    for (const seller of 'abcdef')
      for (const n of [1, 2]) await submit(`${seller}-${n}`, 'confirm', { seller });

    expect((await readOverview(source)).checks).toContainEqual({
      name: 'Lines',
      detail: 'examined only the first 5',
    });
  });

  it('doesn’t say that no failed job blocks a group while the events of such a job are late', async () => {
    const { local, source, submit } = startProject();
    local.faults.outage('events', hours(1));
    await submit('blocked', 'fail');
    await local.clock.advance(minutes(5));

    const { alerts, checks } = await readOverview(source);

    expect(alerts.map(({ kind }) => kind)).toContain('events');
    expect(checks.map(({ name }) => name)).not.toContain('Failed jobs');
  });

  it.each([
    [/^blocked#/, 'the groups of jobs', 'Failed jobs'],
    [/^behind#payout/, 'the groups of jobs', undefined],
    [/^wake#/, 'whether jobs are overdue', 'Waits'],
    [/^payout#failed/, 'the failed payout jobs', undefined],
  ])(
    'says so if it can’t read %s, and leaves out that check',
    async (partitions, subject, check) => {
      const { source } = startProject();

      const overview = await readOverview(denyReads(source, partitions));

      expect(listAlerts(overview)).toEqual([`Could not read ${subject}: access denied`]);
      expect(overview.checks.map(({ name }) => name)).not.toContain(check);
    },
  );

  it('reads no table of jobs in a project that has only queues', async () => {
    const { source } = startProject({ jobs: [], queues: [webhooks] });
    const denied = denyReads(source, /^(blocked|check|send)#/);

    expect((await readOverview(denied)).alerts).toEqual([]);
    expect((await readJobs(denied, { tab: 'waiting' })).jobs).toEqual({ kind: 'read', value: [] });
  });
});

describe('the list of jobs', () => {
  it('filters by tab, name and group, and counts the tabs', async () => {
    const { source, submit } = startProject();
    await submit('done');
    await submit('failed', 'fail');
    await submit('behind');
    await submit('sleeping', 'sleep', { seller: 'bob' });
    await submit('running', 'work', { job: transfer });

    expect(await listKeys(source, {})).toEqual(['running', 'sleeping', 'behind', 'failed', 'done']);
    expect(await listKeys(source, { tab: 'active' })).toEqual(['running']);
    expect(await listKeys(source, { tab: 'waiting' })).toEqual(['behind', 'sleeping']);
    expect(await listKeys(source, { name: 'transfer' })).toEqual(['running']);
    expect(await listKeys(source, { group: 'ada' })).toEqual([
      'running',
      'behind',
      'failed',
      'done',
    ]);
    expect(await listKeys(source, { group: 'ada', name: 'payout', tab: 'failed' })).toEqual([
      'failed',
    ]);
    expect(await countJobs(source)).toMatchObject({
      active: { value: 1 },
      waiting: { value: 2 },
      failed: { value: 1 },
    });
  });

  it('has each job on exactly one page, in order', async () => {
    const { source } = startProject();
    await plantEndedJobs(source.backend, { name: 'transfer', count: 300, status: 'succeeded' });
    await plantLine(source.backend, {
      name: 'payout',
      count: 300,
      group: { name: 'seller', key: 'ada' },
    });
    const count = (prefix: string) => Array.from({ length: 300 }, (_, i) => `${prefix}-${i}`);

    expect(await listKeys(source, { name: 'transfer' })).toEqual(count('succeeded').reverse());
    expect(await listKeys(source, { tab: 'waiting' })).toEqual(count('ada'));
    expect(await listKeys(source, { group: 'ada' })).toEqual([
      ...count('ada').reverse(),
      'ada-holder',
    ]);
    expect((await countJobs(source)).waiting).toEqual({ kind: 'cut-off', value: 128 });
    await expect(readJobs(source, { after: 'x' })).rejects.toMatchObject({ code: 'page-invalid' });
  });

  it('has all jobs that are due in the same millisecond, in whatever order the index has them', async () => {
    const { local, source } = startProject();
    const startAt = new Date(local.clock.now() + hours(1));
    const requests = Array.from(
      { length: 200 },
      (_, i) =>
        ({ key: `${i}`, input: { seller: `${i}`, plan: 'succeed', iban: '' }, startAt }) as const,
    );
    await local.jobs.submitMany(payout, requests);
    await local.runUntilIdle();
    const { store } = source.backend;
    const query = store.query.bind(store);
    vi.spyOn(store, 'query').mockImplementation(async function* (table, { limit, ...rest }) {
      const rows: Row[] = [];
      for await (const row of query(table, rest)) rows.unshift(row);
      yield* rows.slice(0, limit);
    });

    expect((await listKeys(source, { tab: 'waiting' })).toSorted()).toEqual(
      requests.map(({ key }) => key).sort(),
    );
  });

  it('says so if too many jobs are due in one millisecond to list them all', async () => {
    const { source } = startProject();
    const group = { name: 'seller', key: 'ada' };
    await plantLine(source.backend, { name: 'payout', count: 1_600, group });
    const { store } = source.backend;
    expect((await readJobs(source, { tab: 'waiting' })).skipsJobs).toBe(false);
    const query = store.query.bind(store);
    vi.spyOn(store, 'query').mockImplementation(async function* (table, settings) {
      for await (const row of query(table, settings)) yield { ...row, dueAt: 1 };
    });

    expect((await readJobs(source, { tab: 'waiting' })).skipsJobs).toBe(true);
  });

  it('names a malformed job beside the others, and never shows an index that it can’t read as empty', async () => {
    const { source, store, submit } = startProject();
    const id = await submit('broken');
    await submit('whole');
    await store.commit([
      { table: 'jobs', key: jobRowKey(id), when: [], kind: 'update', set: { events: null } },
    ]);
    const denied = denyReads(source, /^(payout#failed#3|group#|limit#)/);
    const failed = { kind: 'failed', reason: 'access denied' };

    expect(await readJobs(source)).toMatchObject({
      jobs: { value: [{ key: 'whole' }] },
      unreadable: [{ id }],
    });
    expect((await readJobs(denied)).jobs).toEqual(failed);
    expect((await countJobs(denied)).failed).toEqual(failed);
    expect(await search(denied, 'ada')).toEqual(failed);
    expect((await readLimits(denied))[0]?.lines).toEqual(failed);
  });
});

describe('the search', () => {
  it('finds jobs by their key or id, and groups by their key, but nothing by a part of it', async () => {
    const { source, submit } = startProject();
    const id = await submit('ada');
    const find = async (text: string) =>
      requireValue(await search(source, text)).map(({ to }) => to);

    expect(await find('ada')).toEqual([
      { kind: 'job', id },
      { kind: 'group', name: 'seller', key: 'ada' },
    ]);
    expect(await find(id)).toEqual([{ kind: 'job', id }]);
    expect(await find('ad')).toEqual([]);
  });
});

describe('the page of limits', () => {
  it('shows the keys for which jobs wait, and any other key that is asked for', async () => {
    const render = defineJob({
      name: 'render',
      input: v.string(),
      limit: { key: (customer) => customer, concurrency: 2 },
      run: (job) => job.sleep('pause', minutes(0.1)),
    });
    const { local, source, settle } = startProject({ jobs: [render], workers: 4 });
    for (const key of ['a1', 'a2', 'a3', 'b1'])
      await local.jobs.submit(render, { key, input: key.slice(0, 1) });
    await settle();

    const [[all], [one]] = [
      await readLimits(source),
      await readLimits(source, { name: 'render', key: 'b' }),
    ];

    expect(requireValue(all?.lines)).toMatchObject([
      { key: 'a', used: 2, holders: { length: 2 }, waiting: { value: [{ key: 'a3' }] } },
    ]);
    expect(requireValue(one?.lines)).toMatchObject([
      { key: 'b', used: 1, holders: [{ key: 'b1' }] },
    ]);
    expect(requireValue(await search(source, 'b'))).toMatchObject([
      { to: { kind: 'limit', name: 'render', key: 'b' } },
    ]);
  });
});

describe('data that may be personal', () => {
  it('is in no page and no preview, only in the data of a job', async () => {
    const { local, source, submit, see } = startProject({ queues: [webhooks] });
    const plans = ['succeed', 'fail', 'retry', 'sleep', 'confirm', 'work', 'delegate'] as const;
    const ids = [await submit('slow', 'work', { job: transfer })];
    for (const plan of plans)
      ids.push(
        await submit(plan, plan, { seller: plan }),
        await submit(`behind-${plan}`, plan, { seller: plan }),
      );
    await local.queue(webhooks).send(secret, { group: 'confirm' });
    for (const key of ['confirm', 'sleep'])
      await local.jobs.notify(payout, key, { name: 'confirmation', id: '1', data: secret });
    await local.jobs.cancel(payout, 'behind-sleep', { reason: secret });
    await local.jobs.retry(payout, 'fail', { reason: secret });
    await local.clock.advance(minutes(1));

    const pages = await Promise.all([
      readOverview(source),
      readJobs(source),
      readGroups(source),
      readLimits(source),
      previewBulkAction(source, { kind: 'cancel', of: { kind: 'filters', status: 'waiting' } }),
      ...ids.map((id) => readJob(source, id)),
      ...plans.flatMap((key) => [
        search(source, key),
        readGroup(source, { name: 'seller', key }),
        ...(['retry', 'cancel'] as const).map(async (kind) =>
          previewJobAction(source, { kind, job: await see(key) }),
        ),
      ]),
    ]);
    const data = await readJobData(source, (await see('confirm')).id);

    expect(JSON.stringify(pages)).toContain('iban-rejected');
    expect(JSON.stringify(pages)).not.toContain(secret);
    expect(data).toMatchObject({
      input: { value: { iban: secret } },
      output: { iban: secret },
      notifications: [{ data: secret }],
      spans: {
        value: { 'step#reserve': { value: secret }, 'wait#confirmation': { value: secret } },
      },
    });
  });
});
