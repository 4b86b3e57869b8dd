import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { overrideBackend } from '../../../lib/core/ports/backend.ts';
import type { StoreWrite } from '../../../lib/core/ports/store.ts';
import { isJobRow, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { defineJob, minutes, permanent } from '../../../lib/index.ts';
import { dueIn } from '../../../lib/jobs/engine/due.ts';
import { parseJobRowOrThrow } from '../../../lib/jobs/engine/malformed-rows.ts';
import type { JobRow } from '../../../lib/jobs/row/job-row.ts';
import { SeededRandom } from '../../../lib/local/seeded-random.ts';
import { cancelJobs, jobList, retryJobs } from '../../../lib/tools/operations/declarations/jobs.ts';
import { formatRequest } from '../../../lib/tools/operations/description.ts';
import { readErrorPage } from '../../../lib/tools/operations/failures.ts';
import { type JobFilters, statusFilters } from '../../../lib/tools/operations/jobs/filters.ts';
import { MeteredStore } from '../../../lib/tools/operations/metered-store.ts';
import { describeOperation } from '../../../lib/tools/operations/operation.ts';
import { readPages } from '../../../lib/tools/operations/page.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { createCli, parseJsonLines } from '../../support/cli.ts';
import { plantEndedJobs, plantGroup } from './plant.ts';
import { denyReads, payout, startProject, toWords, transfer } from './project.ts';

type Project = ReturnType<typeof startProject>;

const call = { caller: 'console' } as const;
const ada = { name: 'seller', key: 'ada' };

/** Pages through the console's list. It also returns the read units of the costliest page. */
async function pageThrough(source: Source, filters: JobFilters<string>) {
  let maxUnits = 0;
  async function readPage(after: string | undefined) {
    const store = new MeteredStore(source.backend);
    const metered = { ...source, backend: overrideBackend(source.backend, { store }) };
    const page = await jobList.read(metered, { ...filters, after }, call);
    maxUnits = Math.max(maxUnits, store.units);
    return page;
  }
  const jobs = (await Array.fromAsync(readPages(readPage))).flatMap(({ items }) => items);
  return { ids: jobs.map(({ id }) => id), keys: jobs.map(({ key }) => key), maxUnits };
}

const listRows = ({ store }: Project): readonly JobRow[] =>
  store.rawRows('jobs').filter(isJobRow).map(parseJobRowOrThrow);

async function update(
  { store }: Project,
  jobs: readonly JobRow[],
  change: (job: JobRow) => object,
) {
  const writes = jobs.map(
    (job): StoreWrite => ({
      table: 'jobs',
      key: jobRowKey(job.id),
      when: [],
      kind: 'update',
      set: change(job),
    }),
  );
  for (let i = 0; i < writes.length; i += 100) await store.commit(writes.slice(i, i + 100));
}

const numberKeys = (prefix: string, length: number) =>
  Array.from({ length }, (_, i) => `${prefix}-${i}`);

describe('with 10,000 jobs', () => {
  it('paging reaches each waiting job once, also in their group and if all are due in one millisecond', async () => {
    const project = startProject();
    const { source } = project;
    await plantGroup(source.backend, { name: 'payout', count: 10_000, group: ada });
    await update(project, listRows(project), () => ({ dueAt: source.backend.clock.now() }));
    const keys = numberKeys('ada', 10_000);

    const waiting = await pageThrough(source, { status: 'waiting' });
    const group = await pageThrough(source, { group: 'ada' });
    const all = await pageThrough(source, {});

    expect(waiting.keys.toSorted()).toEqual(keys.toSorted());
    expect(group.keys).toEqual(['ada-holder', ...keys]);
    expect(all.keys).toEqual(group.keys.toReversed());
    for (const { maxUnits } of [waiting, group, all]) expect(maxUnits).toBeLessThanOrEqual(66);
  }, 60_000);

  it('paging reaches each job that has failed in one millisecond, and a rare match', async () => {
    const project = startProject();
    const { source } = project;
    await plantEndedJobs(source.backend, { name: 'payout', count: 10_000, status: 'failed' });
    await update(project, listRows(project), () => ({ errorAt: source.backend.clock.now() }));
    const oldest = listRows(project).filter(({ key }) => key === 'failed-0');
    await update(project, oldest, () => ({ errorAt: 1, error: { id: 'rare.123456' } }));

    const failed = await pageThrough(source, { status: 'failed' });
    const byError = await pageThrough(source, { error: 'rare' });
    const byTime = await pageThrough(source, { until: '1d' });

    expect(failed.keys.toSorted()).toEqual(numberKeys('failed', 10_000).sort());
    expect(failed.maxUnits).toBeLessThanOrEqual(66);
    expect([byError.keys, byTime.keys]).toEqual([['failed-0'], ['failed-0']]);
    for (const { maxUnits } of [byError, byTime]) expect(maxUnits).toBeLessThanOrEqual(1_100);
  }, 60_000);

  it('the console previews a retry of all of them, but leaves any more to the terminal', async () => {
    const { source } = startProject();
    const request = { status: 'failed', includeHandled: false } as const;
    await plantEndedJobs(source.backend, { name: 'payout', count: 10_000, status: 'failed' });
    expect((await retryJobs.preview(source, request, call)).title).toBe('Retry 10,000 jobs?');
    await plantEndedJobs(source.backend, { name: 'transfer', count: 1, status: 'failed' });

    const refused = await retryJobs.preview(source, request, call);
    const inTerminal = await retryJobs.preview(source, request, { caller: 'terminal' });

    expect(refused).toMatchObject({ isPossible: false, pins: { jobs: [] } });
    expect(refused.effects.map(toWords)).toEqual([
      expect.stringMatching(/could reorder a group\. Narrow the filters.* in a terminal/),
    ]);
    expect(inTerminal.title).toBe('Retry 10,001 jobs?');
  }, 60_000);
});

it('the list and the preview of a cancellation select the jobs that match random filters', async () => {
  const project = startProject();
  const { local, source, submit } = project;
  const random = new SeededRandom(159, local.clock);
  const sellers = Array.from({ length: 12 }, (_, i) => `s${i}`);
  const plans = ['succeed', 'succeed', 'succeed', 'fail', 'retry', 'sleep', 'work'] as const;
  for (let i = 0; i < 80; i++) {
    const job = random.oneOf([payout, transfer]);
    await submit(`k${i}`, random.oneOf(plans), { job, seller: random.oneOf(sellers) });
    if (i % 9 === 0) await local.jobs.cancel(job as typeof payout, `k${i}`).catch(() => {});
  }
  await plantEndedJobs(source.backend, { name: 'payout', count: 90, status: 'failed' });
  await plantEndedJobs(source.backend, {
    name: 'transfer',
    count: 90,
    status: 'failed',
    expected: true,
  });
  await plantGroup(source.backend, { name: 'payout', count: 90, group: ada });
  const rows = listRows(project);
  const getTime = (job: JobRow) => job.errorAt ?? job.changedAt;
  const isOpen = (job: JobRow) => ['queued', 'running', 'waiting'].includes(job.status);
  const errors = [
    ...new Set(rows.flatMap(({ error }) => (error ? [error.id, error.id.slice(0, -7)] : []))),
  ];
  const maybe = <Value>(values: readonly Value[], chance: number) =>
    random.fraction() < chance ? random.oneOf(values) : undefined;
  const toIso = (time: number | undefined) =>
    time === undefined ? undefined : new Date(time).toISOString();
  let hitCount = 0;

  for (let round = 0; round < 300; round++) {
    const [name, status] = [maybe(['payout', 'transfer'], 0.4), maybe(statusFilters, 0.6)];
    const [error, group] = [maybe(errors, 0.25), maybe(['ada', ...sellers.slice(0, 3)], 0.25)];
    const [since, until] = [maybe(rows.map(getTime), 0.3), maybe(rows.map(getTime), 0.3)];
    if ((since ?? 0) >= (until ?? Infinity)) continue;
    const filters = { name, status, error, group, since: toIso(since), until: toIso(until) };
    const listStatuses = (job: JobRow) => [
      job.status,
      isOpen(job) && job.status !== 'waiting' && 'active',
      isOpen(job) && job.error && 'retrying',
    ];
    const wanted = rows.filter(
      (job) =>
        (!name || job.name === name) &&
        (!status || listStatuses(job).includes(status)) &&
        (!error || [job.error?.id, job.error?.id.slice(0, -7)].includes(error)) &&
        (!group || job.groupId === group) &&
        getTime(job) >= (since ?? 0) &&
        getTime(job) < (until ?? Infinity),
    );
    const sortIds = (jobs: readonly { id: string }[]) => jobs.map(({ id }) => id).sort();
    hitCount += Number(wanted.length > 0);

    const { ids } = await pageThrough(source, filters);
    expect(ids.toSorted(), JSON.stringify(filters)).toEqual(sortIds(wanted));
    if (![status, error, group, since, until].some(Boolean)) continue;
    const { pins } = await cancelJobs.preview(source, filters, call);
    const cancellable = wanted.filter(
      (job) => (isOpen(job) || job.status === 'failed') && !job.cancelRequestedAt,
    );
    expect(sortIds(pins.jobs), JSON.stringify(filters)).toEqual(sortIds(cancellable));
  }
  expect(hitCount).toBeGreaterThan(100);
}, 60_000);

it('a list has a waiting job that lanekeeper moves within the index between two pages', async () => {
  const project = startProject();
  const { source } = project;
  await plantGroup(source.backend, { name: 'payout', count: 100, group: ada });
  const moving = listRows(project).filter(({ key }) => key === 'ada-0');
  await update(project, moving, (job) => dueIn('check', job, job.changedAt + minutes(2)));

  const first = await jobList.read(source, { status: 'waiting' }, call);
  await update(project, moving, (job) => dueIn('behind#payout', job, job.changedAt));
  const rest = await jobList.read(
    source,
    { status: 'waiting', after: first.next, limit: 100 },
    call,
  );

  expect([...first.items, ...rest.items].map(({ key }) => key)).toEqual(numberKeys('ada', 100));
});

it('a preview fails if DynamoDB doesn’t return a job, instead of letting others overtake it', async () => {
  const { source, submit } = startProject();
  const id = await submit('a', 'fail');
  const request = { status: 'failed', includeHandled: false } as const;

  await expect(retryJobs.preview(denyReads(source, new RegExp(id)), request, call)).rejects.toThrow(
    'access denied',
  );
});

/** Starts a project whose jobs are in one group, and throw their input as an error. */
async function failWith(messages: readonly string[], toError = (text: string) => new Error(text)) {
  const sync = defineJob({
    name: 'sync',
    input: v.string(),
    group: () => 'ada',
    retry: { maxAttempts: 1 },
    run: ({ input }) => Promise.reject(toError(input)),
  });
  const project = startProject({ jobs: [sync] });
  for (const [i, input] of messages.entries())
    await project.local.jobs.submit(sync, { key: `${i}`, input });
  await project.local.runUntilIdle();
  return { ...project, lanekeeper: createCli(project.source) };
}

describe('a retry of many jobs', () => {
  it('quotes the most frequent messages, but not in its JSON', async () => {
    const { lanekeeper } = await failWith(
      [...'abcdefgg'].map((letter) => `${letter} is wrong\nsecond line`),
    );

    const text = await lanekeeper('jobs retry sync --error Error --dry-run');
    const json = await lanekeeper('jobs retry sync --error Error --dry-run --json');

    expect(text.stdout).toMatch(
      /\n- 2 jobs have the message "g is wrong"\.\n(- 1 job has the message ". is wrong"\.\n){4}- 2 jobs have 2 other messages\.\n$/,
    );
    expect(json.stdout).not.toContain('is wrong');
    expect(parseJsonLines(json.stdout)).toMatchObject([{ selected: 8, done: 0, dryRun: true }]);
  });

  it('shows a command that selects the same jobs later, and has the reason', async () => {
    const { local, source, lanekeeper } = await failWith(['a', 'b']);
    const request = { name: 'sync', since: '5m', reason: 'fixed', includeHandled: true };
    const { pins } = await retryJobs.preview(source, request, call);
    const command = formatRequest({ program: '' }, describeOperation(retryJobs), {
      ...request,
      ...pins,
    });
    await local.clock.advance(minutes(10));

    expect(command).toMatch(/--reason fixed --include-handled$/);
    expect((await lanekeeper(`${command?.trim()} --yes`)).stdout).toBe('Retried 2 of 2 jobs.\n');
  });
});

it('"jobs list --group" prints the newest jobs in the order of their group', async () => {
  const { local, lanekeeper } = await failWith(['a', 'b', 'c', 'd']);
  await local.clock.advance(minutes(1));
  await lanekeeper('jobs cancel sync 1 --yes');
  const list = async (flags: string) =>
    parseJsonLines((await lanekeeper(`jobs list sync --group ada ${flags}`)).stdout);

  expect(await list('--json')).toMatchObject([...'0123'].map((key) => ({ key })));
  expect(await list('--json --limit 3')).toMatchObject([...'123'].map((key) => ({ key })));
});

it('paging reaches every error and its whole message, also after the repair of an earlier one', async () => {
  const codes = numberKeys('code', 45);
  const details = `${'x'.repeat(500)}\nsecond line`;
  const { source, lanekeeper } = await failWith(codes, (code) => permanent(code, details));
  const readPage = (after: string | undefined) =>
    readErrorPage(source, { partition: 'expected', hasMessages: true, after });
  const seen: string[] = [];

  for await (const { items } of readPages(readPage)) {
    seen.push(...items.map(({ error }) => error));
    expect(items[0]?.message).toBe(details);
    await lanekeeper(`jobs cancel sync --error ${items[0]?.errorId} --yes`);
  }

  expect(seen.toSorted()).toEqual(codes.toSorted());
});
