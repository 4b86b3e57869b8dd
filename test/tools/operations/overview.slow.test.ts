import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import {
  defineJob,
  defineQueue,
  hours,
  httpFailure,
  minutes,
  permanent,
} from '../../../lib/index.ts';
import { describeAlarm, type PlannedAlarm } from '../../../lib/plan/alarms.ts';
import { readFailures } from '../../../lib/tools/operations/failures.ts';
import { readGroup } from '../../../lib/tools/operations/groups-and-limits/groups.ts';
import { readGroups } from '../../../lib/tools/operations/groups-and-limits/job-groups.ts';
import { readLimits } from '../../../lib/tools/operations/groups-and-limits/limits.ts';
import { previewBulkAction } from '../../../lib/tools/operations/jobs/actions/bulk.ts';
import { previewJobAction } from '../../../lib/tools/operations/jobs/actions/preview.ts';
import { readJobData } from '../../../lib/tools/operations/jobs/data.ts';
import { readJob } from '../../../lib/tools/operations/jobs/details.ts';
import { type JobsQuery, readJobs } from '../../../lib/tools/operations/jobs/list.ts';
import { search } from '../../../lib/tools/operations/jobs/search.ts';
import { type Overview, readOverview, readStatus } from '../../../lib/tools/operations/overview.ts';
import { applyPauseAction } from '../../../lib/tools/operations/queues/pause.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { formatText } from '../../../lib/tools/operations/text.ts';
import { plantEndedJobs, plantGroup } from './plant.ts';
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
  const { items, next } = await readJobs(source, query);
  const keys = items.map(({ key }) => key);
  expect(keys.length).toBeLessThanOrEqual(50);
  return next === undefined
    ? keys
    : [...keys, ...(await listKeys(source, { ...query, after: next }))];
}

