import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import {
  createJobs,
  days,
  defineJob,
  defineQueue,
  defineTable,
  hours,
  minutes,
  seconds,
} from '../../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { defineReport, input, listSkips, request } from './dynamic-helpers.ts';

/** Returns a client whose next write waits until `release` is called. With `isResent`, a copy is applied first. */
function holdNextWrite({ backend }: LocalEnvironment, { isResent = false } = {}) {
  const { store } = backend;
  const [held, gate, applied] = [0, 1, 2].map(() => Promise.withResolvers<void>()) as [
    PromiseWithResolvers<void>,
    PromiseWithResolvers<void>,
    PromiseWithResolvers<void>,
  ];
  let isFirst = true;
  const commit: typeof store.commit = (writes) => {
    if (!isFirst) return store.commit(writes);
    isFirst = false;
    held.resolve();
    const late = gate.promise.then(() => store.commit(writes)).finally(applied.resolve);
    return isResent ? Promise.resolve({ kind: 'unconfirmed' }) : late;
  };
  const clock = { ...backend.clock, sleep: async () => {} };
  const read: typeof store.read = (table, key) => store.read(table, key);
  const client = createJobs({ ...backend, clock, store: { ...store, read, commit } });
  function release(): Promise<void> {
    gate.resolve();
    return applied.promise;
  }
  return { client, isHeld: held.promise, release };
}

