import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { createJobs, isFailure, type JobClient } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import type { ExportInput } from '../functions/export/input.ts';
import { exportJob } from '../functions/export/job.ts';

const usage = `Usage: npm run submit -- [DATASET] [--key KEY] [--format FORMAT]

Submits an export, waits until it has finished, and prints the URL of its file.

  DATASET          a file in the worker's dataset folder (default: cars.json)
  --key KEY        the job key; submitting it twice creates one export (default: a new key)
  --format FORMAT  csv or ndjson (default: csv)`;

process.exitCode = await main();

async function main(): Promise<number> {
  const { help, dataset, format, key = `${dataset}-${Date.now()}` } = parseOptions();
  if (help) {
    console.log(usage);
    return 0;
  }

  const jobs = createJobs(onAws());
  // `submit` validates the format.
  const input = { dataset, format: format as ExportInput['format'] };
  try {
    const { id, created } = await jobs.submit(exportJob, { key, input });
    console.log(`${created ? 'created' : 'existing'} ${id}`);
  } catch (error) {
    if (!isFailure(error) || error.action !== 'give-up') throw error;
    console.log(`refused: ${error.message}`);
    return 1;
  }

  const job = await watchJob(jobs, key);
  if (job.status !== 'succeeded' || job.file === undefined) return 1;
  console.log(`${job.file.size} bytes: ${await job.file.url()}`);
  return 0;
}

function parseOptions() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        key: { type: 'string' },
        format: { type: 'string', default: 'csv' },
        help: { type: 'boolean' },
      },
    });
    if (positionals.length > 1)
      throw new Error(`expected one dataset, got "${positionals.join(' ')}"`);
    return { ...values, dataset: positionals[0] ?? 'cars.json' };
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : error}\n\n${usage}`);
    process.exit(2);
  }
}

/** Prints each new status until the job has finished. */
async function watchJob(jobs: JobClient, key: string) {
  let lastStatus = '';
  while (true) {
    const job = await jobs.get(exportJob, key);
    if (job === undefined) throw new Error(`the job "${key}" was deleted`);
    const status = job.status === 'failed' ? `failed: ${job.failure.message}` : job.status;
    if (status !== lastStatus) console.log(status);
    if (job.ended) return job;
    lastStatus = status;
    await sleep(200);
  }
}
