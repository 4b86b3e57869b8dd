import { pipeline, Readable } from 'node:stream';
import { createGzip } from 'node:zlib';
import { defineJob, seconds } from 'lanekeeper';
import * as v from 'valibot';
import { formatRows, type Summary } from './format-rows.ts';
import { exportInput } from './input.ts';
import { readDataset } from './read-dataset.ts';

const contentTypes = { csv: 'text/csv; charset=utf-8', ndjson: 'application/x-ndjson' };

/** How long one attempt of the job or the consumer may run. Tests of the deployed stack shorten it. */
export const timeout = seconds(Number(process.env['TIMEOUT_SECONDS'] ?? 60));

/** Streams a dataset from `folder`, selects rows and columns, and stores them as the job's result. */
export function createExportJob(folder: string) {
  return defineJob({
    name: 'export',
    input: v.strictObject({ ...exportInput.entries, groupId: v.optional(v.string()) }),
    // The exports of a group run one at a time, in the order of their submission.
    group: ({ groupId, dataset }) => groupId ?? dataset,
    timeout,
    memorySize: 1_024,
    async run(job) {
      // If the worker dies after this step, the next one gets the same file without exporting it again.
      const { file, summary } = await job.step('export', async () => {
        const { dataset, format, compress } = job.input;
        const summary: Summary = { rows: 0, columns: 0, omittedColumns: [] };
        const bytes = formatRows(readDataset(folder, dataset, job), job.input, summary);
        const file = compress
          ? await job.writeFile(`export.${format}.gz`, gzip(bytes), {
              contentType: 'application/gzip',
            })
          : await job.writeFile(`export.${format}`, bytes, { contentType: contentTypes[format] });
        return { file, summary };
      });
      return job.complete({ file, output: { ...summary, bytes: file.size } });
    },
  });
}

export const exportJob = createExportJob(
  process.env['DATASETS_FOLDER'] ?? 'node_modules/vega-datasets/data',
);

export async function* gzip(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  // Errors reach the reader of the last stream, so the callback has nothing to do.
  yield* pipeline(Readable.from(bytes), createGzip(), () => {});
}