describe('jobs.schedule', () => {
  it('loses no overdue run if the times stay the same, and applies the new input', async () => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    local.faults.outage('timer', minutes(30));
    await local.jobs.schedule(report, request('ada', '10 0 * * *'));
    await local.clock.advance(minutes(20));
    const again = { ...request('renamed', '10 0 * * *'), key: 'ada' };
    await Promise.all(Array.from({ length: 30 }, () => local.jobs.schedule(report, again)));
    await local.clock.advance(hours(1));

    expect(runs).toEqual(['renamed 01T00:10']);
  });

  it("starts new times from the call, and doesn't catch up", async () => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.schedule(report, request('ada', '0 3 * * *'));
    await local.clock.advance(minutes(179));
    await local.jobs.schedule(report, request('ada', '45 2 * * *'));
    await local.clock.advance(hours(25));

    expect(runs).toEqual(['ada 02T02:45']);
  });

  it('reports the overdue runs of each replaced time as skipped', async () => {
    const { report, runs } = defineReport({ overlap: 'queue', catchUp: days(1) });
    await using local = await startLocal({ jobs: [report] });
    local.faults.outage('timer', hours(5));
    for (const [cron, duration] of [
      ['10 * * * *', hours(2)],
      ['20 * * * *', minutes(30)],
      ['20 * * * *', minutes(10)],
      ['10 * * * *', minutes(140)],
    ] as const) {
      await local.jobs.schedule(report, request('ada', cron));
      await local.clock.advance(duration);
    }
    await local.clock.advance(minutes(15));

    expect(listSkips(local)).toEqual(['report/@ada 2 replaced', 'report/@ada 1 replaced']);
    expect(runs).toEqual(['ada 01T03:10', 'ada 01T04:10', 'ada 01T05:10']);
    expect(await local.jobs.getSchedule(report, 'ada')).toMatchObject({ skippedRuns: 3 });
  });

  it('gives its input to a run that is being submitted', async () => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.schedule(report, request('ada', '10 0 * * *'));
    const frozen = local.faults.freeze({ at: 'submit', when: 'before' });
    await local.clock.advance(seconds(602));
    await local.jobs.schedule(report, { ...request('renamed', '10 0 * * *'), key: 'ada' });
    frozen.thaw();
    await local.clock.advance(seconds(5));

    expect(runs).toEqual(['renamed 01T00:10']);
  });

  it("doesn't repeat a run that is submitted during the call, and doesn't leave the schedule overdue", async () => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.schedule(report, request('ada', '10 0 * * *'));
    const { client, isHeld, release } = holdNextWrite(local);
    const saving = client.schedule(report, request('ada', '10 0 * * *'));
    await isHeld;
    await local.clock.advance(minutes(11));
    await release();
    await saving;
    await local.clock.advance(hours(1));

    expect(runs).toEqual(['ada 01T00:10']);
    expect(local.telemetry('engine-late')).toEqual([]);
  });

  it('is not undone by a delayed copy of an older call', async () => {
    const { report } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    const creation = holdNextWrite(local, { isResent: true });
    await creation.client.schedule(report, request('ada', '0 5 * * *'));
    const removal = holdNextWrite(local, { isResent: true });
    await removal.client.unschedule(report, 'ada');
    await creation.release();
    expect(await local.jobs.getSchedule(report, 'ada')).toBeUndefined();

    await local.jobs.schedule(report, request('ada', '0 6 * * *'));
    await removal.release();

    expect(await local.jobs.getSchedule(report, 'ada')).toMatchObject({ cron: '0 6 * * *' });
  });

  it.each([
    [{ timeZone: 'America/New_Yrok' }, 'schedule-invalid', 'unknown time zone'],
    [{ timeZone: 'BST' }, 'schedule-invalid', 'can mean several places'],
    [{ timeZone: null }, 'schedule-invalid', 'got null'],
    [{ cron: '0 0 30 2 *' }, 'schedule-invalid', 'never fires'],
    [{ cron: '* * * * * *' }, 'schedule-invalid', 'needs 5 fields'],
    [{ cron: `${'0,'.repeat(300)}0 * * * *` }, 'schedule-invalid', '1 to 512 bytes'],
    [{ key: 'ü'.repeat(257) }, 'schedule-invalid', 'got 514 bytes'],
    [{ key: 7 }, 'schedule-invalid', 'got number'],
    [{ overlap: 'queue' }, 'setting-unknown', 'Set it in allowSchedules'],
    [{ input: { shop: 7 } }, 'input-invalid', 'shop'],
    [{ input: () => ({ shop: 'ada' }) }, 'input-invalid', 'function'],
    [{ input: { shop: 'x'.repeat(17_000) } }, 'input-too-large', 'at most 16384 bytes'],
  ])('refuses request %#, and keeps the saved schedule', async (mistake, code, text) => {
    const { report } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    const saved = await local.jobs.schedule(report, request('ada', '0 5 * * *'));

    await expect(
      local.jobs.schedule(report, { ...request('ada', '0 6 * * *'), ...mistake } as never),
    ).rejects.toMatchObject({ code, message: expect.stringContaining(text) });
    expect(await local.jobs.getSchedule(report, 'ada')).toEqual(saved);
  });

  it('refuses a whole view, and says what to pass', async () => {
    const { report } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    const saved = await local.jobs.schedule(report, request('ada', '0 5 * * *'));

    // @ts-expect-error
    await expect(local.jobs.schedule(report, { ...saved })).rejects.toThrow('Pass only the key');
  });

  it('refuses a job without dynamicSchedules, as the other methods do', async () => {
    const plain = defineJob({ name: 'plain', input, async run() {} });
    await using local = await startLocal({ jobs: [plain] });
    const advice = 'dynamicSchedules: allowSchedules';

    await expect(local.jobs.schedule(plain, request('ada', '0 5 * * *'))).rejects.toThrow(advice);
    await expect(local.jobs.getSchedule(plain, 'ada')).rejects.toThrow(advice);
    await expect(local.jobs.unschedule(plain, 'ada')).rejects.toThrow(advice);
    expect(() => local.jobs.listSchedules(plain)).toThrow(advice);
  });
});

describe('jobs.unschedule', () => {
  it('stops a run that is being submitted, and leaves nothing of the request behind', async () => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.schedule(report, request('secret', '10 * * * *'));
    const frozen = local.faults.freeze({ at: 'submit', when: 'before' });
    await local.clock.advance(seconds(602));
    await local.jobs.unschedule(report, 'secret');
    await local.jobs.unschedule(report, 'never-saved');
    frozen.thaw();
    await local.clock.advance(hours(3));
    const scan = () => Array.fromAsync(local.backend.store.scan('jobs'));

    expect(local.triggeredFaults()).not.toEqual([]);
    expect(runs).toEqual([]);
    expect(await local.jobs.listSchedules(report).toArray()).toEqual([]);
    expect(JSON.stringify(await scan())).not.toContain('secret');
    await local.clock.advance(days(2));
    expect(await scan()).toEqual([]);
  });
});

