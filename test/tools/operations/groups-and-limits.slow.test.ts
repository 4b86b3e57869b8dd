// What the console's server and the command line say about groups, limits, failing messages and pauses.

import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import { defineJob, defineQueue, hours, minutes, seconds, transient } from '../../../lib/index.ts';
import { createApi } from '../../../lib/tools/console/routes.ts';
import { formatText } from '../../../lib/tools/operations/text.ts';
import { createCli } from '../../support/cli.ts';
import { plantGroup } from './plant.ts';
import { startProject, transfer, wrapStore } from './project.ts';

function start(settings?: Parameters<typeof startProject>[0]) {
  const project = startProject(settings);
  let requests = 0;
  const source = wrapStore(project.source, { read: () => requests++ });
  const api = createApi({ getSource: () => source, canWrite: true });
  async function get(path: string, query: Record<string, string> = {}) {
    requests = 0;
    const response = await api.request(`/${path}?${new URLSearchParams(query)}`);
    const { data, error } = JSON.parse(await response.text());
    // A page examines at most 100 groups, with 4 requests each, and reads some partitions of 8 shards.
    expect(requests).toBeLessThanOrEqual(450);
    return data ?? error;
  }
  /** Returns one field of the items of all pages. */
  async function list(path: string, field: string, query = {}): Promise<string[]> {
    const { items, next, incomplete } = await get(path, query);
    expect(incomplete).toEqual([]);
    expect(items.length).toBeLessThanOrEqual(50);
    const rest = next ? await list(path, field, { ...query, after: next }) : [];
    return [...items.map((item: Record<string, string>) => item[field]), ...rest];
  }
  async function act(name: string, request: object): Promise<string> {
    const body = JSON.stringify(request);
    const response = await api.request(`/actions/${name}`, { method: 'POST', body });
    const { kind, message } = JSON.parse(await response.text());
    await project.settle();
    return `${kind}: ${formatText(message)}`;
  }
  return { ...project, get, list, act, lanekeeper: createCli(project.source) };
}

const createKeys = (prefix: string, length = 300) =>
  Array.from({ length }, (_, i) => `${prefix}${i}`);

const postpone = (code = 'busy') => transient(code, 'try later', { retryAfter: hours(1) });

const defineFailingQueue = (fifo = true) =>
  defineQueue({
    name: 'mails',
    fifo,
    schema: v.string(),
    handle: ({ body }) => Promise.reject(postpone(body)),
  });

describe('a long list whose items are from the same millisecond', () => {
  it('has each of 300 groups once, the blocked ones first, and can be narrowed', async () => {
    const sync = defineJob({
      name: 'sync',
      input: v.string(),
      group: { key: (id) => id, onFailure: 'block' },
      run: (job) => job.sleep('rest', hours(1)),
    });
    const { local, source, settle, list } = start({ jobs: [sync] });
    const [blocked, waiting] = [createKeys('b', 150), createKeys('w', 150)];
    for (const key of blocked)
      await plantGroup(source.backend, { name: 'sync', count: 1, group: { name: 'sync', key } });
    for (const round of [1, 2, 3])
      await local.jobs.submitMany(
        sync,
        waiting.map((input) => ({ key: `${input}-${round}`, input })),
      );
    await settle();

    const all = await list('groups', 'key');

    expect(all.slice(0, 150).sort()).toEqual(blocked.sort());
    expect(all.slice(150).sort()).toEqual(waiting.sort());
    expect((await list('groups', 'key', { status: 'waiting' })).sort()).toEqual(waiting);
    expect(await list('groups', 'key', { name: 'sync', key: 'w149' })).toEqual(['w149']);
  }, 60_000);

  it('has each of 300 keys of a limit once, and can be narrowed', async () => {
    const render = defineJob({
      name: 'render',
      input: v.string(),
      limit: { key: (id) => id, concurrency: 1 },
      async run() {},
    });
    const { local, settle, list, act } = start({ jobs: [render] });
    await act('queue/pause', { queue: 'render' });
    const keys = createKeys('k');
    await local.jobs.submitMany(
      render,
      keys.flatMap((input) => [1, 2].map((n) => ({ key: `${input}-${n}`, input }))),
    );
    await settle();

    expect((await list('limits', 'key')).sort()).toEqual(keys.sort());
    expect(await list('limits', 'key', { key: 'k299' })).toEqual(['k299']);
  }, 60_000);

  it('has each of 1,200 failing messages once, can be narrowed, and lets the last be skipped', async () => {
    const mails = defineFailingQueue();
    const { local, settle, list, act } = start({ queues: [mails] });
    const groups = createKeys('g', 1_200);
    for (const group of groups)
      await local.queue(mails).send(group === 'g7' ? 'rare' : 'busy', { group });
    await settle();

    const all = await list('failing-messages', 'group');
    const key = all.at(-1);
    const [messageId] = await list('failing-messages', 'id', { name: 'mails', group: key });

    expect(all.sort()).toEqual(groups.sort());
    expect(await list('failing-messages', 'group', { error: 'rare' })).toEqual(['g7']);
    expect(await act('group/skip', { name: 'mails', key, messageId })).toMatch(/dead letter now/);
  }, 60_000);
});

