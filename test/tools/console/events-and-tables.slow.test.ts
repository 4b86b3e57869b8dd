// What the console's API and the command line say about late events, replays, lost runs and the rows of tables.

import * as v from 'valibot';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { LongDecimal } from '../../../lib/core/values/dynamodb-number.ts';
import {
  defineConsumer,
  defineJob,
  defineQueue,
  hours,
  minutes,
  permanent,
  seconds,
  snapshotProjection,
} from '../../../lib/index.ts';
import { createApi } from '../../../lib/tools/console/routes.ts';
import { formatText } from '../../../lib/tools/operations/text.ts';
import { createCli } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';
import { own } from '../../support/tables.ts';

const invoice = defineJob({
  name: 'invoice',
  input: v.boolean(),
  retry: { maxAttempts: 1 },
  async run({ input: fails }) {
    if (fails) throw new TypeError('no total');
  },
});

function start(config: Parameters<typeof startLocalSource>[0] = { jobs: [invoice] }) {
  const { local, source, store, parts, dev } = startLocalSource(config);
  onTestFinished(async () => local[Symbol.asyncDispose]());
  const api = createApi(dev);
  const topic = parts.sqs.events;
  const send = async (path: string, init?: RequestInit) =>
    JSON.parse(await (await api.request(path, init)).text());
  const get = (name: string, query: Record<string, string> = {}) =>
    send(`/${name}?${new URLSearchParams(query)}`);
  return {
    local,
    store,
    get,
    cli: createCli(source),
    post: (path: string, body: object) =>
      send(`/${path}`, { method: 'POST', body: JSON.stringify(body) }),
    async readAllPages(name: string) {
      const pages = [(await get(name)).data];
      while (pages.at(-1).next) pages.push((await get(name, { after: pages.at(-1).next })).data);
      return pages;
    },
    /** The topic is down until the test calls the returned function. */
    async makeLate(count: number, gap = seconds(0)) {
      const down = vi.spyOn(topic, 'send').mockImplementation(() => {
        throw permanent('too-large', 'too large');
      });
      for (let n = 0; n < count; n++) {
        await local.jobs.submit(invoice, { key: `late-${n}`, input: n === 0 });
        await local.clock.advance(gap);
      }
      await local.clock.advance(seconds(1));
      return () => down.mockRestore();
    },
  };
}

describe('the overview', () => {
  it('names the oldest of 30 late events, in whatever order they are tried again', async () => {
    const { local, get, makeLate } = start();
    await makeLate(30, seconds(20));

    for (let n = 0; n < 4; n++) {
      await local.clock.advance(minutes(3));
      const { alerts } = (await get('overview')).data;
      const { title, detail } = alerts.find(({ kind }: { kind: string }) => kind === 'events');
      expect(formatText(title)).toBe('The events of 30 jobs are late');
      expect(formatText(detail)).toMatch(/^The oldest is .* of the job late-0,/);
    }
  });
});

describe('with more late events than one request reads', () => {
  it('calls none the oldest, reaches each by paging or a filter, and counts what a resend leaves', async () => {
    const { get, post, cli, readAllPages, makeLate } = start();
    const repair = await makeLate(230);

    const overview = JSON.stringify(await get('overview'));
    expect(overview).toMatch(/The events of 50\+ jobs are late.*One of them is the event/);
    expect(overview).not.toContain('The oldest is');
    const pages = await readAllPages('events');
    expect(pages.map(({ items }) => items.length)).toEqual([50, 50, 50, 50, 30]);
    expect(new Set(pages.flatMap(({ items }) => items).map(({ key }) => key)).size).toBe(230);
    expect((await get('events', { key: 'late-229' })).data.items).toMatchObject([
      { key: 'late-229' },
    ]);
    expect((await get('events', { name: 'invoce' })).error.code).toBe('name-unknown');
    repair();

    const { kind, message } = await post('actions/events/resend', {});

    expect(kind).toBe('refused');
    expect(formatText(message)).toMatch(
      /^Published 200 of 200 .* at least 30 other jobs still wait.*outbox retry/,
    );
    expect((await cli('outbox retry --key late-999')).stdout).toBe('No late event matches.\n');
    expect(await cli('outbox retry')).toMatchObject({
      code: 0,
      stdout: 'Published 30 of 30 late events, so none of them still waits.\n',
    });
  });
});

