import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { minutes, type TelemetryEvent } from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { catalogue } from '../../functions/export/catalogue.ts';
import { createExportJob } from '../../functions/export/job.ts';
import { LostMessage } from './lost-message.ts';
import { type ExportRequest, exportRequests, lateExport } from './requests.ts';

export const vegaFolder = fileURLToPath(
  new URL('../../node_modules/vega-datasets/data', import.meta.url),
);

interface ExportsSettings {
  readonly seed: number;
  /** An empty folder for the worker's datasets. */
  readonly folder: string;
  /** The path of another file to export. */
  readonly userFile: string | undefined;
  onEvent(event: TelemetryEvent, key: string | undefined): void;
}

export interface ExportsResult {
  readonly local: LocalEnvironment;
  readonly keys: readonly string[];
  readonly idleResult: Awaited<ReturnType<LocalEnvironment['runUntilIdle']>>;
  readonly duplicateSubmissions: number;
}

/** Submits every export twice, and runs the sample in memory while workers fail and messages get lost or repeated. */
export async function runExports(settings: ExportsSettings): Promise<ExportsResult> {
  const { seed, folder, onEvent } = settings;
  const requests = prepareDatasets(settings);
  const job = createExportJob(folder);
  const lostFailure = new LostMessage(
    ({ type, key }) => type === 'export.failed' && key === lateExport.key,
  );
  const keysById = new Map<string, string>();
  const local = await startLocal({
    jobs: [job],
    consumers: [lostFailure.hideFrom(catalogue)],
    workers: 4,
    batchSize: 1,
    seed,
    observe: (event) => onEvent(event, keysById.get(getJobId(event))),
  });
  const frozenWorker = injectFaults(local);
  // The simulated clock can't see gzip at work. While a timer is open, it waits longer for a busy worker.
  using _timer = setInterval(() => {}, 60_000);

  let duplicateSubmissions = 0;
  for (const request of [...requests, ...requests]) {
    const { id, created } = await local.jobs.submit(job, request);
    if (!created) duplicateSubmissions += 1;
    keysById.set(id, request.key);
  }

  // In 20 minutes the leases expire, and the jobs of the crashed and the frozen worker are retried.
  await local.clock.advance(minutes(20));
  copyDataset(lateExport.dataset, folder);
  frozenWorker.thaw();
  await local.jobs.retry(job, lateExport.key, { reason: 'its dataset has arrived' });
  await local.runUntilIdle();

  await lostFailure.deliver(local.backend);
  const idleResult = await local.runUntilIdle();
  return { local, keys: [...keysById.values()], idleResult, duplicateSubmissions };
}

/** Copies all datasets but the late one into the folder, and returns the exports to submit. */
function prepareDatasets({ folder, userFile }: ExportsSettings): readonly ExportRequest[] {
  for (const dataset of new Set(exportRequests.map(({ input }) => input.dataset)))
    if (dataset !== lateExport.dataset) copyDataset(dataset, folder);
  if (userFile === undefined) return exportRequests;

  const dataset = `your-${basename(userFile)}`;
  copyFileSync(userFile, join(folder, dataset));
  return [...exportRequests, { key: 'your-file', input: { groupId: 'yours', dataset } }];
}

function copyDataset(name: string, folder: string): void {
  copyFileSync(join(vegaFolder, name), join(folder, name));
}

function getJobId(event: TelemetryEvent): string {
  if ('job' in event) return event.job;
  // The id of a job's event starts with the job's id.
  return 'event' in event ? (event.event.split(':')[0] ?? '') : '';
}

function injectFaults({ faults }: LocalEnvironment) {
  const frozenWorker = faults.freeze({ at: 'complete', when: 'before' });
  faults.crash({ at: 'write', when: 'after' });
  faults.loseResponse('complete');
  faults.deliverTwice('job-export.fifo');
  faults.crash({ functionName: 'catalogue', worker: 1, step: 3 });
  faults.deliverTwice('catalogue.fifo');
  faults.deliverTwice('catalogue.fifo');
  return frozenWorker;
}