it("finds groups by their first job's error", async () => {
  const { submit, list } = start();
  await submit('a', 'fail');
  for (const key of ['b', 'c']) await submit(key, 'retry', { seller: 'bob' });

  expect(await list('groups', 'key', { error: 'bank-busy' })).toEqual(['bob']);
  expect(await list('groups', 'key', { error: 'iban-rejected' })).toEqual(['ada']);
});

it('reaches a group that comes after 12,000 waiting jobs of another', async () => {
  const { source, submit, list } = start();
  const group = { name: 'seller', key: 'huge' };
  await plantGroup(source.backend, { name: 'payout', count: 12_000, group });
  for (const key of ['a', 'b']) await submit(key, 'sleep');

  expect(await list('groups', 'key')).toEqual(['huge', 'ada']);
}, 60_000);

describe('jobs that wait for a rate', () => {
  const call = defineJob({
    name: 'call',
    input: v.string(),
    limit: { key: (id) => id, rate: { count: 1, per: minutes(10) } },
    async run() {},
  });

  it.each([1, 4])('are counted as waiting, and not as short of slots (%i)', async (count) => {
    const { local, settle, get, lanekeeper } = start({ jobs: [call] });
    for (const key of createKeys('c', count + 1)) {
      await local.jobs.submit(call, { key, input: 'ada' });
      await settle();
    }

    const { items } = await get('limits');
    const { stdout } = await lanekeeper(`jobs show call c${count}`);

    expect(items).toMatchObject([{ key: 'ada', used: 0, waiting: { value: { length: count } } }]);
    expect(formatText(items[0].cause)).toContain('the rate allows no further start');
    expect(JSON.stringify(items)).not.toContain('slot');
    expect(stdout).toMatch(/The job waits for [^.]*the rate limit/);
    expect(stdout).not.toMatch(/for a slot|is taken/);
  });
});

describe('a paused queue', () => {
  it('is mentioned while it is empty, but needs attention only once a message awaits its retry', async () => {
    const mails = defineFailingQueue();
    const { local, settle, act, lanekeeper } = start({ queues: [mails] });
    await act('queue/pause', { queue: 'mails' });
    const empty = await lanekeeper('status');
    await act('queue/resume', { queue: 'mails' });
    await local.queue(mails).send('busy', { group: 'ada' });
    await settle();
    await act('queue/pause', { queue: 'mails' });
    const failing = await lanekeeper('status');

    for (const { stdout } of [empty, failing]) expect(stdout).toContain('queue mails is paused');
    expect([empty.code, failing.code]).toEqual([0, 1]);
  });

  it('costs a healthy overview no request to Lambda for each queue', async () => {
    const { source, get } = start();
    const listMappings = vi.spyOn(source.queues, 'listMappings');

    expect(await get('overview')).toMatchObject({ alerts: [], notes: [] });
    expect(listMappings).not.toHaveBeenCalled();
  });

  it('is still found by its waiting jobs if the mappings of the account cannot be listed', async () => {
    const { source, submit, act, lanekeeper } = start();
    vi.spyOn(source.queues, 'listDisabledQueues').mockRejectedValue(new Error('too many'));
    const calm = await lanekeeper('status');
    await act('queue/pause', { queue: 'payout' });
    await submit('a');

    expect(calm).toMatchObject({ code: 0, stdout: expect.stringContaining('too many') });
    expect((await lanekeeper('status')).stdout).toContain('The queue payout is paused');
  });

  it('is named as the cause in the lists of groups and limits, and for each group', async () => {
    const { local, settle, get, act } = start();
    await act('queue/pause', { queue: 'transfer' });
    for (const key of ['a', 'b'])
      await local.jobs.submit(transfer, {
        key,
        input: { seller: 'ada', plan: 'succeed', iban: '' },
      });
    await settle();

    const [group] = (await get('groups')).items;
    const [limit] = (await get('limits')).items;
    const { causes } = await get('group', { name: 'account', key: 'ada' });

    for (const text of [group.cause, formatText(limit.cause), formatText(causes[1].detail)])
      expect(text).toMatch(/^The queue transfer is paused/);
  });
});

