import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { minutes, type TelemetryEvent } from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { catalogue } from '../../functions/export/catalogue.ts';
import { createExportJob } from '../../functions/export/job.ts';
import { queuePrefix, requests } from '../../functions/export/queue.ts';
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
}

export interface ExportsResult {
  readonly local: LocalEnvironment;
  /** The keys as the messages have them, without the queue's prefix. */
  readonly keys: readonly string[];
  readonly telemetry: readonly TelemetryEvent[];
  readonly idleResult: Awaited<ReturnType<LocalEnvironment['runUntilIdle']>>;
}

/** Sends every request twice, and runs the sample in memory while workers fail and messages get lost or repeated. */
export async function runExports(settings: ExportsSettings): Promise<ExportsResult> {
  const { seed, folder } = settings;
  const messages = prepareDatasets(settings);
  const job = createExportJob(folder);
  const lateKey = queuePrefix + lateExport.key;
  const lostFailure = new LostMessage(
    ({ type, key }) => type === 'export.failed' && key === lateKey,
  );
  const telemetry: TelemetryEvent[] = [];
  const local = await startLocal({
    queues: [requests],
    jobs: [job],
    consumers: [lostFailure.hideFrom(catalogue)],
    workers: 4,
    batchSize: 1,
    seed,
    observe: (event) => telemetry.push(event),
  });
  const frozenWorker = injectFaults(local);
  // The simulated clock can't see gzip at work. While a timer is open, it waits longer for a busy worker.
  using _timer = setInterval(() => {}, 60_000);

  for (const { group, ...body } of [...messages, ...messages])
    await local.queue(requests).send(body, { group });

  // In 20 minutes the leases expire, and the jobs of the crashed and the frozen worker are retried.
  await local.clock.advance(minutes(20));
  copyDataset(lateExport.dataset, folder);
  frozenWorker.thaw();
  await local.jobs.retry(job, lateKey, { reason: 'its dataset has arrived' });
  await local.runUntilIdle();

  await lostFailure.deliver(local.backend);
  const idleResult = await local.runUntilIdle();
  return { local, keys: messages.map(({ key }) => key), telemetry, idleResult };
}

/** Copies all datasets but the late one into the folder, and returns the requests to send. */
function prepareDatasets({ folder, userFile }: ExportsSettings): readonly ExportRequest[] {
  for (const dataset of new Set(exportRequests.map(({ input }) => input.dataset)))
    if (dataset !== lateExport.dataset) copyDataset(dataset, folder);
  if (userFile === undefined) return exportRequests;

  const dataset = `your-${basename(userFile)}`;
  copyFileSync(userFile, join(folder, dataset));
  return [...exportRequests, { group: 'yours', key: 'your-file', input: { dataset } }];
}

function copyDataset(name: string, folder: string): void {
  copyFileSync(join(vegaFolder, name), join(folder, name));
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
