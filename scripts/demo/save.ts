import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { exportJob } from '../../functions/export/job.ts';
import { queuePrefix } from '../../functions/export/queue.ts';
import type { ExportsResult } from './exports.ts';

/** Saves each result in a file that is named after the key of its message, and returns the paths. */
export async function saveResults({ local, keys }: ExportsResult, folder: string) {
  await mkdir(folder, { recursive: true });
  const paths: string[] = [];
  for (const key of keys) {
    const job = await local.jobs.get(exportJob, queuePrefix + key);
    if (job?.status !== 'succeeded' || job.file === undefined) continue;
    const path = join(folder, basename(job.file.key).replace('export', key));
    await writeAtomically(path, job.file.open());
    paths.push(path);
  }
  return paths;
}

/** Leaves no partial file behind if the write fails. */
export async function writeAtomically(path: string, bytes: AsyncIterable<Uint8Array>) {
  const temporaryPath = `${path}.part`;
  try {
    await writeFile(temporaryPath, bytes);
    await rename(temporaryPath, path);
  } finally {
    await rm(temporaryPath, { force: true });
  }
}