describe('a blocking message whose retry is running', () => {
  async function startRetry(isFixed: boolean) {
    let runs = 0;
    const hooks = defineQueue({
      name: 'hooks',
      schema: v.string(),
      poison: 'block',
      retry: { maxAttempts: 1 },
      async handle() {
        if (++runs > 1) await project.local.clock.sleep(seconds(10));
        if (runs === 1 || !isFixed) throw new RangeError('too long');
      },
    });
    const project = start({ queues: [hooks] });
    const queue = project.local.queue(hooks);
    await queue.send('', { group: 'ada' });
    await project.settle();
    await project.act('group/retry', { name: 'hooks', key: 'ada' });
    expect(runs).toBe(2);
    return { ...project, queue, countRuns: () => runs };
  }

  it('is not said to be retried again', async () => {
    const { local, act, lanekeeper, countRuns } = await startRetry(true);

    const outcome = await act('group/retry', { name: 'hooks', key: 'ada' });
    const { stdout } = await lanekeeper('groups retry hooks ada');
    await local.clock.advance(hours(1));

    expect(outcome).toMatch(/^unchanged: .* was not retried, .* an earlier retry is running/);
    expect(stdout).toContain('was not retried');
    expect(countRuns()).toBe(2);
  });

  it.each([true, false])(
    'is skipped only if it fails, as the skip says (fixed: %s)',
    async (isFixed) => {
      const { local, queue, lanekeeper } = await startRetry(isFixed);

      const { stdout } = await lanekeeper('groups skip hooks ada --yes');
      await local.clock.advance(hours(1));

      expect(stdout).toContain('If a running attempt succeeds, the skip has no effect.');
      expect(queue.deadLetters()).toHaveLength(isFixed ? 0 : 1);
    },
  );
});

it('a failing message of a standard queue has no group, and is shown, retried and skipped by its id', async () => {
  const mails = defineFailingQueue(false);
  const { local, settle, get, lanekeeper } = start({ queues: [mails] });
  await local.queue(mails).send('busy');
  await settle();
  const [{ id, group }] = (await get('failing-messages')).items;

  const outputs = [];
  for (const line of ['show', 'retry', 'skip --yes']) {
    const { stdout, stderr } = await lanekeeper(`groups ${line} mails ${id}`);
    outputs.push(stdout + stderr);
    await settle();
  }

  expect(group).toBeUndefined();
  expect(outputs[0]).toContain(`Message ${id} of mails waits for a retry`);
  expect(outputs[1]).toContain(`The message ${id} runs again now`);
  expect(outputs.join()).not.toMatch(/\bgroup\b/i);
  expect(local.queue(mails).deadLetters()).toMatchObject([{ code: 'skipped' }]);
});

it.each([
  ['groups', {}],
  ['group', { key: 'ada' }],
  ['limits', {}],
  ['failing-messages', {}],
  ['overview', {}],
])('/%s says that an unknown name does not exist', async (path, query) => {
  const { message } = await start().get(path, { ...query, name: 'typo' });

  expect(message).toMatch(/^there is no .*"typo"/);
});

it('says that a group does not exist, unless it has had a job', async () => {
  const { submit, lanekeeper } = start();
  await submit('a');

  expect((await lanekeeper('groups show payout adda')).stdout).toContain("doesn't exist");
  expect((await lanekeeper('groups show payout ada')).stdout).toContain('has no unfinished job');
});