describe('a resend', () => {
  it('counts events instead of jobs', async () => {
    const { local, cli, makeLate } = start();
    const repair = await makeLate(2);
    await local.jobs.retry(invoice, 'late-0');
    await local.clock.advance(seconds(1));

    const refused = await cli('outbox retry');
    repair();
    const one = await cli('outbox retry --name invoice --key late-0');

    expect(refused).toMatchObject({
      code: 1,
      stdout: 'Published 0 of 3 late events, so 3 still wait. The first error was "too large".\n',
    });
    expect(one.stdout).toBe('Published 2 of 2 late events, so none of them still waits.\n');
    expect(local.events(invoice)).toHaveLength(2);
  });

  it('says how far it has come if DynamoDB fails', async () => {
    const { store, post, makeLate } = start();
    (await makeLate(3))();
    const commit = store.commit.bind(store);
    const spy = vi.spyOn(store, 'commit').mockRejectedValue(new Error('no connection'));
    spy.mockImplementationOnce(commit);

    const { kind, message } = await post('actions/events/resend', {});
    spy.mockRestore();

    expect(kind).toBe('refused');
    expect(formatText(message)).toMatch(
      /^Published 2 of 3 late events, so 1 still waits.*no connection/,
    );
  });
});

it('says that the list of late events leaves out a malformed job', async () => {
  const { store, get, makeLate } = start();
  await makeLate(2);
  const key = jobRowKey((await get('events')).data.items[0].job);
  await store.commit([{ table: 'jobs', key, when: [], kind: 'update', set: { events: null } }]);

  const { items, incomplete } = (await get('events')).data;

  expect(items).toHaveLength(1);
  expect(formatText(incomplete[0])).toContain('leaves out 1 job');
});

describe('a replay from the console', () => {
  it('never scans, and gives the command for many jobs', async () => {
    const { store, post } = start();
    const scan = vi.spyOn(store, 'scan');
    const request = { name: 'invoice', since: '2h' };

    const preview = await post('previews/events/replay', request);

    expect(preview.isPossible).toBe(false);
    expect(formatText(preview.effects[0])).toContain(
      '"lanekeeper outbox replay invoice --since 2h',
    );
    expect((await post('actions/events/replay', request)).kind).toBe('refused');
    expect(scan).not.toHaveBeenCalled();
  });

  it('sends nothing if the job has had another event since the preview', async () => {
    const { local, post } = start();
    await local.jobs.submit(invoice, { key: 'a', input: true });
    await local.runUntilIdle();
    const request = { name: 'invoice', key: 'a' };
    const { pins } = await post('previews/events/replay', request);
    await local.jobs.retry(invoice, 'a');
    await local.runUntilIdle();

    expect((await post('actions/events/replay', { ...request, ...pins })).kind).toBe('stale');
  });
});

it('pages through 60 schedules, and refuses a job that does not exist', async () => {
  const entries = Array.from({ length: 60 }, (_, n) => [`s${n}`, { cron: '@yearly', input: null }]);
  const schedules = Object.fromEntries(entries);
  const { get, readAllPages } = start({
    jobs: [defineJob({ name: 'report', input: v.null(), schedules, async run() {} })],
  });

  expect((await readAllPages('schedules')).map(({ items }) => items.length)).toEqual([50, 10]);
  expect((await get('schedules', { name: 'repor' })).error.code).toBe('name-unknown');
});

