import type { LocalEnvironment } from 'lanekeeper/local';
import { exportJob } from '../../functions/export/job.ts';
import { queuePrefix } from '../../functions/export/queue.ts';
import { checkCatalogue, type ExportView } from './catalogue-check.ts';
import type { ExportsResult } from './exports.ts';

/** What `--json` prints about the exports. */
export type Report = Awaited<ReturnType<typeof buildReport>>;
export type JobReport = ReturnType<typeof describeJob>;

export async function buildReport({ local, keys }: ExportsResult) {
  const views = await Promise.all(keys.map((key) => getJob(local, queuePrefix + key)));
  const jobs = views.map((view) => describeJob(local, view));
  const events = local.events(exportJob);
  const publishedEvents = new Set(events.map(({ id }) => id)).size;
  const requests = local
    .telemetry('message-done')
    .filter(({ queue }) => queue.includes('requests'));
  return {
    jobs,
    crashes: local.telemetry('job-crashed').length,
    refusedWrites: local.telemetry('write-refused').map((write) => ({
      key: jobs.find(({ jobId }) => jobId === write.job)?.key,
      action: write.action,
      generation: write.generation,
      currentGeneration: write.currentGeneration,
    })),
    orphans: await countOrphans(local, jobs),
    publishedEvents,
    duplicates: {
      submissions: requests.length - local.telemetry('job-submitted').length,
      jobMessages: local.telemetry('message-repeated').filter(isJobMessage).length,
      events: events.length - publishedEvents,
    },
    catalogue: await describeCatalogue(local, views),
  };
}

/** Checks whether a message went to a job's worker. */
export function isJobMessage({ queue }: { readonly queue: string }): boolean {
  return queue.includes('job-');
}

async function getJob(local: LocalEnvironment, key: string): Promise<ExportView> {
  const job = await local.jobs.get(exportJob, key);
  if (job === undefined) throw new Error(`there is no job with the key "${key}"`);
  return job;
}

function describeJob(local: LocalEnvironment, job: ExportView) {
  const published = local.events(exportJob).filter((event) => event.job.id === job.id);
  const events = [...new Map(published.map((event) => [event.id, event])).values()];
  const failure = job.status === 'failed' ? job.failure : undefined;
  return {
    jobId: job.id,
    key: job.key.slice(queuePrefix.length),
    groupId: job.groupId,
    status: job.status,
    generation: job.generation,
    version: job.version,
    result:
      job.status === 'succeeded' && job.file ? { ...job.file, rows: job.output.rows } : undefined,
    failure: failure && { code: failure.code, message: failure.message },
    events: events
      .map(({ id, sequence, type }) => ({ id, sequence, type }))
      .sort((a, b) => a.sequence - b.sequence),
  };
}

/** An orphan is a file that a worker uploaded, but that never became its job's result. */
async function countOrphans(local: LocalEnvironment, jobs: readonly JobReport[]) {
  const resultKeys = new Set(jobs.map(({ result }) => result?.key));
  const deleted = local
    .telemetry('leftover-files-deleted')
    .reduce((sum, { count }) => sum + count, 0);
  let left = 0;
  for await (const key of local.backend.bucket.list('results/'))
    if (!resultKeys.has(key)) left += 1;
  return { deleted, left };
}

async function describeCatalogue(local: LocalEnvironment, jobs: readonly ExportView[]) {
  const crashes = local.triggeredFaults().filter(({ kind }) => kind === 'crash');
  const duplicates = local.telemetry('event-duplicate');
  return {
    ...(await checkCatalogue(local.backend.store, jobs)),
    crashes: crashes.filter(({ target }) => target.startsWith('catalogue')).length,
    // Both projections report a duplicate, so only one of them is counted.
    duplicateEvents: duplicates.filter(({ projection }) => projection === 'outcomes').length,
    filledGaps: local.telemetry('gap-filled').length,
    staleEvents: local.telemetry('event-stale').length,
  };
}
