import { copyFileSync, readFileSync } from 'node:fs';
import { type Duration, minutes } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { catalogue } from '../../../../functions/export/catalogue.ts';
import { createExportJob } from '../../../../functions/export/job.ts';
import { checkCatalogue } from '../../../../scripts/demo/catalogue-check.ts';
import { LostMessage } from '../../../../scripts/demo/lost-message.ts';
import { createFolder, vegaFolder } from './datasets.ts';

/** Starts the job and its catalogue. The first event of the type `loses` is lost, and `retry` creates `missing.json`. */
async function startSample(runOn: 'lambda' | 'container', { loses = '' } = {}) {
  const folder = createFolder({ 'cars.json': readFileSync(`${vegaFolder}/cars.json`) });
  const job = createExportJob(folder);
  const lost = new LostMessage(({ type }) => type === loses);
  const local = await startLocal({
    runOn,
    jobs: [job],
    consumers: [lost.hideFrom(catalogue)],
  });
  const keys: string[] = [];
  return {
    local,
    job,
    lost,
    async submit(key: string, dataset = 'cars.json') {
      keys.push(key);
      await local.jobs.submit(job, { key, input: { dataset, groupId: 'g' } });
    },
    async retry(key: string) {
      copyFileSync(`${folder}/cars.json`, `${folder}/missing.json`);
      return local.jobs.retry(job, key);
    },
    async runAndCheck(delay?: Duration) {
      if (delay !== undefined) await local.clock.advance(delay);
      expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
      const views = await Promise.all(keys.map((key) => local.jobs.get(job, key)));
      return checkCatalogue(
        local.backend.store,
        views.flatMap((view) => (view === undefined ? [] : [view])),
      );
    },
    [Symbol.asyncDispose]: () => local[Symbol.asyncDispose](),
  };
}

const threeExports = {
  exports: 3,
  totals: [{ groupId: 'g', exports: 3, rows: 1_218 }],
  differences: [],
};
const oneExport = {
  exports: 1,
  totals: [{ groupId: 'g', exports: 1, rows: 406 }],
  differences: [],
};

describe.each(['lambda', 'container'] as const)('the catalogue with runOn: %s', (runOn) => {
  it('shows each export that succeeded, and counts its rows once for its group', async () => {
    await using sample = await startSample(runOn);
    for (const key of ['a', 'b', 'c']) await sample.submit(key);

    expect(await sample.runAndCheck()).toEqual(threeExports);
    const id = (await sample.local.jobs.get(sample.job, 'a'))?.id;
    expect(sample.local.row('catalogue', { pk: `export#${id}`, sk: 'outcome' })).toMatchObject({
      exportKey: 'a',
      groupId: 'g',
      rows: 406,
      file: expect.stringMatching(/^results\/.*\/export\.csv$/),
    });
  });

  it.each([1, 2, 3, 4, 5])(
    'counts each event once if all arrive twice and its workers crash at step %i',
    async (step) => {
      await using sample = await startSample(runOn);
      const { faults } = sample.local;
      for (let i = 0; i < 3; i++) faults.deliverTwice('catalogue.fifo');
      for (const worker of [1, 2]) faults.crash({ functionName: 'catalogue', worker, step });
      for (const key of ['a', 'b', 'c']) await sample.submit(key);

      expect(await sample.runAndCheck(minutes(20))).toEqual(threeExports);
      const faultKinds = sample.local.triggeredFaults().map(({ kind }) => kind);
      expect(faultKinds.filter((kind) => kind === 'deliverTwice')).toHaveLength(3);
      expect(faultKinds).toContain('crash');
    },
  );

  it('shows why an export failed, and its rows after a retry', async () => {
    await using sample = await startSample(runOn);
    await sample.submit('a', 'missing.json');
    const failed = await sample.runAndCheck();
    const id = (await sample.local.jobs.get(sample.job, 'a'))?.id;
    const key = { pk: `export#${id}`, sk: 'outcome' };
    expect(sample.local.row('catalogue', key)).toMatchObject({ code: 'dataset-missing' });

    await sample.retry('a');

    expect(failed).toEqual({ exports: 0, totals: [], differences: [] });
    expect(await sample.runAndCheck()).toEqual(oneExport);
    expect(sample.local.row('catalogue', key)).not.toHaveProperty('code');
  });

  it('fills the gap left by a lost event, and ignores the event when it arrives', async () => {
    await using sample = await startSample(runOn, { loses: 'export.failed' });
    await sample.submit('a', 'missing.json');
    expect((await sample.runAndCheck()).differences).toEqual([
      expect.stringMatching(/^missing .*dataset-missing$/),
    ]);

    await sample.retry('a');
    expect(await sample.runAndCheck()).toEqual(oneExport);
    expect(sample.local.telemetry('gap-filled')).toMatchObject([
      { firstSequence: 1, projection: 'totals' },
    ]);

    await sample.lost.deliver(sample.local.backend);
    expect(await sample.runAndCheck()).toEqual(oneExport);
    expect(sample.local.telemetry('event-stale')).toMatchObject([{ type: 'export.failed' }]);
  });

  it('shows no export that was cancelled, even one that had failed', async () => {
    await using sample = await startSample(runOn);
    sample.local.faults.outage('lambda', minutes(1));
    await sample.submit('a');
    await sample.local.jobs.cancel(sample.job, 'a');
    expect(await sample.runAndCheck(minutes(2))).toEqual({
      exports: 0,
      totals: [],
      differences: [],
    });

    await sample.submit('b', 'missing.json');
    await sample.runAndCheck();
    sample.local.faults.outage('lambda', minutes(1));
    await sample.retry('b');
    await sample.local.jobs.cancel(sample.job, 'b');

    expect(await sample.runAndCheck(minutes(2))).toEqual({
      exports: 0,
      totals: [],
      differences: [],
    });
    const id = (await sample.local.jobs.get(sample.job, 'b'))?.id;
    const row = sample.local.row('catalogue', { pk: `export#${id}`, sk: 'outcome' });
    expect(row).toMatchObject({ _removed: expect.anything() });
  });
});
