import { readFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import type { ExportInput } from '../../../../functions/export/input.ts';
import { exportJob } from '../../../../functions/export/job.ts';
import { getFile } from '../../../support/job-file.ts';
import { vegaFolder } from './datasets.ts';

async function runJob(
  runOn: 'lambda' | 'container',
  dataset: string,
  input: Partial<ExportInput> = {},
) {
  await using local = await startLocal({ runOn, jobs: [exportJob] });
  await local.jobs.submit(exportJob, { key: 'a', input: { dataset, ...input } });
  expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
  const result = await getFile(local.jobs, exportJob, 'a');
  const bytes = result ? await buffer(result.open()) : Buffer.alloc(0);
  return { view: await local.jobs.get(exportJob, 'a'), result, bytes };
}

describe.each(['lambda', 'container'] as const)('the export job with runOn: %s', (runOn) => {
  it('stores the file as its result, and counts its rows, columns and bytes', async () => {
    const { view, result, bytes } = await runJob(runOn, 'seattle-weather.csv');

    const source = readFileSync(`${vegaFolder}/seattle-weather.csv`, 'utf8');
    expect(bytes.toString()).toBe(source.replaceAll('\n', '\r\n'));
    expect(result).toMatchObject({ contentType: 'text/csv; charset=utf-8' });
    expect(view).toMatchObject({ output: { rows: 1_461, columns: 6, bytes: bytes.length } });
  });

  it('compresses the file on request', async () => {
    const { result, bytes } = await runJob(runOn, 'cars.json', {
      format: 'ndjson',
      compress: true,
    });

    expect(gunzipSync(bytes).toString().split('\n')).toHaveLength(407);
    expect(result).toMatchObject({
      contentType: 'application/gzip',
      key: expect.stringMatching(/\/export\.ndjson\.gz$/),
    });
  });

  it('does not export again if its worker dies just before completing', async () => {
    await using local = await startLocal({ jobs: [exportJob] });
    local.faults.crash({ at: 'complete', when: 'before' });

    await local.jobs.submit(exportJob, { key: 'a', input: { dataset: 'cars.json' } });
    await local.runUntilIdle();

    expect(await local.jobs.get(exportJob, 'a')).toMatchObject({
      status: 'succeeded',
      generation: 2,
      output: { rows: 406 },
      file: { key: expect.stringContaining('/0000000001/') },
    });
    expect(local.telemetry('step-saved')).toMatchObject([{ generation: 1 }]);
    expect(local.telemetry('leftover-files-deleted')).toEqual([]);
  });

  it.each([
    ['no-such.json', 'dataset-missing', false],
    ['us-10m.json', 'dataset-malformed', false],
    ['us-10m.json', 'dataset-malformed', true],
  ])('fails for %s with %s (compress: %s)', async (dataset, code, compress) => {
    const { view, result } = await runJob(runOn, dataset, { compress });

    expect(view).toMatchObject({ status: 'failed', failure: { code } });
    expect(result).toBeUndefined();
  });
});