it('looks up a bounded number of lost runs, and forgets them when all are submitted', async () => {
  const schedules = { often: { cron: '* * * * *', input: null, catchUp: minutes(1) } };
  const report = defineJob({ name: 'report', input: v.null(), schedules, async run() {} });
  const { local, store, get } = start({ jobs: [report] });
  await local.clock.advance(minutes(2));
  local.faults.outage('timer', hours(2));
  await local.clock.advance(minutes(123));
  const readLost = async () => (await get('schedules')).data.items[0].lost;
  const { first, last } = await readLost();
  const submit = (time: number) =>
    local.jobs.submit(report, { key: `often/${new Date(time).toISOString()}`, input: null });
  for (let time = first; time < last; time += minutes(1)) await submit(time);
  const read = vi.spyOn(store, 'read');

  expect(await readLost()).toMatchObject({ last });
  expect(read.mock.calls.length).toBeLessThanOrEqual(102);
  await submit(last);
  expect(await readLost()).toBeUndefined();
});

describe('the rows of a table', () => {
  const saves = defineQueue({ name: 'saves', schema: v.null(), uses: [own], async handle() {} });

  async function startWith(rows: readonly { pk: string; sk?: string }[]) {
    const started = start({ queues: [saves] });
    for (const { pk, sk = 'a', ...fields } of rows)
      await started.store.commit([
        { table: 'own', key: { pk, sk }, when: [], kind: 'put', fields },
      ]);
    return started;
  }

  it('show the type of each value, and each attribute of the user', async () => {
    const cases: [name: string, value: unknown, shown: string][] = [
      ['number', 1, '1'],
      ['text', '1', '"1"'],
      ['null', null, 'null'],
      ['empty', '', '""'],
      ['set', new Set(['a']), 'Set("a")'],
      ['list', ['a', 2n ** 64n], '["a", 18446744073709551616]'],
      ['map', { bytes: Uint8Array.of(1, 2) }, '{"bytes": Binary(AQI=)}'],
      ['long', new LongDecimal('0.12345678901234567890123'), '0.12345678901234567890123'],
      ['_source', 'shop', '"shop"'],
      ['_version', 3, '3'],
      ['constructor', 'Ada', '"Ada"'],
      ['__proto__', 'Bob', '"Bob"'],
    ];
    const fields = Object.fromEntries(cases.map(([name, value]) => [name, value]));
    const { get } = await startWith([
      { pk: 'a', ...fields },
      { pk: 'cursor#7', sk: 'cursor' },
    ]);

    const { columns, items } = (await get('tables')).data;

    expect(columns).toEqual(['pk', 'sk', ...cases.map(([name]) => name)]);
    expect(items).toEqual([
      ['"a"', '"a"', ...cases.map(([, , shown]) => shown)],
      ['"cursor#7"', '"cursor"', ...cases.map(() => null)],
    ]);
  });

  it("leave out a projection's own attributes, and what it has removed", async () => {
    const latest = snapshotProjection({
      events: invoice,
      name: 'latest',
      table: 'invoices',
      change: ({ job: { key: pk }, type }) =>
        type === 'invoice.failed'
          ? { kind: 'remove', key: { pk, sk: 'a' } }
          : { kind: 'put', key: { pk, sk: 'a' }, fields: { _note: 'paid' } },
    });
    const consumer = defineConsumer({ name: 'overview', events: invoice, projections: [latest] });
    const { local, store, get } = start({ jobs: [invoice], consumers: [consumer] });
    for (const input of [true, false]) await local.jobs.submit(invoice, { key: `${input}`, input });
    await local.runUntilIdle();

    expect(store.rawRows('invoices')).toHaveLength(2);
    expect((await get('tables')).data).toMatchObject({
      columns: ['pk', 'sk', '_note'],
      items: [['"false"', '"a"', '"paid"']],
    });
  });

  it('can all be reached by paging, and the last of 1,000 by a filter', async () => {
    const keys = Array.from({ length: 1_000 }, (_, n) => `row-${1_000 + n}`);
    const { get, readAllPages } = await startWith(keys.toReversed().map((pk) => ({ pk })));

    const rows = (await readAllPages('tables')).flatMap(({ items }) => items);

    expect(rows.map(([pk]) => JSON.parse(pk))).toEqual(keys);
    expect((await get('tables', { text: 'ROW-1999' })).data.items).toEqual([rows.at(-1)]);
    expect((await get('tables', { table: 'other' })).error.code).toBe('name-unknown');
    expect((await get('tables', { after: 'x' })).error.code).toBe('page-invalid');
  });
});