describe('jobs.listSchedules', () => {
  it('yields each schedule once, even if the loop saves it again', async () => {
    const { report } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    const shops = Array.from({ length: 300 }, (_, index) => `shop-${index}`);
    for (const shop of shops) await local.jobs.schedule(report, request(shop, '0 5 * * *'));
    const listed: string[] = [];

    for await (const { key } of local.jobs.listSchedules(report)) {
      listed.push(key);
      await local.jobs.schedule(report, request(key, '0 6 * * *'));
    }

    expect(listed.toSorted()).toEqual(shops.toSorted());
    expect(await local.jobs.list(report).toArray()).toEqual([]);
  });
});

describe('a schedule in writes', () => {
  const item = v.object({ id: v.string() });
  const shops = defineTable({ name: 'shops', item, partitionKey: 'id' });

  it('changes together with a row or not at all', async () => {
    const { report, runs } = defineReport();
    const settings = defineQueue({
      name: 'settings',
      schema: v.object({ id: v.string(), cron: v.optional(v.string()) }),
      uses: [report, shops],
      retry: { maxAttempts: 1 },
      async handle({ body: { id, cron } }, { done }) {
        if (cron === undefined)
          return done({
            writes: [
              { unschedule: report, key: id },
              { delete: shops, key: { id } },
            ],
          });
        return done({
          writes: [
            { schedule: report, key: id, cron, input: { shop: id } },
            { put: shops, item: { id }, when: 'absent' },
          ],
        });
      },
    });
    await using local = await startLocal({ jobs: [report], queues: [settings] });
    const bodies = [
      { id: 'ada', cron: '0 5 * * *' },
      { id: 'ada', cron: '0 6 * * *' },
      { id: 'bob', cron: '0 7 * * *' },
      { id: 'bob' },
      { id: 'eve', cron: '61 * * * *' },
    ];
    for (const body of bodies) await local.queue(settings).send(body, { group: body.id });
    await local.clock.advance(days(1));

    expect(runs).toEqual(['ada 01T05:00']);
    const codes = local
      .queue(settings)
      .deadLetters()
      .map(({ code }) => code);
    expect(codes.toSorted()).toEqual(['condition-failed', 'schedule-invalid']);
    expect(await local.tables.scan(shops).toArray()).toEqual([{ id: 'ada' }]);
  });

  it('is saved only once by a job, which needs the scheduled job in its uses', async () => {
    const { report, runs } = defineReport();
    const write = { schedule: report, ...request('ada', '0 5 * * *') };
    const install = defineJob({
      name: 'install',
      input: v.null(),
      uses: [report],
      async run(job) {
        await job.commit('schedule', [write]);
        await job.sleep('trial', days(2));
        expect(job.jobs).not.toHaveProperty('schedule');
        return (await job.jobs.listSchedules(report).toArray()).length;
      },
    });
    const stranger = defineJob({
      name: 'stranger',
      input: v.null(),
      // @ts-expect-error
      run: (job) => job.commit('schedule', [write]),
    });
    await using local = await startLocal({ jobs: [report, install, stranger] });
    await local.jobs.submit(install, { key: 'a', input: null });
    await local.jobs.submit(stranger, { key: 'a', input: null });
    await local.clock.advance(days(1));
    await local.jobs.unschedule(report, 'ada');
    await local.clock.advance(days(3));

    expect(runs).toEqual(['ada 01T05:00']);
    expect(await local.jobs.get(install, 'a')).toMatchObject({ output: 0 });
    expect(await local.jobs.get(stranger, 'a')).toMatchObject({ failure: { code: 'not-in-uses' } });
  });

  it('refuses a field that the schema lacks, and two changes of one schedule', async () => {
    const { report } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    const write = { schedule: report, ...request('ada', '0 5 * * *') };

    await expect(
      // @ts-expect-error
      local.tables.commit([{ ...write, input: { shop: 'ada', format: 'csv' } }]),
    ).rejects.toMatchObject({ code: 'input-invalid' });
    await expect(
      local.tables.commit([{ unschedule: report, key: 'ada' }, write]),
    ).rejects.toMatchObject({ code: 'writes-collide' });
  });
});