describe('the overview', () => {
  it('is calm about long waits and expected failures, and counts each job once', async () => {
    const { local, source, submit } = startProject();
    await submit('first', 'confirm');
    await submit('second');
    await submit('declined', 'fail', { job: transfer });
    await local.clock.advance(hours(3));
    await submit('busy', 'retry', { seller: 'bob' });

    const { alerts, jobs } = await readOverview(source);

    expect(alerts).toEqual([]);
    expect(jobs).toMatchObject([
      { name: 'payout', active: { value: 0 }, retrying: { value: 1 }, waiting: { value: 2 } },
      { name: 'transfer', failed: { value: 0 } },
    ]);
  });

  it('names a blocked group, jobs that keep retrying, and dead letters', async () => {
    const { local, source, submit } = startProject({ queues: [webhooks] });
    await submit('blocked', 'fail');
    await submit('behind');
    await submit('busy', 'retry', { seller: 'bob' });
    await local.queue(webhooks).send('', { group: 'cy' });
    await local.clock.advance(minutes(15));

    expect(listAlerts(await readOverview(source))).toEqual([
      'Group ada of payout has been blocked for 15 min: The job blocked failed with "iban-rejected". 1 job waits until you retry or cancel the failed job.',
      expect.stringMatching(
        /^1 payout job has been retrying for 15 min: It last failed with "bank-busy"/,
      ),
      expect.stringMatching(/^The queue webhooks has 1 dead letter/),
    ]);
    expect(listAlerts(await readStatus(source, 'webhooks'))).toHaveLength(1);
    expect(await readStatus(source, 'transfer')).toMatchObject({
      alerts: [],
      groups: { value: [] },
    });
  });

  it('counts unexpected failures by their error', async () => {
    const invoice = defineJob({
      name: 'invoice',
      input: v.number(),
      retry: { maxAttempts: 1 },
      async run({ input }) {
        if (input === 0) throw permanent('card-declined', 'no');
        throw new TypeError(input === 1 ? 'no lines' : `order ${input} has no total`);
      },
    });
    const { local, source } = startProject({ jobs: [invoice] });
    for (const input of [0, 1, 2, 3]) await local.jobs.submit(invoice, { key: `${input}`, input });
    await local.clock.advance(minutes(3));

    const { failures, ...overview } = await readStatus(source, 'invoice');
    const [top] = requireValue(failures.failed);

    expect(listAlerts(overview)).toEqual([
      expect.stringMatching(/^3 invoice jobs have failed unexpectedly: 2 of them .* "TypeError"/),
    ]);
    expect(top).toMatchObject({ count: 2, message: expect.stringMatching(/^order \d has no/) });
    expect(requireValue(failures.expected)).toMatchObject([{ error: 'card-declined' }]);
    expect((await listKeys(source, { status: 'failed', error: top?.errorId })).toSorted()).toEqual([
      '2',
      '3',
    ]);
  });

  it('lists a parent after its child, and until it is retried, unless all failures of its children were expected', async () => {
    const line = defineJob({
      name: 'line',
      input: v.boolean(),
      retry: { maxAttempts: 1 },
      run: ({ input }) => Promise.reject(input ? new TypeError() : permanent('sold-out', 'no')),
    });
    const order = defineJob({
      name: 'order',
      input: v.boolean(),
      uses: [line],
      async run(job) {
        await job.all('lines', line, [{ input: false }, { input: job.input }]);
      },
    });
    const { local, source } = startProject({ jobs: [order, line] });
    for (const input of [false, true]) await local.jobs.submit(order, { key: `${input}`, input });
    await local.clock.advance(minutes(1));

    const filters = { name: 'order' };
    const { jobs } = await previewBulkAction(source, { kind: 'retry', filters });

    expect(listAlerts(await readOverview(source))).toEqual([
      expect.stringMatching(/^1 line job has failed unexpectedly/),
      expect.stringMatching(
        /^1 order job has failed unexpectedly.*children first, and retry their parent once they have succeeded/,
      ),
    ]);
    expect(jobs).toMatchObject([{ id: createJobId('order', 'true') }]);
  });

  it('says since when a job has been waiting for which host, and when it gives up', async () => {
    const response = { status: 503, url: 'https://crm.example/ada', headers: new Headers() };
    const run = () => Promise.reject(httpFailure(response));
    const sync = defineJob({ name: 'sync', input: v.null(), run });
    const { local, source } = startProject({ jobs: [sync], now: new Date('2026-05-01T12:00Z') });
    await local.jobs.submit(sync, { key: 'a', input: null });
    await local.clock.advance(minutes(11));

    expect(formatText((await readOverview(source)).alerts[0]?.detail ?? [])).toMatch(
      /^It last failed with "http-503". It has been waiting for the host "crm.example" since 2026-05-01T12:00.* any attempts until 2026-05-02T12:00/,
    );
  });

  it('counts the blocked groups that it has no room for', async () => {
    const { source, submit } = startProject();
    for (const seller of 'abcdefg') await submit(seller, 'fail', { seller });

    expect(listAlerts(await readOverview(source)).slice(5)).toEqual([
      expect.stringMatching(/^2 more groups of payout are blocked/),
    ]);
  });

  it('notices without an alarm that the timer has stopped, once a wait is overdue', async () => {
    const { local, source, submit } = startProject();
    await submit('a', 'retry');
    await submit('b', 'retry', { seller: 'bob' });
    local.faults.outage('timer', hours(1));
    await local.clock.advance(minutes(20));

    const overview = await readOverview(source);

    expect(listAlerts(overview)).toEqual([
      expect.stringMatching(/^The timer has stopped/),
      expect.stringMatching(
        /The oldest job waits for a retry.* It should have continued \d+ min ago/,
      ),
    ]);
    // The console shows an alert's command only if it has no link.
    expect(overview.alerts[0]?.link).toBeUndefined();
  });

  it('blames neither the timer nor the workers for jobs that wait in a paused queue', async () => {
    const { local, source, submit } = startProject();
    await applyPauseAction(source, { kind: 'pause', queue: 'payout' });
    await submit('a');
    // In a long queue, the timer skips most jobs. An outage has that effect on a single one.
    local.faults.outage('timer', hours(1));
    await local.clock.advance(minutes(9));

    expect(listAlerts(await readOverview(source))).toEqual([
      'The queue payout is paused: Its jobs wait until you resume the queue.',
    ]);
  });

  it('says how long the alarm Failing takes to clear', async () => {
    const { local, source } = startProject();
    const alarm = { name: 'shop/payout/Failing', description: '', since: local.clock.now() };

    const { alerts } = await readOverview({ ...source, readAlarms: async () => [alarm] });

    expect(toWords(alerts[0]?.detail)).toContain('the alarm clears within 45 minutes');
  });

  it('adds each firing alarm that nothing else explains', async () => {
    const { local, source, submit } = startProject();
    await submit('blocked', 'fail');
    const firing = ['payout/Blocked', 'transfer/Blocked', 'timer/Stopped'].map((id) => ({
      name: `shop/Lanekeeper/${id}`,
      description: describeAlarm({ kind: 'Blocked' } as PlannedAlarm, '--stack', 'shop'),
      since: local.clock.now(),
    }));

    const { alerts } = await readOverview({ ...source, readAlarms: async () => firing });

    expect(alerts.map(({ title }) => toWords(title))).toEqual([
      'The timer has stopped',
      expect.stringMatching(/^Group ada of payout/),
      'The alarm shop/Lanekeeper/transfer/Blocked is firing',
    ]);
    expect(toWords(alerts[2]?.detail)).toMatch(
      /If the problem is already over, the alarm clears within 30 minutes. Otherwise, its description still applies: A group waits [^"]+ continues without its failed message, normally after some days\. See \S+$/,
    );
  });

  it.each([
    [/^blocked#/, 'the blocked groups'],
    [/^wake#payout/, 'the payout jobs'],
    [/^payout#failed/, 'the payout jobs'],
    [/^failures#/, 'the failing messages of webhooks'],
    [/^alarms/, 'the alarms'],
  ])('is not calm if it can’t read %s', async (denied, subject) => {
    const { source } = startProject({ queues: [webhooks] });
    const readAlarms = async () =>
      denied.test('alarms') ? Promise.reject(new Error('access denied')) : [];

    const overview = await readOverview({ ...denyReads(source, denied), readAlarms });

    expect(listAlerts(overview)).toEqual([`Could not read ${subject}: access denied`]);
  });

  it('reads no table of jobs in a project that has only queues', async () => {
    const { source } = startProject({ jobs: [], queues: [webhooks] });
    const denied = denyReads(source, /^(blocked|check|send)#/);

    expect((await readOverview(denied)).alerts).toEqual([]);
    expect((await readJobs(denied, { status: 'waiting' })).items).toEqual([]);
  });
});

describe('the list of jobs', () => {
  it('filters by status, name and group', async () => {
    const { source, submit } = startProject();
    await submit('done');
    await submit('failed', 'fail');
    await submit('behind');
    await submit('sleeping', 'sleep', { seller: 'bob' });
    await submit('running', 'work', { job: transfer });

    expect(await listKeys(source, {})).toEqual(['running', 'sleeping', 'behind', 'failed', 'done']);
    expect(await listKeys(source, { status: 'active' })).toEqual(['running']);
    expect(await listKeys(source, { status: 'waiting' })).toEqual(['behind', 'sleeping']);
    expect(await listKeys(source, { name: 'transfer' })).toEqual(['running']);
    expect(await listKeys(source, { group: 'ada' })).toEqual([
      'done',
      'failed',
      'behind',
      'running',
    ]);
    expect(await listKeys(source, { group: 'ada', name: 'payout', status: 'failed' })).toEqual([
      'failed',
    ]);
  });

  it('has each job on exactly one page, in order', async () => {
    const { source } = startProject();
    await plantEndedJobs(source.backend, { name: 'transfer', count: 300, status: 'succeeded' });
    await plantGroup(source.backend, {
      name: 'payout',
      count: 300,
      group: { name: 'seller', key: 'ada' },
    });
    const count = (prefix: string) => Array.from({ length: 300 }, (_, i) => `${prefix}-${i}`);

    expect(await listKeys(source, { name: 'transfer' })).toEqual(count('succeeded').reverse());
    expect(await listKeys(source, { status: 'waiting' })).toEqual(count('ada'));
    expect(await listKeys(source, { group: 'ada' })).toEqual(['ada-holder', ...count('ada')]);
    await plantEndedJobs(source.backend, { name: 'review', count: 300, status: 'failed' });
    expect(await listKeys(source, { name: 'review', status: 'failed' })).toEqual(
      count('failed').reverse(),
    );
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
    vi.spyOn(store, 'query').mockImplementation((table, settings) =>
      // All entries are ties, so this changes only their order within each partition.
      query(table, { ...settings, descending: true }),
    );

    expect((await listKeys(source, { status: 'waiting' })).toSorted()).toEqual(
      requests.map(({ key }) => key).sort(),
    );
  });

  it('offers a next page if it has stopped searching for an error among too many failed jobs', async () => {
    const { source } = startProject();
    const query = { status: 'failed', error: 'TypeError.1' } as const;
    await plantEndedJobs(source.backend, { name: 'transfer', count: 100, status: 'failed' });
    expect(await readJobs(source, query)).toMatchObject({ items: [], next: undefined });

    await plantEndedJobs(source.backend, { name: 'payout', count: 11_000, status: 'failed' });

    const { items, next: after } = await readJobs(source, query);
    expect([items, after]).toEqual([[], expect.any(String)]);
    expect(await readJobs(source, { ...query, after })).toMatchObject({ next: undefined });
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
      items: [{ key: 'whole' }],
      incomplete: [[expect.stringContaining(`${id} is malformed`)]],
    });
    await expect(readJobs(denied, { status: 'failed' })).rejects.toThrow('access denied');
    expect((await readFailures(denied)).failed).toEqual(failed);
    await expect(search(denied, 'ada')).rejects.toThrow('access denied');
    await expect(readLimits(denied)).rejects.toThrow(failed.reason);
  });
});

describe('the search', () => {
  it('finds jobs by their key or id, and groups by their key, but nothing by a part of it', async () => {
    const { source, submit } = startProject();
    const id = await submit('ada');
    const find = async (text: string) => (await search(source, text)).items.map(({ to }) => to);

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

    const [all, one] = [
      await readLimits(source),
      await readLimits(source, { name: 'render', key: 'b' }),
    ];

    expect(all.items).toMatchObject([{ key: 'a', used: 2, waiting: { value: [{ key: 'a3' }] } }]);
    expect((await readLimits(source, { name: 'render', key: 'a' })).items[0]?.holders).toHaveLength(
      2,
    );
    expect(one.items).toMatchObject([{ key: 'b', used: 1, holders: [{ key: 'b1' }] }]);
    expect((await search(source, 'b')).items).toMatchObject([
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
      readFailures(source),
      readJobs(source),
      readGroups(source),
      readLimits(source),
      // A preview follows a click, so it may quote the errors' messages, but nothing else.
      previewBulkAction(source, { kind: 'cancel', filters: { status: 'waiting' } }).then(
        ({ quotes, effects, ...rest }) => [rest, effects.filter((each) => !quotes.includes(each))],
      ),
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
